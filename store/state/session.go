package state

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"berth"
)

var (
	errMissingSessionID = errors.New("Missing session ID")
	errSessionExists    = errors.New("a session with this ID exists already; choose another ID")
)

// MaxLockDelay is when longer lock delays end, as in Consul.
const MaxLockDelay = time.Minute

// checkTypeSession is the type of checks that follow a session, see followSession.
const checkTypeSession = "session"

func (t *rows) session(id string) *berth.Session {
	return lookup[berth.Session](t, tableSessions, joinKey(fold(id)))
}

// SessionCreate adds a session with the ID that the proposer has chosen; s is not changed. now is the
// leader's wall clock in Unix nanoseconds.
func (t *Tx) SessionCreate(idx uint64, now int64, s *berth.Session) error {
	t.began(idx)
	if s.ID == "" {
		return errMissingSessionID
	}
	if t.session(s.ID) != nil {
		return errSessionExists
	}
	if err := berth.ValidateNames("session ID", s.ID); err != nil {
		return err
	}
	row := *s
	switch row.Behavior {
	case "":
		row.Behavior = berth.SessionRelease
	case berth.SessionRelease, berth.SessionDelete:
	default:
		return fmt.Errorf("Invalid Behavior setting '%s'", row.Behavior)
	}
	node := t.node(s.Node)
	if node == nil {
		return errNoNode
	}
	row.Node = node.Name
	if err := sessionChecks(&row, t.checkState); err != nil {
		return err
	}
	row.CreateIndex, row.ModifyIndex = idx, idx
	t.insert(tableSessions, joinKey(fold(row.ID)), &row)
	t.raise(&t.g.Sessions, idx)
	c := command{t, idx, now}
	c.followSession(&row, berth.StatusPassing)
	c.record(berth.Origin{})
	return nil
}

// sessionChecks refuses sessions that are bound to missing or critical checks.
func sessionChecks(s *berth.Session, state func(node, id string) (exists, critical bool)) error {
	ids := s.NodeChecks
	for _, c := range s.ServiceChecks {
		ids = append(ids[:len(ids):len(ids)], c.ID)
	}
	for _, id := range ids {
		exists, critical := state(s.Node, id)
		if !exists {
			return fmt.Errorf("Missing check '%s' registration", id)
		}
		if critical {
			return fmt.Errorf("Check '%s' is in %s state", id, berth.StatusCritical)
		}
	}
	return nil
}

func (t *rows) checkState(node, id string) (exists, critical bool) {
	c := t.check(node, id)
	return c != nil, c != nil && c.Status == berth.StatusCritical
}

// SessionDestroy ends a session, if there is one with that ID. now is the leader's wall clock in Unix
// nanoseconds: lock-delays start then.
func (t *Tx) SessionDestroy(idx uint64, now int64, id string) {
	t.began(idx)
	if s := t.session(id); s != nil {
		c := command{t, idx, now}
		c.endSession(s)
		c.record(berth.Origin{})
	}
}

// endSessions ends all sessions under a key of an index.
func (t command) endSessions(index table, k key) {
	for s := range each[berth.Session](t.db, nil, index, k) {
		if t.session(s.ID) != nil { // else the end of another one has ended this one
			t.endSession(s)
		}
	}
}

func (t command) endSession(s *berth.Session) {
	t.remove(tableSessions, joinKey(fold(s.ID)))
	t.raise(&t.g.Sessions, t.idx)
	for e := range each[berth.KVEntry](t.db, nil, kvBySession, joinKey(fold(s.ID))) {
		if s.Behavior == berth.SessionDelete {
			t.deleteKV(e)
		} else {
			row := *e
			row.Session, row.ModifyIndex = "", t.idx
			t.putKV(t.idx, &row)
		}
		if s.LockDelay > 0 {
			length := min(time.Duration(s.LockDelay), MaxLockDelay)
			row := LockDelay{Key: e.Key, Until: t.now + int64(length)}
			t.insert(tableLockDelays, kvKey(e.Key), &row)
			t.pending.Delays = append(t.pending.Delays, BegunDelay{row, length})
		}
	}
	for q := range each[preparedQuery](t.db, nil, queriesBySession, joinKey(fold(s.ID))) {
		t.dropQuery(t.idx, q)
	}
	t.followSession(s, berth.StatusCritical)
}

// followSession sets the status of checks of type "session" that name s: they are passing while the session
// exists and critical afterwards.
func (t command) followSession(s *berth.Session, status string) {
	if s.Name == "" {
		return
	}
	for c := range each[berth.Check](t.db, nil, sessionChecksByNode, nodeKey(s.Node)) {
		if strings.EqualFold(c.Definition.SessionName, s.Name) {
			row := *c
			row.Status = status
			t.applyCheck(row.Node, &row)
		}
	}
}
