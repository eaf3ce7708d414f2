//go:build fault

package fault

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/backoff"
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
		call, cancel := context.WithTimeout(ctx, callLimit)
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

// audit notes a loss if a consistent read lacks a key that was acknowledged before the read began.
// It returns an error only if it could not read.
func (l *ledger) audit(h *host) error {
	var want, have []string
	l.mu.Lock()
	for _, keys := range l.pages {
		want = append(want, keys...)
	}
	l.mu.Unlock()
	var status *statusError
	err := h.getJSON("/v1/kv/ledger/?keys&consistent", &have)
	if err != nil && !(errors.As(err, &status) && status.code == http.StatusNotFound) {
		return err
	}
	slices.Sort(have)
	total := len(want)
	missing := slices.DeleteFunc(want, func(key string) bool {
		_, found := slices.BinarySearch(have, key)
		return found
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(missing) > 0 && l.loss == nil {
		l.loss = fmt.Errorf("at %.1fs a consistent read on %s lacks %d of %d acknowledged writes, such as %s",
			time.Since(l.began).Seconds(), h.name, len(missing), total,
			strings.Join(missing[:min(3, len(missing))], ", "))
	}
	return nil
}

func (l *ledger) prune(h *host) {
	old := l.page() - ledgerPages
	if old < 1 {
		return
	}
	l.mu.Lock()
	delete(l.pages, old)
	l.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), callLimit)
	defer cancel()
	_, _, _ = h.do(ctx, http.MethodDelete, fmt.Sprintf("/v1/kv/ledger/%d/?recurse", old), "") // or after the next audit
}

// lost returns the first loss, if any.
func (l *ledger) lost() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.loss
}
