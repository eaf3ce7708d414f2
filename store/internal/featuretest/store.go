package featuretest

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"berth"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/fsm"
)

// Store is a state machine that applies each proposal at once, as that of a lone leader would.
type Store struct {
	*fsm.FSM
	mu      sync.Mutex
	changed signal.Broadcast
}

// Now is the simulated time, in Unix nanoseconds.
func (s *Store) Now() int64 { return time.Now().UnixNano() }

// ACLChanged returns a channel that the next proposal closes.
func (s *Store) ACLChanged() <-chan struct{} { return s.changed.Wait() }

// Propose applies a command.
func (s *Store) Propose(_ context.Context, c command.Command) (command.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.changed.Fire()
	data, err := command.Encode(c)
	if err != nil {
		return command.Result{}, err
	}
	res := s.Apply(&raft.Log{Index: s.State().Index() + 1, Data: data}).(command.Result)
	return res, errors.Join(append(res.Errs, res.Err)...)
}

// Deregister removes a node or one of its rows.
func (s *Store) Deregister(ctx context.Context, d *berth.Deregistration) error {
	_, err := s.Propose(ctx, &command.Catalog{Ops: []berth.CatalogOp{{Deregister: d}}})
	return err
}

// Register puts an agent's node into the catalog, with the status of its health check, and a service unless that is "".
func (s *Store) Register(t *testing.T, a *Agent, status, service string) {
	t.Helper()
	r := &berth.Registration{
		Node: a.Self.NodeName, ID: a.Self.ID, Address: a.Self.AdvertiseAddr,
		Check: &berth.Check{CheckID: berth.NodeHealthCheckID, Name: "serf", Status: status},
	}
	if service != "" {
		r.Service = &berth.ServiceInstance{ID: service, Name: service}
	}
	_, err := s.Propose(t.Context(), &command.Catalog{Ops: []berth.CatalogOp{{Register: r}}})
	testutil.NoError(t, err)
}
