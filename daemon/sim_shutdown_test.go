package daemon_test

import (
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

const (
	drainTime    = 5 * time.Second
	problemsPath = "/v1/health/problems"
)

// shutDown does what systemd does: it asks for the withdrawal, waits for it, and stops the agent. meanwhile runs a second
// into the drain time.
func (h *host) shutDown(meanwhile func()) {
	began, done := time.Now(), make(chan struct{})
	go func() {
		defer close(done)
		h.agent().BeforeShutdown(h.c.t.Context())
	}()
	time.Sleep(time.Second)
	meanwhile()
	<-done
	h.c.now(func() error { return expect(time.Since(began) >= drainTime, "the drain took %v", time.Since(began)) })
	h.stop()
	h.powerOff()
}

// mentions holds if the response to a request has the text, or lacks it.
func (h *host) mentions(path, text string, want bool) condition {
	return func() error {
		body, err := h.get(path)
		if err != nil {
			return err
		}
		return expect(strings.Contains(body, text) == want, "%s at %s: want %q to be there: %v\n%s", path, h.label, text, want, body)
	}
}

func TestShutdown_WithdrawsUntilTheBoot(t *testing.T) {
	type role struct{ servers, clients, goes int }
	simulateEach(t, map[string]role{
		"the only server": {1, 1, 0}, "one of three servers": {3, 1, 0}, "a client that does not leave": {1, 2, 1},
	}, func(c *cluster, r role) {
		c.prepare(r.servers, r.clients)
		each(c.hosts(), func(h *host) { h.set(settings{"leave_on_terminate": false}); h.start() })
		c.within(usual, c.whole)
		goes, stays := c.hosts()[r.goes], c.clients[r.clients-1]
		if r.servers > 1 {
			goes = c.leader()
		}
		p := c.deployPair(goes, stays)

		var stops []func()
		goes.shutDown(func() {
			for _, holds := range []condition{
				p.dbIsAt(stays), stays.resolves("both.service", stays.ip, externalIP), stays.resolves("only.service"),
			} {
				stops = append(stops, c.always(holds))
			}
			c.now(c.allVote, stays.writes())
		})
		c.within(usual, stays.sees(goes.name(), berth.MemberFailed)) // and not as left
		if r.servers+r.clients > 2 {
			c.within(usual, stays.mentions(problemsPath, "host-silent", true))
		}
		for _, stop := range stops {
			stop()
		}

		goes.start()
		p.awaitWhole()
		c.within(usual, c.whole, stays.mentions(problemsPath, `"host-`, false))
		c.now(stays.mentions("/v1/health/node/"+goes.name(), "_node_drain", false))
	})
}

func TestShutdown_ALeavingClientDrainsOnce(t *testing.T) {
	simulate(t, func(c *cluster) {
		p := c.startPair("client")
		stops := func(before func()) time.Duration {
			before()
			began := time.Now()
			p.primary.stop()
			took := time.Since(began)
			c.within(usual, p.standby.sees(p.primary.name(), berth.MemberLeft))
			p.primary.start()
			p.awaitWhole()
			return took
		}
		alone := stops(func() {})
		afterWithdrawal := stops(func() { p.primary.agent().BeforeShutdown(c.t.Context()) })
		testutil.NoError(c.t, expect(afterWithdrawal < alone-drainTime/2, "the stop took %v, and without a shutdown %v", afterWithdrawal, alone))
	})
}

func TestShutdown_AStopWithdrawsNothing(t *testing.T) {
	simulate(t, func(c *cluster) {
		p := c.startPair("server")
		c.always(p.standby.resolves("only.service", p.primary.ip))
		p.primary.restart()
		p.primary.stop()
		time.Sleep(drainTime)
	})
}
