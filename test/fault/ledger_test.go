//go:build fault

package fault

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/backoff"
	"berth/internal/testkit/history"
)

// ledger writes each key only once, so that no later write can hide the loss of an earlier one.
// Keys are grouped into pages by their age. Old pages are deleted after an audit, because a long
// run would otherwise grow without bound. The first page stays.
type ledger struct {
	began time.Time

	mu    sync.Mutex       // guards the rest
	pages map[int][]string // the acknowledged keys
	n     int
	loss  error // the first one that an audit found
}

const (
	ledgerPageTime = time.Minute
	ledgerPages    = 5 // kept, besides the first
)

func newLedger() *ledger { return &ledger{began: time.Now(), pages: map[int][]string{}} }

func (l *ledger) page() int { return int(time.Since(l.began) / ledgerPageTime) }

// write puts new keys through random agents until ctx ends.
func (l *ledger) write(ctx context.Context, hosts []*host, seed uint64) {
	rnd := rand.New(rand.NewPCG(seed, 4))
	for backoff.Sleep(ctx, 50*time.Millisecond) == nil {
		h, page := anyActive(rnd, hosts), l.page()
		key := fmt.Sprintf("ledger/%d/%.3fs-%s-%d", page, time.Since(l.began).Seconds(), h.name, seed)
		call, cancel := context.WithTimeout(ctx, history.CallLimit)
		b, _, err := h.do(call, http.MethodPut, "/v1/kv/"+key, "x")
		cancel()
		if err == nil && string(b) == "true" {
			l.add(page, key)
		}
	}
}

func (l *ledger) add(page int, keys ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pages[page] = append(l.pages[page], keys...)
	l.n += len(keys)
}

// watch audits through random agents until ctx ends, so that a loss shows close to its cause.
func (l *ledger) watch(ctx context.Context, hosts []*host, seed uint64) {
	rnd := rand.New(rand.NewPCG(seed, 5))
	for backoff.Sleep(ctx, 2*time.Second) == nil {
		if h := anyActive(rnd, hosts); l.audit(h) == nil {
			l.prune(h)
		}
	}
}

// acknowledged returns the keys so far, by page.
func (l *ledger) acknowledged() map[int][]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.pages) // the slices only grow
}

// audit notes a loss if a consistent read lacks a key that was acknowledged before the read began.
// It returns an error only if it could not read.
func (l *ledger) audit(h *host) error {
	want := l.acknowledged()
	have, err := ledgerKeys(h, "consistent")
	if err == nil {
		l.compare("a consistent read on "+h.name, want, have)
	}
	return err
}

// ledgerMark is a key that was written after others were acknowledged. A state with it must have them.
type ledgerMark struct {
	key    string
	before map[int][]string
}

func (l *ledger) mark(h *host) (*ledgerMark, error) {
	page := l.page()
	m := &ledgerMark{fmt.Sprintf("ledger/%d/mark-%d", page, time.Since(l.began)), l.acknowledged()}
	if err := h.put("/v1/kv/"+m.key, "x"); err != nil {
		return nil, err
	}
	l.add(page, m.key)
	return m, nil
}

// auditCopy is audit for a server's own state. The leader may remember writes that are gone from all
// logs. auditCopy returns an error until the server has the mark.
func (l *ledger) auditCopy(h *host, m *ledgerMark) error {
	if _, err := h.get("/v1/kv/" + m.key + "?stale"); err != nil {
		return fmt.Errorf("%s does not follow the leader: %w", h.name, err)
	}
	have, err := ledgerKeys(h, "stale")
	if err != nil || !slices.Contains(have, m.key) {
		return fmt.Errorf("%s lacks %s: %v", h.name, m.key, err)
	}
	l.compare("the state of "+h.name, m.before, have)
	return nil
}

func ledgerKeys(h *host, mode string) (keys []string, err error) {
	err = h.getJSON("/v1/kv/ledger/?keys&"+mode, &keys)
	if status := new(statusError); errors.As(err, &status) && status.code == http.StatusNotFound {
		return nil, nil
	}
	return keys, err
}

func (l *ledger) compare(where string, want map[int][]string, have []string) {
	slices.Sort(have)
	l.mu.Lock()
	defer l.mu.Unlock()
	var missing []string
	total := 0
	for page := range l.pages { // want may have one that was pruned since
		total += len(want[page])
		for _, key := range want[page] {
			if _, found := slices.BinarySearch(have, key); !found {
				missing = append(missing, key)
			}
		}
	}
	if len(missing) > 0 && l.loss == nil {
		l.loss = fmt.Errorf("at %.1fs %s lacks %d of %d acknowledged writes, such as %s",
			time.Since(l.began).Seconds(), where, len(missing), total,
			strings.Join(missing[:min(3, len(missing))], ", "))
	}
}

func (l *ledger) prune(h *host) {
	old := l.page() - ledgerPages
	if old < 1 {
		return
	}
	l.mu.Lock()
	delete(l.pages, old)
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), history.CallLimit)
	defer cancel()
	_, _, _ = h.do(ctx, http.MethodDelete, fmt.Sprintf("/v1/kv/ledger/%d/?recurse", old), "") // or after the next audit
}

// lost returns the first loss, if any.
func (l *ledger) lost() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.loss
}
