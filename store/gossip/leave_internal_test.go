package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// runPool runs a pool that gossips fast, on a port of its own.
func runPool(t *testing.T, name string, options ...func(*Config)) *Pool {
	t.Helper()
	return running(t, newPool(t, name, options...))
}

func newPool(t *testing.T, name string, options ...func(*Config)) *Pool {
	t.Helper()
	cfg := Config{
		Logger: slog.New(slog.DiscardHandler), Name: name, BindAddr: "127.0.0.1", AdvertiseAddr: "127.0.0.1", LeaveDelay: 100 * time.Millisecond,
		Timing: Timing{GossipInterval: 10 * time.Millisecond},
	}
	for _, set := range options {
		set(&cfg)
	}
	p, err := New(cfg)
	testutil.NoError(t, err)
	return p
}

func running(t *testing.T, p *Pool) *Pool {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	over := make(chan error)
	go func() { over <- p.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		testutil.NoError(t, <-over)
	})
	testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
		if p.serf.Load() == nil {
			return ErrNotRunning
		}
		return nil
	})
	return p
}

// A join that ends after the leave was announced would take the announcement back: the others
// would see the member fail, and count it for their quorum.
func TestLeave_WhileJoining(t *testing.T) {
	for i := range 8 {
		stays, goes := runPool(t, "stays"), runPool(t, "goes")
		addr := []string{fmt.Sprintf("127.0.0.1:%d", stays.Port())}
		_, err := goes.Join(t.Context(), addr)
		testutil.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		var joins sync.WaitGroup
		joined := make(chan struct{}, 1)
		joins.Go(func() {
			for ctx.Err() == nil {
				_, _ = goes.Join(ctx, addr)
				select {
				case joined <- struct{}{}:
				default:
				}
			}
		})
		<-joined
		testutil.NoError(t, goes.Leave())
		cancel()
		joins.Wait()
		testutil.Eventually(t, 5*time.Second, 10*time.Millisecond, func() error {
			for _, m := range stays.Members() {
				if m.Name == "goes" && m.Status != berth.MemberLeft {
					return fmt.Errorf("round %d: the member that left is %v", i, m.Status)
				}
			}
			return nil
		})
	}
}

// The exchange comes before the news of the leave, and so has its Lamport time first.
func TestLeave_DuringAnExchangeOfState(t *testing.T) {
	t.Parallel()
	stays := runPool(t, "stays")
	goes := runPool(t, "goes", func(c *Config) { c.Timing.GossipInterval = 100 * time.Millisecond })
	addr := []string{fmt.Sprintf("127.0.0.1:%d", goes.Port())}
	_, err := stays.Join(t.Context(), addr)
	testutil.NoError(t, err)
	await := func(at *Pool, want ...berth.MemberStatus) {
		t.Helper()
		testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
			if m := at.Members()[0]; m.Name != "goes" || !slices.Contains(want, m.Status) {
				return fmt.Errorf("%s is %v, want %v", m.Name, m.Status, want)
			}
			return nil
		})
	}
	await(goes, berth.MemberAlive)
	left := make(chan error, 1)
	go func() { left <- goes.Leave() }()
	await(goes, berth.MemberLeaving, berth.MemberLeft)
	_, err = stays.serf.Load().Memberlist().Join(addr)
	testutil.NoError(t, errors.Join(err, <-left))
	await(stays, berth.MemberLeft)
}
