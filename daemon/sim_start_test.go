package daemon_test

import (
	"strings"
	"testing"
	"time"

	"berth/internal/problems"
)

// An agent that has only just started has no leader yet, which is no outage.
func TestStart_ListsNoMissingLeader(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(3, 1)
		for _, h := range []*host{c.clients[0], c.follower()} {
			h.restart()
			c.now(func() error {
				list, err := h.get("/v1/health/problems")
				return expect(err == nil && !strings.Contains(list, "no-leader"), "%s lists %s (%v)", h.name(), list, err)
			})
		}
	})
}

// A client warns once if it gets no changes for long, and not for a restart of its server.
func TestClient_WarnsOnceWithoutServers(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(1, 1)
		server, h := c.servers[0], c.clients[0]
		warnings := func(want int) condition {
			return func() error {
				got := h.logged("level=WARN", "no server sends")
				return expect(len(got) == want, "got %q, want %d warnings", got, want)
			}
		}
		server.restart()
		time.Sleep(time.Minute)
		c.now(warnings(0))
		server.powerOff()
		time.Sleep(5 * time.Minute)
		c.now(warnings(1))
	})
}

// `berth init` returns when the server votes, and autopilot's own state follows that later.
func TestThirdServer_IsNotAskedForOnceItHasJoined(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(3, 0)
		each(c.servers, func(h *host) { h.set(settings{"bootstrap_expect": 0}) })
		first := c.servers[0]
		c.startAlone(first)
		c.servers[1].start()
		c.within(time.Minute, first.lists(problems.KindNoFailureTolerance, true))
		c.servers[2].start()
		c.within(time.Minute, c.allVote)
		c.now(first.lists(problems.KindNoFailureTolerance, false))
	})
}
