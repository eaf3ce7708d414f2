package store

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"berth"
	"berth/store/command"
	"berth/store/internal/coordinates"
)

// writes send commands to the leader, and return when the leader has applied them. Concurrent writes share a disk write.
type writes struct{ *router }

// Register puts a node, instance and checks into the catalog.
func (s *writes) Register(ctx context.Context, r *berth.Registration) error {
	return s.writeOne(ctx, berth.CatalogOp{Register: r, Origin: berth.AskedThrough(ctx)})
}

// Deregister removes a check, an instance or a node from the catalog.
func (s *writes) Deregister(ctx context.Context, d *berth.Deregistration) error {
	return s.writeOne(ctx, berth.CatalogOp{Deregister: d, Origin: berth.AskedThrough(ctx)})
}

func (s *writes) writeOne(ctx context.Context, op berth.CatalogOp) error {
	errs, err := s.Write(ctx, []berth.CatalogOp{op})
	if err == nil && len(errs) > 0 {
		err = errs[0]
	}
	return err
}

// Write applies catalog operations in order, as one log entry. errs[i] says why operation i was refused; errs is nil when
// all were applied.
func (s *writes) Write(ctx context.Context, ops []berth.CatalogOp) (errs []error, err error) {
	if len(ops) == 0 {
		return nil, nil
	}
	res, err := s.propose(ctx, &command.Catalog{Ops: ops})
	for i := range ops {
		if d := ops[i].Deregister; err == nil && d != nil && d.ServiceID == "" && !d.Overdue && !d.Forgotten {
			s.deregistered(d.CheckID)
		}
	}
	return res.Errs, err
}

// deregistered makes the leader check the members after a whole node (checkID is "") or its serfHealth check was removed. If
// the member is alive, the leader registers both again at once. Without serfHealth the catalog could not show that the node
// has failed, and sessions on the node would be impossible.
func (s *writes) deregistered(checkID string) {
	if checkID == "" || checkID == berth.NodeHealthCheckID {
		s.role.lookAgain()
	}
}

// KVApply does one write to the key/value store. It returns false when a compare failed or another session has the lock.
func (s *writes) KVApply(ctx context.Context, op berth.KVOp) (bool, error) {
	res, err := s.propose(ctx, &command.KV{Op: op})
	return res.OK, err
}

// Txn applies all operations or none. The response's Errors say which have failed.
func (s *writes) Txn(ctx context.Context, ops []berth.TxnOp) (berth.TxnResponse, error) {
	res, err := s.propose(ctx, &command.Txn{By: berth.AskedThrough(ctx).By, Ops: ops})
	for i := range ops {
		switch op := &ops[i]; {
		case err != nil || len(res.Txn.Errors) > 0:
		case op.Node != nil && deletes(op.Node.Verb):
			s.deregistered("")
		case op.Check != nil && deletes(op.Check.Verb):
			s.deregistered(op.Check.Check.CheckID)
		}
	}
	return res.Txn, err
}

func deletes(verb string) bool { return verb == berth.KVDelete || verb == berth.KVDeleteCAS }

const maxSessionTTL = 24 * time.Hour

// SessionCreate makes a session and returns its ID.
func (s *writes) SessionCreate(ctx context.Context, sess *berth.Session) (string, error) {
	c := *sess
	if c.TTL != "" {
		ttl, err := time.ParseDuration(c.TTL)
		if err != nil {
			return "", berth.Rejected(fmt.Sprintf("Session TTL '%s' invalid: %v", c.TTL, err))
		}
		if ttl != 0 && (ttl < s.cfg.SessionTTLMin || ttl > maxSessionTTL) {
			return "", berth.Rejected(fmt.Sprintf("Invalid Session TTL '%d', must be between [%v=%v]", ttl, s.cfg.SessionTTLMin, maxSessionTTL))
		}
	}
	if c.ID == "" {
		c.ID = berth.NewUUID()
	}
	if c.Behavior == "" {
		c.Behavior = berth.SessionRelease
	}
	_, err := s.propose(ctx, &command.Session{Verb: command.VerbCreate, Session: c})
	if err != nil {
		return "", err
	}
	return c.ID, nil
}

// SessionDestroy ends a session. It is no error if the session does not exist.
func (s *writes) SessionDestroy(ctx context.Context, id string) error {
	_, err := s.propose(ctx, &command.Session{Verb: command.VerbDestroy, Session: berth.Session{ID: id}})
	return err
}

// SessionRenew starts a session's TTL again. It returns berth.ErrSessionNotFound if the session does not exist.
func (s *writes) SessionRenew(ctx context.Context, id string) (out *berth.Session, err error) {
	err = s.withServer(ctx, true, func(ctx context.Context, to peer) (err error) {
		out, err = to.renewSession(ctx, id)
		return err
	})
	return out, err
}

// QueryApply creates, updates or deletes a prepared query and returns its ID.
func (s *writes) QueryApply(ctx context.Context, verb string, q *berth.PreparedQuery) (string, error) {
	c := *q
	if verb == command.VerbCreate {
		if c.ID != "" {
			return "", berth.Rejected("ID must be empty when creating a new prepared query")
		}
		c.ID = berth.NewUUID()
	}
	_, err := s.propose(ctx, &command.Query{Verb: verb, Query: c})
	return c.ID, err
}

// CoordinateUpdate sends a node's network coordinate to a server. The server collects coordinates and writes them together.
func (s *writes) CoordinateUpdate(ctx context.Context, c berth.NodeCoordinate) error {
	if s.cfg.NoCoordinates {
		return &berth.InvalidError{Status: http.StatusUnauthorized, Text: "Coordinate support disabled"}
	}
	if c.Coord == nil || len(c.Coord.Vec) != 8 {
		return berth.Rejected("incompatible coordinate")
	}
	update := coordinates.Update{NodeCoordinate: c}
	return s.withServer(ctx, false, func(ctx context.Context, to peer) error { return to.updateCoordinate(ctx, update) })
}

// SetAutopilotConfig stores a configuration. With cas it does so only if the stored one has the same ModifyIndex.
func (s *writes) SetAutopilotConfig(ctx context.Context, c berth.AutopilotConfig, cas bool) (bool, error) {
	res, err := s.propose(ctx, &command.Autopilot{Config: c, CAS: cas})
	return err == nil && (res.OK || !cas), err
}

// NodeState returns what the leader's catalog has for a node. Node is nil if the catalog does not have the node.
func (s *writes) NodeState(ctx context.Context, node string) (out *berth.NodeServices, err error) {
	err = s.withServer(ctx, true, func(ctx context.Context, to peer) (err error) {
		out, err = to.nodeState(ctx, node)
		return err
	})
	if err == nil && out == nil {
		out = &berth.NodeServices{}
	}
	return out, err
}
