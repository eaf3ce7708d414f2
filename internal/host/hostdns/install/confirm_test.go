package install

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

const confirmPrompt = "Run `berth host confirm`"

// cues is an output that calls a function when the text of its key is printed. The installation stands still meanwhile.
type cues map[string]func()

func (c cues) Write(p []byte) (int, error) {
	for text, do := range c {
		if strings.Contains(string(p), text) {
			do()
		}
	}
	return len(p), nil
}

func otherTerminal(b *hosttest.Bench) *hostdns.Host {
	other := *b.Host
	other.Out = io.Discard
	return &other
}

func wantPhase(b *hosttest.Bench, want string) {
	b.T.Helper()
	r, err := record.Load(b.Host)
	testutil.NoError(b.T, err)
	testutil.Equal(b.T, r.Phase, want)
}

// The bench's clock stands still, so the confirmation is in time, but the wait ends before its first look.
func TestConfirm_CountsAtTheLastMoment(t *testing.T) {
	for end, limit := range map[string]time.Duration{"timeout": time.Nanosecond, "hangup": time.Minute} {
		t.Run(end, func(t *testing.T) {
			b := hosttest.New(t)
			ctx, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			b.Out = cues{confirmPrompt: func() {
				testutil.NoError(t, Confirm(t.Context(), otherTerminal(b), false))
				if end == "hangup" {
					hangUp()
				}
			}}
			testutil.NoError(t, Install(ctx, b.Host, Options{Yes: true, Confirm: limit}))
			wantPhase(b, record.PhaseInstalled)
			hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "nameserver 127.0.0.1\n")
		})
	}
}

func TestConfirm_RefusedOnceTheRollbackHasBegun(t *testing.T) {
	b := hosttest.New(t)
	ctx, hangUp := context.WithCancel(t.Context())
	defer hangUp()
	var late error
	b.Out = cues{confirmPrompt: hangUp, "Rolling back": func() { late = Confirm(t.Context(), otherTerminal(b), false) }}
	hosttest.WantError(t, Install(ctx, b.Host, Options{Yes: true, Confirm: time.Minute}), "interrupted", "as before")
	hosttest.WantError(t, late, "not finished")
	b.Gone(hostdns.RecordFile)
}

func TestConfirm_WaitsForAnotherWriter(t *testing.T) {
	b := hosttest.New(t)
	b.Out = cues{confirmPrompt: func() {
		unlock, err := record.Lock(t.Context(), b.Host)
		testutil.NoError(t, err)
		impatient, cancel := context.WithCancel(t.Context())
		cancel()
		hosttest.WantError(t, Confirm(impatient, otherTerminal(b), false), "wait for another change")
		wantPhase(b, record.PhaseWaiting)
		unlock()
		testutil.NoError(t, Confirm(t.Context(), otherTerminal(b), false))
	}}
	testutil.NoError(t, installYes(b, Options{Confirm: time.Minute}))
	wantPhase(b, record.PhaseInstalled)
}

// A script repeats the command until it succeeds, so it meets the record while only one of its two files is written.
func TestConfirm_CountsAtTheFirstMoment(t *testing.T) {
	for range 5 {
		b := hosttest.New(t)
		other, done := otherTerminal(b), make(chan error, 1)
		go func() { done <- installYes(b, Options{Confirm: 20 * time.Second}) }()
		for len(done) == 0 && Confirm(t.Context(), other, false) != nil {
			time.Sleep(10 * time.Microsecond)
		}
		testutil.NoError(t, <-done)
		wantPhase(b, record.PhaseInstalled)
	}
}

func TestConfirm_AStuckWriterDoesNotPreventTheRollback(t *testing.T) {
	b := hosttest.New(t)
	b.Out = cues{confirmPrompt: func() {
		unlock, err := record.Lock(t.Context(), b.Host)
		testutil.NoError(t, err)
		t.Cleanup(unlock)
		b.Settle = time.Millisecond
	}}
	hosttest.WantError(t, installYes(b, Options{Confirm: time.Nanosecond}), "not confirmed", "as before")
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
}
