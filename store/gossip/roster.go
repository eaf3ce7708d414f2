package gossip

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/serf/serf"

	"berth/store/member"
)

// SetKeys makes these the pool's only keys, the first one its primary key. They must be valid, and the pool
// encrypted.
func (p *Pool) SetKeys(keys [][]byte) {
	p.remarks.keysSet.Store(true)
	if slices.EqualFunc(p.keyring.GetKeys(), keys, bytes.Equal) {
		return
	}
	for _, key := range keys {
		_ = p.keyring.AddKey(key)
	}
	// RemoveKey shifts the slice with which packets are being decrypted, unless it removes the last key. UseKey
	// moves a key to the front of a copy.
	for _, key := range slices.Backward(keys) {
		_ = p.keyring.UseKey(key)
	}
	for _, key := range slices.Backward(p.keyring.GetKeys()) {
		if !slices.ContainsFunc(keys, func(kept []byte) bool { return bytes.Equal(kept, key) }) {
			_ = p.keyring.RemoveKey(key)
		}
	}
}

// KeyChanges returns a channel that gets a value just before serf changes the keys at a member's request. It is for
// one goroutine. That of a nil Pool gets none.
func (p *Pool) KeyChanges() <-chan struct{} {
	if p == nil {
		return nil
	}
	return p.remarks.keyChanges
}

// tagsOf returns a member's tags. One that only claims to be a server gets the role of a client.
func (p *Pool) tagsOf(m serf.Member) map[string]string {
	if p.cfg.IsServer == nil || m.Tags["role"] != member.RoleServer || m.Name == p.cfg.Name {
		return m.Tags
	}
	node := m.Name
	if p.cfg.WAN {
		node = strings.TrimSuffix(node, "."+m.Tags["dc"])
	}
	if p.cfg.IsServer(node, m.Tags) {
		return m.Tags
	}
	tags := maps.Clone(m.Tags)
	tags["role"] = member.RoleClient
	return tags
}
