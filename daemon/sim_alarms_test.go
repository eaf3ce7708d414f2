package daemon_test

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestAlarms_FlappingIsSentAndRedeploysAreNot(t *testing.T) {
	simulateEach(t, map[string]int{"redeploys": 0, "flapping": 1}, func(c *cluster, want int) {
		c.prepare(1, 1)
		h := c.clients[0]
		h.set(settings{"notify": settings{"command": []string{"true"}}})
		each(c.hosts(), (*host).start)
		c.within(usual, c.whole)
		for i := range 6 {
			if i == 0 || want == 0 {
				h.deploy("pay", `"Check":{"TTL":"1h"}`, fmt.Sprintf(`"Meta":{"release":"%d"}`, i))
			}
			h.mustPut("/v1/agent/check/fail/service:pay", "")
			time.Sleep(20 * time.Second)
			h.mustPut("/v1/agent/check/pass/service:pay", "")
			time.Sleep(10 * time.Second)
		}
		testutil.Equal(c.t, len(h.logged("notification sent", "problem=service-")), want)
		time.Sleep(6 * time.Minute)
		testutil.Equal(c.t, len(h.logged("notification sent", "problem=service-", "event=closed")), want)
	})
}

func TestAlarms_AReapedHostsServiceStaysDown(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(1, 2)
		s, reaped, removed := c.servers[0], c.clients[0], c.clients[1]
		each(c.hosts(), func(h *host) { h.set(settings{"reconnect_timeout": "1m"}); h.start() })
		c.within(usual, c.whole)
		down := func(want string) condition {
			return func() error {
				got := fmt.Sprint(s.agent().ServicesDown())
				return expect(got == want, "down: %s, want %s", got, want)
			}
		}
		reaped.deploy("pay")
		reaped.deploy("drained")
		reaped.mustPut("/v1/agent/service/maintenance/drained?enable=true", "")
		removed.deploy("retired")
		each(c.clients, (*host).powerOff)
		c.within(usual, down("[pay retired]"), s.sees("c2", berth.MemberFailed))
		s.mustPut("/v1/agent/force-leave/c2?prune", "")
		c.within(usual, s.mentions("/v1/catalog/services", "pay", false))
		c.now(down("[pay]"))
		s.restart()
		c.within(usual, down("[pay]"))
		s.deploy("pay")
		s.mustPut("/v1/agent/service/deregister/pay", "")
		c.within(usual, down("[]"))
	})
}

func TestAlarms_AReapedMembersProblemNamesItsServices(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.prepare(1, 1)
		c.certify()
		s, reaped := c.servers[0], c.clients[0]
		s.set(settings{"notify": settings{"command": []string{"true"}}})
		each(c.hosts(), func(h *host) { h.set(settings{"reconnect_timeout": "3m"}); h.start() })
		c.within(usual, c.whole)
		reaped.deploy("pay")
		s.deploy("shop", `"Check":{"AliasNode":"c1","AliasService":"pay"}`)
		reaped.powerOff()
		time.Sleep(15 * time.Minute)
		c.now(s.mentions("/v1/catalog/services", "pay", false), s.mentions(problemsPath, `"Down":["pay","shop"]`, true))
		testutil.Equal(c.t, s.agent().ServicesDown(), []string{"pay", "shop"})
		ofTheSimulation := len(s.logged("notification sent", "problem=data-in-memory"))
		testutil.Equal(c.t, len(s.logged("notification sent"))-ofTheSimulation, 1)
	})
}

func TestRemedy_AfterAllHostsHaveMovedIsAJoin(t *testing.T) {
	joinFirst := regexp.MustCompile("^[^`]*`berth join ADDRESS`")
	simulateEach(t, map[string]int{"one server": 1, "three servers": 3}, func(c *cluster, servers int) {
		c.start(servers, 1)
		each(c.hosts(), (*host).move)
		each(c.hosts(), (*host).start)
		time.Sleep(time.Minute)
		list, err := c.clients[0].get(problemsPath)
		testutil.NoError(c.t, err)
		for _, text := range []string{list, fmt.Sprint(c.clients[0].healthy())} {
			testutil.NoError(c.t, expect(joinFirst.MatchString(text), "the first command is no join: %s", text))
		}
		for _, h := range c.hosts()[1:] {
			h.mustPut("/v1/agent/join/"+c.servers[0].ip, "")
		}
		c.within(usual, c.clients[0].writes(), c.clients[0].healthy)
	})
}
