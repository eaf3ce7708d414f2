// Package testutil holds the few helpers that tests of several packages share.
package testutil

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// OfflineVariable has the name of the test for which Offline has started this process.
const OfflineVariable = "BERTH_TEST_OFFLINE"

// Equal fails the test unless got and want are deeply equal.
func Equal(t testing.TB, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got  %#v\nwant %#v", got, want)
	}
}

// NoError ends the test when err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("unexpected error: %v", err)
	}
}

// Eventually calls f every so often until it returns nil; after limit the test ends with f's
// last error.
func Eventually(t testing.TB, limit, every time.Duration, f func() error) {
	t.Helper()
	deadline := time.Now().Add(limit)
	for {
		err := f()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %v", limit, err)
		}
		time.Sleep(every)
	}
}

// Logger writes to the test's log; lines that come after the test's end are dropped.
func Logger(t testing.TB) *slog.Logger {
	w := &logWriter{t: t}
	t.Cleanup(func() { w.mu.Lock(); w.done = true; w.mu.Unlock() })
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// AttachLog adds the end of a program's log to the test's. The summary of `make test` leaves it out.
func AttachLog(t testing.TB, program, log string) {
	t.Helper()
	const maxBytes = 6000
	t.Logf("the end of the log of %s:\n%s", program, log[max(0, len(log)-maxBytes):])
}

type logWriter struct {
	t    testing.TB
	mu   sync.Mutex // guards done
	done bool
}

func (w *logWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.done {
		w.t.Log(strings.TrimRight(string(p), "\n"))
	}
	return len(p), nil
}

// Start runs f in a goroutine with a context that ends with the test, and waits for it. The test fails if f
// returns an error, other than that of the context after its end.
func Start(t testing.TB, f func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		err := f(ctx)
		if ctx.Err() != nil && onlyCanceled(err) {
			err = nil
		}
		done <- err
	}()
	t.Cleanup(func() {
		cancel()
		select {
		case err := <-done:
			if err != nil {
				t.Errorf("background function failed: %v", err)
			}
		case <-time.After(30 * time.Second):
			t.Error("background function did not stop within 30 s")
		}
	})
}

// onlyCanceled is errors.Is with context.Canceled, except that a cancellation does not excuse an error joined to it.
func onlyCanceled(err error) bool {
	if joined := interface{ Unwrap() []error }(nil); errors.As(err, &joined) {
		return !slices.ContainsFunc(joined.Unwrap(), func(err error) bool { return !onlyCanceled(err) })
	}
	return errors.Is(err, context.Canceled)
}
