package snapshot

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/dropin/consulsnap"
	"berth/store/fsm"
	"berth/store/state"
)

// indexHeadroom is how far a converted state is ahead of both clusters. They go on writing after
// their indexes were read, and their clients remember the newer ones.
const indexHeadroom = 1_000_000

// conversion turns Consul's state into one that can follow the running state.
type conversion struct {
	*consulsnap.Snapshot
	running *state.Reader
	index   uint64 // of the result
}

// convertConsul writes Consul's state to f in berth's format, so that raft, the other servers and
// the data directory never see another one.
func convertConsul(u *unpacked, f *scratch, to Target) error {
	c := conversion{Snapshot: u.consul, running: to.State().Whole()}
	c.index = max(u.Index, c.running.Index()) + indexHeadroom
	for _, n := range c.Nodes {
		n.Node.Datacenter = to.Datacenter
	}
	c.keepAgents(to.Members())
	c.advanceKeys()
	loader, err := c.load()
	if err != nil {
		return err
	}
	if err := fsm.Write(f, loader.Done(c.index).Read()); err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	u.Index, u.Size = loader.Newest(), size
	return err
}

// checkConsul validates Consul's state by itself, against the index of its archive.
func checkConsul(s *consulsnap.Snapshot, index uint64) error {
	if index >= state.MaxIndex-indexHeadroom {
		return fmt.Errorf("its index is %d, no cluster gets that far", index)
	}
	if s.Index > index { // it is lower when the last log entries changed no table
		return fmt.Errorf("meta.json has the index %d, the state itself %d", index, s.Index)
	}
	_, err := (&conversion{Snapshot: s, running: state.New(nil).Read(), index: index}).load()
	return err
}

func (c *conversion) load() (*state.Loader, error) {
	loader := state.NewLoader(nil)
	loader.Strict(c.index, time.Now())
	var err error
	add := func(rec state.Record) {
		if err == nil {
			err = loader.Add(rec)
		}
	}
	c.addCatalog(add)
	c.addData(add)
	c.addACL(add)
	c.addIndexes(add)
	return loader, err
}

// keepAgents keeps the nodes of live agents as they are. Anti-entropy would arrive at the same, but
// lookups would fail until then, and a changed node ID would end the node's sessions.
func (c *conversion) keepAgents(members []berth.Member) {
	var live []*berth.NodeServices
	for _, m := range members {
		if n := c.running.NodeNamed(m.Name); n != nil && m.Status == berth.MemberAlive {
			live = append(live, n)
		}
	}
	c.Overlay(live)
}

// advanceKeys makes the restore look like a write to those who watch the running cluster's keys.
// Other keys keep their indexes, so that a check-and-set that began at Consul succeeds.
func (c *conversion) advanceKeys() {
	for rec := range c.running.Records() {
		if rec.KV != nil {
			c.Tombstones[rec.KV.Key] = c.index
		} else if rec.Tombstone != nil {
			c.Tombstones[rec.Tombstone.Key] = c.index
		}
	}
	for _, e := range c.Keys {
		if c.Tombstones[e.Key] != c.index {
			continue
		}
		_, old := c.running.KVGet(nil, e.Key)
		if old == nil || old.ModifyIndex > e.ModifyIndex ||
			old.ModifyIndex == e.ModifyIndex && !reflect.DeepEqual(old, e) {
			e.ModifyIndex = c.index
		}
	}
}

func (c *conversion) addCatalog(add func(state.Record)) {
	for _, n := range c.Nodes {
		add(state.Record{Node: n.Node})
		for _, s := range n.Services {
			add(state.Record{Service: s})
		}
		for _, check := range n.Checks {
			add(state.Record{Check: check})
		}
	}
	for _, coordinate := range c.Coordinates {
		add(state.Record{Coordinate: coordinate})
	}
}

func (c *conversion) addData(add func(state.Record)) {
	for _, s := range c.Sessions {
		add(state.Record{Session: s})
	}
	for _, e := range c.Keys {
		add(state.Record{KV: e})
	}
	for key, index := range c.Tombstones {
		add(state.Record{Tombstone: &state.Tombstone{Key: key, Index: index}})
	}
	for _, q := range c.Queries {
		add(state.Record{Query: q})
	}
	_, running := c.running.Autopilot()
	if config := cmp.Or(c.Autopilot, running); config != nil {
		add(state.Record{Autopilot: config})
	}
}

func (c *conversion) addACL(add func(state.Record)) {
	if len(c.Policies)+len(c.Roles)+len(c.Tokens) == 0 {
		c.keepACL(add)
		return
	}
	for _, p := range c.Policies {
		add(state.Record{Policy: p})
	}
	for _, r := range c.Roles {
		add(state.Record{Role: r})
	}
	for _, t := range c.Tokens {
		add(state.Record{Token: t})
	}
	// Consul keeps the mode in its configuration. Without ours, the API would be open for a moment.
	settings := c.running.ACLSettings()
	settings.Bootstrapped = cmp.Or(c.Bootstrapped, settings.Bootstrapped)
	settings.Initial = nil // the leader makes the configured management token again
	add(state.Record{ACLSettings: &settings})
}

// keepACL is for a Consul without ACLs, whose snapshot would lock the operator out.
func (c *conversion) keepACL(add func(state.Record)) {
	for rec := range c.running.Records() {
		if rec.Token != nil { // the loader writes to the links
			token := *rec.Token
			token.Grants.Policies = slices.Clone(token.Grants.Policies)
			add(state.Record{Token: &token})
		} else if rec.Policy != nil || rec.Role != nil || rec.ACLSettings != nil {
			add(rec)
		}
	}
}

// addIndexes gives every table, node and service the new index.
func (c *conversion) addIndexes(add func(state.Record)) {
	raise := func(kind, of string) {
		add(state.Record{Index: &state.IndexRow{Kind: kind, Of: strings.ToLower(of), Index: c.index}})
	}
	for _, n := range c.Nodes {
		raise("node", n.Node.Name)
		for _, s := range n.Services {
			raise("service", s.Name)
		}
	}
	for rec := range state.New(nil).Read().Records() { // nothing but the indexes of the tables
		raise(rec.Index.Kind, "")
	}
}

// LogConversion logs what the conversion of Consul's archive has left out or changed.
func (s *Staged) LogConversion(log *slog.Logger) {
	if s.consul == nil {
		return
	}
	report := s.consul.Report
	for _, f := range report.LeftOut {
		log.Warn("left out of Consul's snapshot", "what", f.String())
	}
	for _, f := range report.Warnings {
		log.Warn("restored from Consul's snapshot, but needs attention", "what", f.String())
	}
}
