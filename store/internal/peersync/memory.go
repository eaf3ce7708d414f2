package peersync

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/store/command"
	"berth/store/state"
)

// Memory is what an Exchange keeps across a restart about a peer.
type Memory struct {
	Node, Address string
	Recorded      rowsMark
	Content       []byte // as the peer has sent it
}

// Memory returns what the peers have said, by name.
func (x *Exchange) Memory() (all []Memory) {
	x.mu.Lock()
	var sources []source
	for _, s := range x.sources {
		if s.content != nil && s.node != x.self {
			sources = append(sources, *s)
		}
	}
	x.mu.Unlock()
	for _, s := range sources {
		if body, err := new(command.Encoder).Borrow(s.content); err == nil { // it has been encoded before
			all = append(all, Memory{s.node.Name, cmp.Or(s.address, s.node.Address), s.recorded, body})
		}
	}
	slices.SortFunc(all, func(a, b Memory) int { return strings.Compare(a.Node, b.Node) })
	return all
}

// recall treats each as a host that has just stopped responding.
func (x *Exchange) recall(last []Memory) {
	x.update(func(*state.Store) bool {
		for _, m := range last {
			node := &berth.Node{Name: m.Node, Address: m.Address, Datacenter: x.self.Datacenter}
			s := &source{node: node, address: m.Address, recorded: m.Recorded}
			err := new(command.Decoder).Value(m.Content, &s.content)
			if err == nil && s.content != nil && !x.peers.isSelf(m.Node) && !slices.Contains(s.content.Checks, nil) &&
				!slices.Contains(s.content.Services, nil) {
				x.sources[strings.ToLower(m.Node)] = s
			}
		}
		return len(x.sources) > 0
	})
}

// resume drops the recalled sources that are older than the stored replica: a release that keeps no Memory may have run
// in between.
func (x *Exchange) resume() {
	x.update(func(replica *state.Store) (dropped bool) {
		for key, s := range x.sources {
			if markRows(replica.Read(), s.node.Name).Newest > s.recorded.Newest {
				delete(x.sources, key)
				dropped = true
			}
		}
		return dropped
	})
}
