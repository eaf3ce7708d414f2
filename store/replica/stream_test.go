package replica_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/replica"
	"berth/store/state"
)

// server is a state with its feed on an HTTP port.
type server struct {
	*httptest.Server
	state   *state.Store
	contact atomic.Int64  // how long ago the server heard from the leader
	changed chan struct{} // takes a value when the leader changes
}

func newServer(t *testing.T) *server {
	s := &server{changed: make(chan struct{})}
	s.contact.Store(int64(time.Minute))
	feed := replica.NewFeed(replica.Server{
		State: func() *state.Store { return s.state }, EntryHash: func(index uint64) uint64 { return index + 1 },
		InTouch: func() bool { return true }, Leader: func() string { return "leader:8300" },
		LeaderChanged: func() <-chan struct{} { return s.changed }, LastContact: func() time.Duration { return time.Duration(s.contact.Load()) },
	})
	s.state = state.New(feed.Publish)
	s.Server = httptest.NewServer(http.HandlerFunc(feed.Serve))
	t.Cleanup(s.stop)
	testutil.Start(t, feed.Run)
	return s
}

func (s *server) stop() {
	s.CloseClientConnections()
	s.Close()
}

// A replica gets its data from one server and goes on with another one, also after a restart, with the changes
// that it lacks.
func TestReplica_GoesOnWhereItWas(t *testing.T) {
	servers := []*server{newServer(t), newServer(t)}
	index := uint64(0)
	register := func(node string) {
		index++
		for _, s := range servers {
			tx := s.state.Begin()
			tx.Catalog(index, 0, []berth.CatalogOp{{Register: &berth.Registration{Node: node, Address: "10.0.0.1"}}})
			tx.Commit(index)
		}
	}
	leader := ""
	reach := replica.Servers{
		Pick: func(string) string { return servers[0].Listener.Addr().String() }, Changed: func() <-chan struct{} { return nil },
		Failed: func(string) { servers = servers[1:] }, Leader: func(addr string) { leader = addr },
		Get: func(ctx context.Context, addr, path string) (*http.Response, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
			testutil.NoError(t, err)
			return http.DefaultTransport.RoundTrip(req)
		},
	}
	file := filepath.Join(t.TempDir(), "replica")
	follow := func(f func(has func(node string))) map[string]string {
		r := replica.Open(file, func([]berth.Change) {}, testutil.Logger(t))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- r.Follow(ctx, reach) }()
		f(func(node string) {
			t.Helper()
			testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
				if _, n := r.State().Read().Node(nil, node); n == nil || !r.Synced() || r.Lag() < time.Minute || r.Lag() == replica.Never {
					return fmt.Errorf("the replica lacks %s, or does not know its age: %v", node, r.Lag())
				}
				return nil
			})
		})
		cancel()
		testutil.NoError(t, <-done)
		return r.Stats()
	}
	register("a")
	stats := follow(func(has func(string)) {
		has("a")
		servers[0].contact.Store(int64(replica.Never)) // as a leader that stops may say
		servers[0].changed <- struct{}{}
		register("b")
		has("b")
	})
	servers[0].stop()
	testutil.Equal(t, stats, map[string]string{"index": "2", "snapshots": "1", "resumed": "0"})
	register("c")
	stats = follow(func(has func(string)) { has("c") })
	testutil.Equal(t, stats, map[string]string{"index": "3", "snapshots": "0", "resumed": "1"})
	testutil.Equal(t, leader, "leader:8300")
}
