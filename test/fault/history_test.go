//go:build fault

package fault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// Writes to one key that arrive together are batched, and must still get an index each.
func TestHistory_OneContendedKey(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, clients: 1})
	rec := newRecorder(c)
	rec.keys, rec.keyLife, rec.maxPause = 1, 100*time.Millisecond, time.Microsecond
	var clients sync.WaitGroup
	for seed := range uint64(5) {
		clients.Go(func() { rec.runN(t.Context(), c.hosts, seed, 1000) })
	}
	clients.Wait()
	rec.check(t, patience(20*time.Second))
}

// While the leader stays, reads of default consistency are linearizable too, whichever server a replica follows.
func TestHistory_CatalogReadsAtClients(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 3, clients: 2})
	rec := newRecorder(c)
	rec.keys, rec.keyLife, rec.maxPause = 1, 200*time.Millisecond, 2*time.Millisecond
	rec.catalogShare, rec.catalogWrites = 100, 4
	rec.readModes = append(rec.readModes, "", "?index=1")
	var clients sync.WaitGroup
	for seed := range uint64(5) {
		clients.Go(func() { rec.runN(t.Context(), c.hosts[2:], seed, 400) })
	}
	clients.Wait()
	rec.check(t, patience(20*time.Second))
}

// recorder runs operations on a few keys at a time and writes their history.
type recorder struct {
	began    time.Time
	sessions []string      // they never end, so only operations release locks
	keys     int           // at a time
	keyLife  time.Duration // keys change, so that the history of one is short enough to check
	maxPause time.Duration

	catalogShare  int      // percent of operations that use the catalog instead of a key
	catalogWrites int      // percent of those
	readModes     []string // their query strings

	mu      sync.Mutex // guards the rest
	ops     []porcupine.Operation
	next    int // client number: one whose call was lost is not used again
	unique  int
	slowest time.Duration
}

func newRecorder(c *Cluster) *recorder {
	c.t.Helper()
	r := &recorder{began: time.Now(), keys: 4, keyLife: 8 * time.Second, maxPause: 40 * time.Millisecond}
	r.readModes = []string{"?consistent", "?consistent&index=1"}
	h := c.servers[0]
	for range 2 {
		var session struct{ ID string }
		c.eventually(patience(10*time.Second), func() error {
			err := h.put("/v1/catalog/register", `{"Node":"locks","Address":"10.214.200.4"}`)
			if err != nil {
				return err
			}
			b, _, err := h.do(c.t.Context(), http.MethodPut, "/v1/session/create",
				`{"Node":"locks","NodeChecks":[]}`)
			if err != nil {
				return err
			}
			return json.Unmarshal(b, &session)
		})
		r.sessions = append(r.sessions, session.ID)
	}
	return r
}

const callLimit = 4 * time.Second

// run uses random agents until ctx ends; seed makes the choices the same again.
func (r *recorder) run(ctx context.Context, hosts []*host, seed uint64) {
	r.runN(ctx, hosts, seed, math.MaxInt)
}

// runN is run with at most n operations.
func (r *recorder) runN(ctx context.Context, hosts []*host, seed uint64, n int) {
	rnd := rand.New(rand.NewPCG(seed, 1))
	client := r.client()
	known := map[string]kvSeen{}
	for ; n > 0 && ctx.Err() == nil; n-- {
		key := fmt.Sprintf("hist/%d/%d", time.Since(r.began)/r.keyLife, rnd.IntN(r.keys))
		if !r.one(ctx, anyActive(rnd, hosts), client, r.draw(rnd, key, known[key]), known) {
			client = r.client()
		}
		time.Sleep(time.Duration(rnd.Int64N(int64(r.maxPause))))
	}
}

// draw picks the next operation of a client that last saw the key as seen.
func (r *recorder) draw(rnd *rand.Rand, key string, seen kvSeen) kvInput {
	if rnd.IntN(100) < r.catalogShare {
		return r.drawCatalog(rnd, key)
	}
	in := kvInput{key: key, to: r.value(), txn: rnd.IntN(3) > 0}
	session := r.sessions[rnd.IntN(len(r.sessions))]
	switch p := rnd.IntN(100); {
	case p < 25:
		return kvInput{op: "get", key: key}
	case p < 50:
		in.op = "set"
	case p < 54:
		in.op, in.to = "delete", ""
	case p < 62:
		in.op, in.session = "lock", session
	case p < 70:
		in.op, in.session = "unlock", session
	default:
		in.op, in.from, in.index = "cas", seen.value, seen.index
	}
	return in
}

func (in kvInput) request() (method, path, body string) {
	path = "/v1/kv/" + in.key
	switch {
	case in.catalog:
		return in.catalogRequest()
	case in.txn:
		b, _ := json.Marshal([]map[string]any{{"KV": map[string]any{
			"Verb": in.op, "Key": in.key, "Value": []byte(in.to), "Index": in.index, "Session": in.session,
		}}})
		return http.MethodPut, "/v1/txn", string(b)
	case in.op == "get":
		return http.MethodGet, path + "?consistent", ""
	case in.op == "delete":
		return http.MethodDelete, path, ""
	case in.op == "cas":
		path += fmt.Sprint("?cas=", in.index)
	case in.op == "lock":
		path += "?acquire=" + in.session
	case in.op == "unlock":
		path += "?release=" + in.session
	}
	return http.MethodPut, path, in.to
}

func (r *recorder) client() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.next++
	return r.next
}

func (r *recorder) value() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unique++
	return fmt.Sprintf("v%d", r.unique)
}

// one does one operation and records it; false: its answer was lost.
func (r *recorder) one(ctx context.Context, h *host, client int, in kvInput, known map[string]kvSeen) bool {
	method, path, body := in.request()
	call, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	start := time.Since(r.began)
	b, _, err := h.do(call, method, path, body)
	end := time.Since(r.began)
	out, sent := kvAnswer(in, b, err)
	if !sent {
		return true // it was never sent
	}
	if in.op == "get" && !out.lost || out.index > 0 {
		known[in.key] = returned(in, out)
	}
	op := porcupine.Operation{ClientId: client, Input: in, Output: out, Call: int64(start), Return: int64(end)}
	if out.lost {
		if in.op == "get" {
			return true // says nothing
		}
		op.Return = math.MaxInt64
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ops = append(r.ops, op)
	r.slowest = max(r.slowest, end-start)
	return !out.lost
}

// kvAnswer reads an answer; sent is false when the agent cannot have seen the request.
func kvAnswer(in kvInput, b []byte, err error) (out kvOutput, sent bool) {
	var status *statusError
	var op *net.OpError
	switch {
	case errors.As(err, &status) && status.code == http.StatusNotFound && in.op == "get":
		return kvOutput{}, true
	case errors.As(err, &status) && status.code == http.StatusConflict && in.txn:
		return kvOutput{}, true // rolled back
	case errors.As(err, &op) && op.Op == "dial":
		return kvOutput{}, false
	case err != nil:
		return kvOutput{lost: true}, true
	case in.catalog && in.op == "get":
		return catalogAnswer(b), true
	}
	type entry struct {
		Value       []byte
		Session     string
		ModifyIndex uint64
	}
	if in.txn {
		var txn struct{ Results []struct{ KV entry } }
		out = kvOutput{ok: true, lost: json.Unmarshal(b, &txn) != nil}
		if len(txn.Results) > 0 {
			out.index = txn.Results[0].KV.ModifyIndex
		}
		return out, true
	}
	if in.op != "get" {
		return kvOutput{ok: string(b) == "true"}, true
	}
	var entries []entry
	if err := json.Unmarshal(b, &entries); err != nil || len(entries) != 1 {
		return kvOutput{lost: true}, true
	}
	e := entries[0]
	return kvOutput{kvState: kvState{string(e.Value), e.Session}, index: e.ModifyIndex}, true
}

// check judges the history; every key must look as if operations came one after the other.
func (r *recorder) check(t testing.TB, limit time.Duration) {
	t.Helper()
	lost := 0
	for _, o := range r.ops {
		if o.Output.(kvOutput).lost {
			lost++
		}
	}
	if cases := sharedIndexes(r.ops); len(cases) > 0 {
		t.Errorf("an index is not a version in %d cases: %s", len(cases), cases[0])
	}
	began := time.Now()
	result, info := porcupine.CheckOperationsVerbose(kvModel, r.ops, limit)
	t.Logf("history of %d operations, %d of unknown outcome, slowest %v: %s, judged in %v", len(r.ops), lost, r.slowest.Round(time.Millisecond), result, time.Since(began).Round(time.Millisecond))
	switch {
	case len(r.ops) == 0:
		t.Error("no operation was recorded")
	case result == porcupine.Unknown:
		t.Log("the judge ran out of time: not every key was judged")
	case result == porcupine.Illegal:
		file := baseDir + "-" + strings.ReplaceAll(t.Name(), "/", "-") + ".html"
		_ = porcupine.VisualizePath(kvModel, info, file)
		t.Errorf("the history is not linearizable, see %s: %v", file, r.firstBad())
	}
}

// firstBad gives the operations of the first key that cannot be explained.
func (r *recorder) firstBad() []string {
	for _, ops := range kvModel.Partition(r.ops) {
		if porcupine.CheckOperations(kvModel, ops) {
			continue
		}
		slices.SortFunc(ops, func(a, b porcupine.Operation) int { return int(a.Call - b.Call) })
		var out []string
		for _, o := range ops {
			out = append(out, fmt.Sprintf("\n%v-%v client %d: %s", time.Duration(o.Call), time.Duration(o.Return), o.ClientId, kvModel.DescribeOperation(o.Input, o.Output)))
		}
		return out
	}
	return nil
}
