package verify

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/signal"
	"berth/store/internal/rpc"
	"berth/store/state"
)

const (
	// PathDigest is the endpoint of ServeDigest.
	PathDigest     = "/internal/store/digest"
	checkpointWait = 5 * time.Second // for a follower to apply the entry

	// statusLate says that a follower still applies entries, but gets them late, as on a bad network.
	statusLate = http.StatusGatewayTimeout
)

// Checkpoints keeps this server's state at the last command.Verify, until the leader asks for
// its digest. The zero value is ready.
type Checkpoints struct {
	last    atomic.Pointer[checkpoint]
	served  atomic.Pointer[checkpoint] // the newest one when the previous request ended
	reached signal.Broadcast
}

type checkpoint struct {
	index  uint64
	digest func() (stateDigest, error) // computes once, and then releases the state
}

// Mark runs on the goroutine that applies the log, so it hashes nothing.
func (c *Checkpoints) Mark(r *state.Reader) {
	digest := sync.OnceValues(func() (stateDigest, error) { return digestOf(r) })
	c.last.Store(&checkpoint{r.Index(), digest})
	c.reached.Fire()
}

func (c *Checkpoints) digestAt(ctx context.Context, index uint64) (stateDigest, error) {
	ctx, cancel := context.WithTimeout(ctx, checkpointWait)
	defer cancel()
	for {
		reached := c.reached.Wait()
		if last := c.last.Load(); last != nil && last.index == index {
			return last.digest()
		}
		if !signal.Await(ctx, reached) {
			return nil, errors.New("it has not applied the entry in time: run `berth health` there")
		}
	}
}

// ServeDigest gives the leader the digest of the checkpoint at an index.
func (c *Checkpoints) ServeDigest(w http.ResponseWriter, r *http.Request) {
	index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	var digest stateDigest
	if err == nil {
		digest, err = c.digestAt(r.Context(), index)
	}
	last := c.last.Load()
	catchesUp := c.served.Swap(last) != last && last.index < index
	switch {
	case err == nil:
		rpc.WriteJSON(w, digest)
	case catchesUp:
		http.Error(w, err.Error(), statusLate)
	default:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
