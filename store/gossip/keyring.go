package gossip

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/sealed"
	"berth/internal/text/plain"
	"berth/internal/text/textfile"
)

var errNotEncrypted = errors.New("gossip is not encrypted: set encrypt on every agent first")

// NewKey makes a gossip key of 32 bytes, in base64.
func NewKey() string {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return base64.StdEncoding.EncodeToString(key)
}

// DecodeKey reads a base64 gossip key of 16, 24 or 32 bytes.
func DecodeKey(key string) ([]byte, error) {
	b, err := base64.StdEncoding.DecodeString(key)
	if err != nil {
		return nil, errors.New("the key is not base64: make one with `berth keygen`")
	}
	if err := memberlist.ValidateKey(b); err != nil {
		return nil, fmt.Errorf("the key has %d bytes instead of 16, 24 or 32: make one with `berth keygen`", len(b))
	}
	return b, nil
}

func (p *Pool) keyringFile() datadir.File {
	if p.cfg.WAN {
		return datadir.WANKeyring.At(p.cfg.KeyringFile)
	}
	return datadir.LANKeyring.At(p.cfg.KeyringFile)
}

// loadKeyring reads the keyring file. Only without a file the key of the configuration counts, since a rotation changes
// the file alone. Without any key the keyring is nil.
func (p *Pool) loadKeyring() error {
	keys, err := p.readKeyring()
	if err != nil {
		return fmt.Errorf("read keyring: %w", err)
	}
	if len(keys) == 0 {
		if p.cfg.Key == "" {
			return nil
		}
		keys = []string{p.cfg.Key}
	}
	raw := make([][]byte, len(keys))
	for i, k := range keys {
		if raw[i], err = DecodeKey(k); err != nil {
			return err
		}
	}
	if p.keyring, err = memberlist.NewKeyring(raw, raw[0]); err == nil {
		p.saveKeyring()
	}
	return err
}

// readKeyring returns the keys of the file, none when there is no file.
func (p *Pool) readKeyring() (keys []string, err error) {
	if b, err := os.ReadFile(p.changedKeyring()); err == nil {
		if keys, err := parseKeyring(b); err == nil {
			return keys, nil // they were changed just before the agent ended
		}
	}
	file := p.cfg.KeyringFile
	_, err = p.keyringFile().Load(p.log, func(body []byte) (err error) {
		keys, err = parseKeyring(body)
		return err
	})
	if errors.Is(err, sealed.ErrDamaged) && sealed.Holds(file, encodeKeyring([]string{p.cfg.Key})) {
		p.log.Error("the keyring file was damaged; it was written again with the key of the option encrypt: check the disk", "file", file)
		return []string{p.cfg.Key}, nil
	}
	return keys, err
}

func parseKeyring(b []byte) (keys []string, err error) {
	if err := textfile.DecodeJSON(b, &keys); err != nil {
		return nil, err
	}
	if len(keys) == 0 {
		return nil, errors.New("it has no key")
	}
	for _, k := range keys {
		if raw, err := base64.StdEncoding.DecodeString(k); err != nil || memberlist.ValidateKey(raw) != nil {
			return nil, errors.New("it contains something that is not a key")
		}
	}
	return keys, nil
}

func encodeKeyring(keys []string) []byte {
	b, _ := json.MarshalIndent(keys, "", "  ") // cannot fail for strings
	return b
}

// changedKeyring is the file to which serf writes a changed keyring before it answers the request. saveKeyring removes
// it when the keyring file has the new keys.
func (p *Pool) changedKeyring() string {
	if p.cfg.KeyringFile == "" {
		return ""
	}
	return p.cfg.KeyringFile + ".changed"
}

// saveKeyring writes the keyring file when the keys have changed. After an error the next call tries again.
func (p *Pool) saveKeyring() {
	if p.keyring == nil || p.cfg.KeyringFile == "" {
		return
	}
	text := p.keyringText()
	if bytes.Equal(text, p.saved) {
		return
	}
	if err := p.keyringFile().Write(text); err != nil {
		if !p.saveFails {
			p.log.Error("the keyring cannot be written, trying again", "err", err)
		}
		p.saveFails = true
		return
	}
	p.saved, p.saveFails = text, false
	if bytes.Equal(text, p.keyringText()) {
		_ = os.Remove(p.changedKeyring()) // usually there is none
	}
}

func (p *Pool) keyringText() []byte {
	keys := plain.Each(p.keyring.GetKeys(), base64.StdEncoding.EncodeToString)
	return encodeKeyring(keys)
}

// Encrypted is whether the pool has a key.
func (p *Pool) Encrypted() bool { return p.keyring != nil }

// Keys are this agent's keys, the primary one first; nil without encryption.
func (p *Pool) Keys() [][]byte {
	if p.keyring == nil {
		return nil
	}
	return p.keyring.GetKeys()
}

// Keyring runs one operation (list, install, use, remove) on all members of the pool.
func (p *Pool) Keyring(op, key string, relay int, localOnly bool) berth.KeyringResponse {
	out := berth.KeyringResponse{WAN: p.cfg.WAN, Datacenter: p.cfg.Datacenter, Keys: map[string]int{}, PrimaryKeys: map[string]int{}}
	s := p.serf.Load()
	switch {
	case s == nil, p.sender() == nil && !(localOnly && op == "list"):
		out.Error = ErrNotRunning.Error()
		return out
	case p.keyring == nil:
		out.Error = errNotEncrypted.Error()
		return out
	}
	if op != "list" {
		if _, err := DecodeKey(key); err != nil {
			out.Error = err.Error()
			return out
		}
	}
	if localOnly && op == "list" {
		for i, k := range p.keyring.GetKeys() {
			text := base64.StdEncoding.EncodeToString(k)
			out.Keys[text] = 1
			if i == 0 {
				out.PrimaryKeys[text] = 1
			}
		}
		out.NumNodes = 1
		return out
	}
	resp, err := keyringOp(s.KeyManager(), op, key, &serf.KeyRequestOptions{RelayFactor: uint8(min(max(relay, 0), 5))})
	if resp != nil {
		out.Messages, out.NumNodes = resp.Messages, resp.NumNodes
		if resp.Keys != nil {
			out.Keys, out.PrimaryKeys = resp.Keys, resp.PrimaryKeys
		}
	}
	if err != nil {
		out.Error = err.Error()
	}
	return out
}

func keyringOp(m *serf.KeyManager, op, key string, o *serf.KeyRequestOptions) (*serf.KeyResponse, error) {
	switch op {
	case "list":
		return m.ListKeysWithOptions(o)
	case "install":
		return m.InstallKeyWithOptions(key, o)
	case "use":
		return m.UseKeyWithOptions(key, o)
	case "remove":
		return m.RemoveKeyWithOptions(key, o)
	}
	return nil, fmt.Errorf("keyring operation %q is not known: use list, install, use or remove", op)
}
