package replica_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/replica"
)

// After a power cut all agents come at once, and a server takes many seconds for that many connections. An agent that
// gave up then would only come again, and no agent would ever get the catalog.
func TestReplica_IsPatientWithACrowdedServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		r := replica.Open("", func([]berth.Change) {}, testutil.Logger(t))
		testutil.NoError(t, r.Follow(ctx, replica.Servers{
			Pick: func(string) string { return "server" }, Changed: func() <-chan struct{} { return nil }, Failed: func(string) {}, Leader: func(string) {},
			Get: func(ctx context.Context, _, _ string) (*http.Response, error) {
				select {
				case <-ctx.Done():
					t.Error("the agent gave up: ", context.Cause(ctx))
				case <-time.After(9 * time.Second):
				}
				cancel()
				return nil, errors.New("the test is over")
			},
		}))
	})
}

// A server sends large frames compressed, but not to agents of older versions, which do not ask for that.
func TestReplica_OldAndNewAgentsGetTheWholeCatalog(t *testing.T) {
	s := newServer(t)
	index := uint64(0)
	register := func(nodes int) {
		index++
		tx := s.state.Begin()
		var ops []berth.CatalogOp
		for i := range nodes {
			ops = append(ops, berth.CatalogOp{Register: &berth.Registration{Node: fmt.Sprintf("host-%d-%d", index, i), Address: "10.0.0.1"}})
		}
		tx.Catalog(index, 0, ops)
		tx.Commit(index)
	}
	register(20000) // more than one packed frame
	received := map[string]*tee{"": {}, "packed=1&": {}}
	var replicas []*replica.Replica
	for without, seen := range received {
		r := replica.Open("", func([]berth.Change) {}, testutil.Logger(t))
		replicas = append(replicas, r)
		testutil.Start(t, func(ctx context.Context) error {
			return r.Follow(ctx, replica.Servers{
				Pick: func(string) string { return s.Listener.Addr().String() }, Changed: func() <-chan struct{} { return nil }, Failed: func(string) {}, Leader: func(string) {},
				Get: func(ctx context.Context, addr, path string) (*http.Response, error) {
					req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+strings.Replace(path, without, "", 1), nil)
					testutil.NoError(t, err)
					resp, err := http.DefaultTransport.RoundTrip(req)
					if err == nil {
						resp.Body = struct {
							io.Reader
							io.Closer
						}{io.TeeReader(resp.Body, seen), resp.Body}
					}
					return resp, err
				},
			})
		})
	}
	same := func() {
		t.Helper()
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			for _, r := range replicas {
				if r.State().Index() != index || r.State().Read().CatalogHash() != s.state.Read().CatalogHash() {
					return fmt.Errorf("a replica is at %d, its server at %d, or they differ", r.State().Index(), index)
				}
			}
			return nil
		})
	}
	same()
	register(1000) // changes
	same()
	if small, large := received[""].len(), received["packed=1&"].len(); 4*small > large {
		t.Errorf("compressed, the stream has %d bytes instead of %d", small, large)
	}
}
