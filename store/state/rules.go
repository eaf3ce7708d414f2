package state

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"berth"
)

const (
	// MaxIndex is above the index of any state: a million log entries a second reach it after 285 years.
	// It is also the end of the integers that JSON clients with floating-point numbers read exactly.
	MaxIndex = 1 << 53

	// maxAhead is how far rows may be ahead of the index of their state: older versions also saved snapshots
	// while entries were being applied, of which raft hands over 64 at a time.
	maxAhead = 64
)

// rules are for the rows of a snapshot from outside: each must be one that a write can have left. A rule may demand only
// what the state machine itself enforces. With a rule of the API, or one about the time, a single odd row would make
// all later backups useless.
type rules struct {
	index  uint64            // of the state
	newest uint64            // highest index of a row
	ids    map[string]string // node IDs -> names
	names  map[string]string // of nodes, by their folded form
	seen   *fingerprints     // of instances, the statuses of checks, and the secrets of tokens
}

func newRules(index uint64) *rules {
	return &rules{
		index: index, newest: index,
		ids: map[string]string{}, names: map[string]string{}, seen: newFingerprints(),
	}
}

// Strict makes the loader refuse rows that no cluster can have written. It is for snapshots that may have been
// made by hand; index is that of their state. Snapshots of this cluster are loaded without, since a rule that was
// added later must not keep a server from starting. The time is ignored.
func (l *Loader) Strict(index uint64, _ time.Time) {
	l.rules = newRules(index)
}

// Newest is the highest index of a strict loader: that of the state or, from older versions, of a row.
func (l *Loader) Newest() uint64 { return l.rules.newest }

// check says why no write can have left a row that has been admitted.
func (r *rules) check(rec *Record) error {
	var what string
	var err error
	switch {
	case rec.Node != nil:
		what, err = fmt.Sprintf("node %q", rec.Node.Name), r.node(rec.Node)
	case rec.Service != nil:
		what, err = fmt.Sprintf("service %q on node %q", rec.Service.ID, rec.Service.Node), r.service(rec.Service)
	case rec.Check != nil:
		what, err = fmt.Sprintf("check %q on node %q", rec.Check.CheckID, rec.Check.Node), r.healthCheck(rec.Check)
	case rec.Session != nil:
		what, err = fmt.Sprintf("session %q", rec.Session.ID), r.session(rec.Session)
	case rec.KV != nil:
		what, err = fmt.Sprintf("key %q", rec.KV.Key), r.kv(rec.KV)
	case rec.Tombstone != nil:
		what, err = fmt.Sprintf("tombstone of %q", rec.Tombstone.Key), r.reach(rec.Tombstone.Index)
	case rec.Coordinate != nil:
		what, err = fmt.Sprintf("coordinate of node %q", rec.Coordinate.Node), berth.ValidateNames("segment", rec.Coordinate.Segment)
	case rec.Query != nil:
		what, err = fmt.Sprintf("prepared query %q", rec.Query.ID), r.query(rec.Query)
	case rec.Autopilot != nil:
		what, err = "configuration of autopilot", r.written(rec.Autopilot.CreateIndex, rec.Autopilot.ModifyIndex)
	case rec.History != nil:
		what, err = fmt.Sprintf("entry %d of the history", rec.History.Number), r.history(rec.History)
	case rec.Policy != nil: // ACLCopy stores policies, roles and tokens without validation
		p := rec.Policy
		what, err = fmt.Sprintf("policy %q", p.ID), r.written(p.CreateIndex, p.ModifyIndex)
	case rec.Role != nil:
		x := rec.Role
		what, err = fmt.Sprintf("role %q", x.ID), r.written(x.CreateIndex, x.ModifyIndex)
	case rec.Token != nil:
		x := rec.Token
		what, err = fmt.Sprintf("token %q", x.AccessorID), r.written(x.CreateIndex, x.ModifyIndex)
		if err == nil && !r.claimSecret(x) {
			err = errors.New("another token has its secret")
		}
	case rec.ACLSettings != nil:
		what, err = "settings of access control", r.reach(rec.ACLSettings.Bootstrapped)
	case rec.Index != nil:
		what, err = fmt.Sprintf("index %q of %q", rec.Index.Kind, rec.Index.Of), r.reach(rec.Index.Index)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// reach refuses an index that the log cannot have reached.
func (r *rules) reach(index uint64) error {
	if index > r.index+maxAhead {
		return fmt.Errorf("its index is %d, that of the whole state is %d", index, r.index)
	}
	r.newest = max(r.newest, index)
	return nil
}

func (r *rules) written(created, modified uint64) error {
	if created == 0 || created > modified {
		return fmt.Errorf("it was created at index %d and changed last at %d", created, modified)
	}
	return r.reach(modified)
}

func (r *rules) node(n *berth.Node) error {
	if other, ok := r.ids[fold(n.ID)]; ok && n.ID != "" {
		return fmt.Errorf("it has the ID of node %q", other)
	}
	r.ids[fold(n.ID)] = n.Name
	r.names[fold(n.Name)] = n.Name
	if len(n.Forgotten) > maxForgotten {
		return fmt.Errorf("%d services and checks are marked as deregistered, at most %d can be", len(n.Forgotten), maxForgotten)
	}
	return cmp.Or(r.written(n.CreateIndex, n.ModifyIndex),
		(&berth.Registration{ID: n.ID, Node: n.Name, Address: n.Address, SkipNodeUpdate: true}).Validate())
}

func (r *rules) service(s *berth.ServiceInstance) error {
	if name := r.names[fold(s.Node)]; name != s.Node {
		return fmt.Errorf("the node is called %q", name)
	}
	r.seen.add(tableServices, copiedToChecks(s.Node, s.ID, s.Name, s.Tags))
	return cmp.Or(r.written(s.CreateIndex, s.ModifyIndex),
		(&berth.Registration{Node: s.Node, SkipNodeUpdate: true, Service: s}).Validate())
}

// copiedToChecks is a key of the fields that checks repeat from their instance.
func copiedToChecks(node, id, name string, tags []string) key {
	k := joinKey(node, id)
	for _, s := range append([]string{name}, tags...) {
		k = append(binary.AppendUvarint(k, uint64(len(s))), s...) // a tag may have zero bytes
	}
	return k
}

func (r *rules) healthCheck(c *berth.Check) error {
	if name := r.names[fold(c.Node)]; name != c.Node {
		return fmt.Errorf("the node is called %q", name)
	}
	ofNode := c.ServiceID == "" && c.ServiceName == "" && len(c.ServiceTags) == 0
	if !ofNode && !r.seen.has(tableServices, copiedToChecks(c.Node, c.ServiceID, c.ServiceName, c.ServiceTags)) {
		return fmt.Errorf("its service ID, name or tags are not those of service %q", c.ServiceID)
	}
	if c.Status == "" {
		return errors.New("it has no status")
	}
	r.seen.add(tableChecks, instanceKey(c.Node, c.CheckID))
	if c.Status == berth.StatusCritical {
		r.seen.add(checksByStatus, instanceKey(c.Node, c.CheckID))
	}
	return cmp.Or(r.written(c.CreateIndex, c.ModifyIndex),
		(&berth.Registration{Node: c.Node, SkipNodeUpdate: true, Check: c}).Validate())
}

func (r *rules) session(s *berth.Session) error {
	if s.Behavior != berth.SessionRelease && s.Behavior != berth.SessionDelete {
		return fmt.Errorf("behavior %q is not known", s.Behavior)
	}
	return cmp.Or(r.written(s.CreateIndex, s.ModifyIndex), berth.ValidateNames("session ID", s.ID),
		sessionChecks(s, r.checkState))
}

func (r *rules) checkState(node, id string) (exists, critical bool) {
	k := instanceKey(node, id)
	return r.seen.has(tableChecks, k), r.seen.has(checksByStatus, k)
}

// claimSecret reports whether a token's secret is its own.
func (r *rules) claimSecret(t *berth.ACLToken) bool {
	hash := hashOf(t)
	if hash == anonymousHash {
		return t.AccessorID == berth.ACLAnonymousID
	}
	return r.seen.add(tableACLSecrets, key(hash))
}

// kv refuses no key: any bytes can be one. LockIndex counts locks, and one log entry can have many.
func (r *rules) kv(e *berth.KVEntry) error {
	if e.LockIndex >= MaxIndex {
		return fmt.Errorf("it was locked %d times", e.LockIndex)
	}
	return r.written(e.CreateIndex, e.ModifyIndex)
}

func (r *rules) query(q *berth.PreparedQuery) error {
	return cmp.Or(r.written(q.CreateIndex, q.ModifyIndex), q.Validate())
}

func (r *rules) history(e *berth.HistoryEntry) error {
	for _, s := range []string{e.Kind, e.Node, e.Service, e.ServiceID, e.Container, e.ContainerID, e.Before, e.Status, e.Text, e.By} {
		if len(s) > maxHistoryText {
			return fmt.Errorf("a text of %d bytes, at most %d are kept", len(s), maxHistoryText)
		}
	}
	return r.reach(e.Index)
}
