package leader

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/logs"
	"berth/store/command"
	"berth/store/state"
)

const (
	copyRetry = time.Second
	copyChunk = 500 // objects in one command

	// copyPatience covers the start of a datacenter, and a restart of the primary one's leader.
	copyPatience = 30 * time.Second
)

// copied is how far the shared objects of access control were copied from the primary datacenter.
type copied struct {
	mu     sync.Mutex // guards status
	status berth.ACLReplication
}

// Replication says how far the shared objects were copied. Only the leader knows.
func (l *Leader) Replication() berth.ACLReplication {
	l.copied.mu.Lock()
	defer l.copied.mu.Unlock()
	return l.copied.status
}

// note keeps the outcome of one pass.
func (c *copied) note(from string, index uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.status
	s.Enabled, s.SourceDatacenter, s.Running = true, from, err == nil
	if err == nil {
		s.Index, s.LastSuccess = index, time.Now()
		return
	}
	s.LastError, s.LastErrorMessage = time.Now(), err.Error()
}

// copyShared makes the shared policies, roles and tokens of this datacenter those of the primary one, until ctx ends. A datacenter
// that never had access control gets none, because it may still have agents that cannot read them.
func (l *Leader) copyShared(ctx context.Context) {
	var theirs state.ACLShared
	var same [2]uint64 // indexes here and there at which nothing was left to do
	var outage logs.Outage
	for ctx.Err() == nil {
		changed := l.changed.Wait()
		if s := l.State().Read().ACLSettings(); s.Mode == "" || l.Primary == l.Self.Datacenter {
			if s.Source != "" && s.Source != l.Primary { // this datacenter has become the primary one
				_, _ = l.Propose(ctx, &command.ACL{Now: l.wallClock().UnixNano(), Source: l.Primary}) // else at the next look
			}
			_ = backoff.SleepOr(ctx, lookEvery, changed)
			continue
		}
		now, err := l.Shared(ctx, theirs.Index)
		if err != nil {
			theirs, same = state.ACLShared{}, [2]uint64{} // another cluster may respond next, with the same index
			_ = backoff.Sleep(ctx, copyRetry)
		} else {
			if now.Index != theirs.Index {
				theirs = now
			}
			if at := [2]uint64{l.State().Read().ACLIndex(), theirs.Index}; at != same {
				if err = l.adopt(ctx, theirs.Objects); err == nil {
					same = at
				}
			}
		}
		if ctx.Err() != nil {
			return
		}
		if l.copied.note(l.Primary, theirs.Index, err); err == nil {
			outage.End()
			continue
		}
		l.Log.Log(ctx, outage.Failed(err.Error(), time.Now(), copyPatience),
			"policies, roles and tokens are not copied from the primary datacenter, trying again", "from", l.Primary, "err", err)
	}
}

// adopt makes the shared objects those of the primary datacenter. It refuses to replace objects that were made here, until this
// datacenter has copied from the primary one, or an operator has allowed it.
func (l *Leader) adopt(ctx context.Context, theirs []berth.ACLOp) error {
	r, now := l.State().Read(), l.wallClock().UnixNano()
	changes, unknown := difference(r.ACLShared().Objects, theirs, now)
	if r.ACLSettings().Source != l.Primary {
		if unknown > 0 {
			_, lacking := difference(theirs, r.ACLShared().Objects, now)
			return fmt.Errorf("this datacenter has %d policies, roles and tokens that %s does not know, and lacks %d of those "+
				"there: to replace them by those of %[2]s, run here: berth acl adopt -replace", unknown, l.Primary, lacking)
		}
		if len(theirs) == 0 {
			return nil
		}
		if _, err := l.Propose(ctx, &command.ACL{Now: now, Source: l.Primary}); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(changes, copyChunk) {
		if _, err := l.Propose(ctx, &command.ACL{Now: now, Copied: some}); err != nil {
			return err
		}
	}
	return nil
}

// difference returns the changes that make own objects the same as theirs, and how many own ones are unknown there in their
// present form. What is removed comes last, so that nothing is missing in between.
// Tokens whose time is over at now do not count.
func difference(own, theirs []berth.ACLOp, now int64) (changes []berth.ACLOp, unknown int) {
	have := make(map[string]berth.ACLOp, len(own))
	for _, op := range own {
		have[objectID(op)] = op
	}
	for _, op := range theirs {
		id := objectID(op)
		if !sameObject(have[id], op) && !over(op, now) {
			changes = append(changes, op)
			if _, replaced := have[id]; replaced && !strings.Contains(id, berth.ACLReservedIDs) {
				unknown++
			}
		}
		delete(have, id)
	}
	for _, op := range slices.Backward(own) {
		id := objectID(op)
		if _, left := have[id]; !left || over(op, now) {
			continue
		}
		if !strings.Contains(id, berth.ACLReservedIDs) { // every datacenter has those
			unknown++
		}
		changes = append(changes, removal(op))
	}
	return changes, unknown
}

func over(op berth.ACLOp, now int64) bool {
	return op.Token != nil && op.Token.Expires > 0 && op.Token.Expires <= now
}

func objectID(op berth.ACLOp) string {
	switch {
	case op.Policy != nil:
		return "policy " + strings.ToLower(op.Policy.ID)
	case op.Role != nil:
		return "role " + strings.ToLower(op.Role.ID)
	case op.Token != nil:
		return "token " + strings.ToLower(op.Token.AccessorID)
	}
	return ""
}

// sameObject compares objects of one kind; a may be missing.
func sameObject(a, b berth.ACLOp) bool {
	switch {
	case a.Policy != nil:
		return a.Policy.Same(b.Policy)
	case a.Role != nil:
		return a.Role.Same(b.Role)
	case a.Token != nil:
		return a.Token.Same(b.Token)
	}
	return false
}

func removal(op berth.ACLOp) berth.ACLOp {
	out := berth.ACLOp{Verb: berth.ACLDelete}
	switch {
	case op.Policy != nil:
		out.Policy = &berth.ACLPolicy{ID: op.Policy.ID}
	case op.Role != nil:
		out.Role = &berth.ACLRole{ID: op.Role.ID}
	case op.Token != nil:
		out.Token = &berth.ACLToken{AccessorID: op.Token.AccessorID}
	}
	return out
}
