// Package history sends random reads, writes, transactions and lock operations to agents, and checks that their results
// are linearizable. It serves real processes and simulated clusters alike.
package history

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

// Agent sends a request to an agent's HTTP API. A status other than 200 is a *client.StatusError.
type Agent func(ctx context.Context, method, path, body string) ([]byte, error)

// ErrNotSent is the error of an Agent that cannot have seen the request.
var ErrNotSent = errors.New("the agent is not running")

// CallLimit is how long a client waits for a response.
const CallLimit = 4 * time.Second

// Recorder runs operations on a few keys at a time and keeps their history. Set its fields before the first one.
type Recorder struct {
	Keys     int           // at a time
	KeyLife  time.Duration // keys change, so that the history of one is short enough to check
	MaxPause time.Duration // between the operations of a client
	Backoff  time.Duration // after a write of unknown outcome, each of which can double the work of Check

	CatalogShare  int      // percent of operations that use the catalog instead of a key
	CatalogWrites int      // percent of those
	ReadModes     []string // their query strings

	began    time.Time
	sessions []string // they never end, so only operations release locks
	values   atomic.Int64

	mu  sync.Mutex // guards ops
	ops []porcupine.Operation
}

// New creates the sessions of a Recorder, whose times count from began. No other Recorder uses its keys.
func New(ctx context.Context, at Agent, began time.Time) (*Recorder, error) {
	r := &Recorder{
		Keys: 4, KeyLife: 8 * time.Second, MaxPause: 40 * time.Millisecond,
		ReadModes: []string{"?consistent", "?consistent&index=1"}, began: began,
	}
	ctx, cancel := context.WithTimeout(ctx, 3*CallLimit)
	defer cancel()
	if _, err := at(ctx, http.MethodPut, "/v1/catalog/register", `{"Node":"locks","Address":"192.0.2.4"}`); err != nil {
		return nil, err
	}
	for range 2 {
		var session struct{ ID string }
		b, err := at(ctx, http.MethodPut, "/v1/session/create", `{"Node":"locks","NodeChecks":[]}`)
		if err = cmp.Or(err, json.Unmarshal(b, &session)); err != nil {
			return nil, err
		}
		r.sessions = append(r.sessions, session.ID)
	}
	return r, nil
}

// Run is one client. It ends with ctx, or after n operations. The seed makes its choices the same again.
func (r *Recorder) Run(ctx context.Context, pick func(*rand.Rand) Agent, seed uint64, n int) {
	rnd := rand.New(rand.NewPCG(seed, 1))
	known := map[string]kvSeen{}
	for ; n > 0 && ctx.Err() == nil; n-- {
		key := fmt.Sprintf("hist/%.8s/%d/%d", r.sessions[0], time.Since(r.began)/r.KeyLife, rnd.IntN(r.Keys))
		in := r.draw(rnd, key, known[key])
		switch out, recorded := r.record(ctx, pick(rnd), in); {
		case !recorded:
		case out.lost:
			time.Sleep(r.Backoff)
		case in.op == "get" || out.index > 0:
			known[in.key] = returned(in, out)
		}
		time.Sleep(time.Duration(rnd.Int64N(int64(r.MaxPause))))
	}
}

// Set writes a new value to a key, and reports whether that was acknowledged.
func (r *Recorder) Set(ctx context.Context, at Agent, key string) bool {
	out, _ := r.record(ctx, at, kvInput{op: "set", key: key, to: r.value()})
	return out.ok
}

// Get reads a key consistently.
func (r *Recorder) Get(ctx context.Context, at Agent, key string) {
	r.record(ctx, at, kvInput{op: "get", key: key})
}

func (r *Recorder) value() string { return fmt.Sprint("v", r.values.Add(1)) }

// record runs an operation, and adds it to the history unless it says nothing.
func (r *Recorder) record(ctx context.Context, at Agent, in kvInput) (out kvOutput, recorded bool) {
	method, path, body := in.request()
	ctx, cancel := context.WithTimeout(ctx, CallLimit)
	defer cancel()
	start := time.Since(r.began)
	b, err := at(ctx, method, path, body)
	end := time.Since(r.began)
	if out = kvAnswer(in, b, err); errors.Is(err, ErrNotSent) || out.lost && in.op == "get" {
		return out, false
	}
	if out.lost {
		end = math.MaxInt64
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ops = append(r.ops, porcupine.Operation{Input: in, Output: out, Call: int64(start), Return: int64(end)})
	return out, true
}

// ErrUndecided says that Check has run out of time.
var ErrUndecided = errors.New("not every key was checked in time")

// Check returns nil if every key looks as if its operations came one after the other. Otherwise the error has the
// history of one that does not. All clients must have ended. A limit of 0 is none.
func (r *Recorder) Check(limit time.Duration) error {
	if r.Completed() == 0 {
		return errors.New("no operation has completed")
	}
	if cases := sharedIndexes(r.ops); len(cases) > 0 {
		return fmt.Errorf("an index is not a version in %d cases: %s", len(cases), cases[0])
	}
	switch porcupine.CheckOperationsTimeout(kvModel, r.ops, limit) {
	case porcupine.Unknown:
		return ErrUndecided
	case porcupine.Illegal:
		keys := kvModel.Partition(r.ops)
		bad := slices.IndexFunc(keys, func(ops []porcupine.Operation) bool { return !porcupine.CheckOperations(kvModel, ops) })
		return fmt.Errorf("the history is not linearizable:%s", describe(keys[bad]))
	}
	return nil
}

// Completed counts the operations whose outcome is known.
func (r *Recorder) Completed() (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, o := range r.ops {
		if !o.Output.(kvOutput).lost {
			n++
		}
	}
	return n
}

func describe(ops []porcupine.Operation) string {
	slices.SortFunc(ops, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var text strings.Builder
	for _, o := range ops {
		end := "?"
		if o.Return != math.MaxInt64 {
			end = fmt.Sprintf("%.3f", time.Duration(o.Return).Seconds())
		}
		fmt.Fprintf(&text, "\n%.3f to %s: %s", time.Duration(o.Call).Seconds(), end, kvModel.DescribeOperation(o.Input, o.Output))
	}
	return text.String()
}
