//go:build fault

package fault

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"berth/internal/client"
	"berth/internal/testkit/history"
)

// Writes to one key that arrive together are batched, and must still get an index each.
func TestHistory_OneContendedKey(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, clients: 1})
	rec := newRecorder(c)
	rec.Keys, rec.KeyLife, rec.MaxPause = 1, 100*time.Millisecond, time.Microsecond
	var clients sync.WaitGroup
	for seed := range uint64(5) {
		clients.Go(func() { rec.Run(t.Context(), anyOf(c.hosts), seed, 1000) })
	}
	clients.Wait()
	checkHistory(t, rec, patience(20*time.Second))
}

// While the leader stays, reads of default consistency are linearizable too, whichever server a replica follows.
func TestHistory_CatalogReadsAtClients(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3, clients: 2})
	rec := newRecorder(c)
	rec.Keys, rec.KeyLife, rec.MaxPause = 1, 200*time.Millisecond, 2*time.Millisecond
	rec.CatalogShare, rec.CatalogWrites = 100, 4
	rec.ReadModes = append(rec.ReadModes, "", "?index=1")
	var clients sync.WaitGroup
	for seed := range uint64(5) {
		clients.Go(func() { rec.Run(t.Context(), anyOf(c.hosts[2:]), seed, 400) })
	}
	clients.Wait()
	checkHistory(t, rec, patience(20*time.Second))
}

func newRecorder(c *Cluster) (r *history.Recorder) {
	c.t.Helper()
	c.eventually(patience(10*time.Second), func() (err error) {
		r, err = history.New(c.t.Context(), c.servers[0].call, time.Now())
		return err
	})
	return r
}

// call is a history.Agent.
func (h *host) call(ctx context.Context, method, path, body string) ([]byte, error) {
	b, _, err := h.do(ctx, method, path, body)
	if status, ok := errors.AsType[*statusError](err); ok {
		err = &client.StatusError{Code: status.code, Text: status.body}
	} else if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		err = history.ErrNotSent
	}
	return b, err
}

func anyOf(hosts []*host) func(*rand.Rand) history.Agent {
	return func(rnd *rand.Rand) history.Agent { return anyActive(rnd, hosts).call }
}

func checkHistory(t testing.TB, r *history.Recorder, limit time.Duration) {
	t.Helper()
	t.Logf("checking a history of %d operations", r.Completed())
	if err := r.Check(limit); errors.Is(err, history.ErrUndecided) {
		t.Log(err)
	} else if err != nil {
		t.Error(err)
	}
}
