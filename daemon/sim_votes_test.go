package daemon_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
	"berth/store"
)

const raftPath = "/v1/operator/raft/configuration"

var withAndWithoutRoster = map[string]bool{"with a roster": true, "without a roster": false}

// reapServer starts three servers and a client, and leaves the last server off until gossip has reaped it.
func (c *cluster) reapServer(certified bool) (reaped *host, id string) {
	c.prepare(3, 1)
	if certified {
		c.certify()
	}
	each(c.hosts(), func(h *host) { h.set(settings{"reconnect_timeout": "20s"}); h.start() })
	c.within(usual, c.whole)
	reaped, id = c.servers[2], c.servers[2].agent().Store.ID()
	reaped.deploy("pay")
	reaped.powerOff()
	for _, h := range []*host{c.servers[0], c.servers[1], c.clients[0]} {
		c.within(time.Minute, h.sees(reaped.name(), berth.MemberNone), h.mentions("/v1/catalog/services", "pay", false))
	}
	return reaped, id
}

func TestReap_AVoterOutlastsRestartsAndElects(t *testing.T) {
	simulateEach(t, withAndWithoutRoster, func(c *cluster, certified bool) {
		reaped, id := c.reapServer(certified)
		s := c.servers[0]
		each(c.servers[:2], (*host).restart)
		time.Sleep(90 * time.Second) // the new leader has compared all members
		c.now(s.mentions(raftPath, id, true), s.mentions(problemsPath, `"Node":"s3"`, true),
			s.mentions(problemsPath, `"Down":["pay"]`, true))
		c.now(s.mentions(raftPath, `"Node":"s3"`, true))
		c.now(s.mentions(problemsPath, "no failure tolerance is left", true), s.mentions(problemsPath, "migrate", false))
		c.servers[1].powerOff()
		c.within(usual, s.lists(problems.KindNoLeader, true), s.mentions(problemsPath, "migrate", false))
		reaped.start()
		c.within(usual, s.writes(), c.clients[0].resolves("pay.service", reaped.ip))
	})
}

func TestReap_AVoterCanStillBeRemoved(t *testing.T) {
	for name, remove := range map[string]func(*cluster){
		"force-leave": func(c *cluster) { c.servers[0].mustPut("/v1/agent/force-leave/s3", "") },
		"pattern":     func(c *cluster) { c.servers[0].mustPut("/v1/agent/force-leave/s*", "") },
		"prune": func(c *cluster) {
			refusal := fmt.Sprint(c.clients[0].put("/v1/agent/force-leave/s3?prune", ""))
			testutil.NoError(c.t, expect(strings.Contains(refusal, "is no server"), "at a client: %s", refusal))
			c.servers[1].mustPut("/v1/agent/force-leave/s3?prune", "")
		},
		"remove": func(c *cluster) {
			_, err := store.NewRemover(c.servers[0].agent().Store).Remove(c.t.Context(), "", "s3")
			testutil.NoError(c.t, err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulateEach(t, withAndWithoutRoster, func(c *cluster, certified bool) {
				_, id := c.reapServer(certified)
				s := c.servers[0]
				c.now(s.mentions(raftPath, id, true))
				remove(c)
				c.within(usual, s.mentions(raftPath, id, false), s.mentions("/v1/catalog/nodes", id, false))
			})
		})
	}
}

func TestReap_APatternMatchesAVoterAndFailedMembers(t *testing.T) {
	simulateEach(t, map[string]bool{"at a server": true, "at a client": false}, func(c *cluster, atServer bool) {
		_, id := c.reapServer(false)
		s, at, failed := c.servers[0], c.clients[0], c.newHost("c2", "dc1")
		if atServer {
			at = s
		}
		failed.set(settings{"retry_join": ips(s)})
		failed.start()
		c.within(usual, at.sees("c2", berth.MemberAlive))
		failed.powerOff()
		c.within(usual, at.sees("c2", berth.MemberFailed))
		for _, unmatched := range []string{"x*", "s[3]", "s[*", "s3?wan"} {
			refusal := at.put("/v1/agent/force-leave/"+unmatched, "")
			testutil.NoError(c.t, expect(refusal != nil, "%s has matched", unmatched))
		}
		at.mustPut("/v1/agent/force-leave/*", "")
		c.within(usual, at.sees("c2", berth.MemberLeft), s.mentions(raftPath, id, !atServer))
		c.now(s.mentions(raftPath, `"Node":"s1"`, true), s.mentions(raftPath, `"Node":"s2"`, true))
	})
}

func TestReap_AVoterIsOneProblemWithItsFollowers(t *testing.T) {
	simulateEach(t, withAndWithoutRoster, func(c *cluster, certified bool) {
		c.reapServer(certified)
		s := c.servers[0]
		s.deploy("shop", `"Check":{"AliasNode":"s3","AliasService":"pay"}`)
		c.within(10*time.Second, s.mentions(problemsPath, `"Down":["pay","shop"]`, true))
		c.now(s.lists(problems.KindHostSilent, true), s.lists(problems.KindServiceDown, false))
	})
}

// The other tests start and remove the voter, which are the other two remedies.
func TestReap_AVotersRemedyBringsItBackFromANewAddress(t *testing.T) {
	simulateEach(t, withAndWithoutRoster, func(c *cluster, certified bool) {
		reaped, _ := c.reapServer(certified)
		s := c.servers[0]
		c.within(usual, s.mentions(problemsPath, "not in gossip. It is a server", true))
		c.now(s.mentions(problemsPath, "`berth join ADDRESS`", true), s.mentions(problemsPath, "`berth remove s3`", true),
			s.mentions(problemsPath, "restore", false), s.mentions(problemsPath, "migrate", false))
		reaped.set(settings{"retry_join": []string{}})
		reaped.move()
		reaped.start()
		reaped.mustPut("/v1/agent/join/"+s.ip, "")
		c.within(usual, c.whole, s.lists(problems.KindHostSilent, false))
	})
}

func TestReap_AVoterCanStillBeReplaced(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		_, id := c.reapServer(false)
		s, next := c.servers[0], c.newHost("s4", "dc1")
		c.now(s.mentions(raftPath, id, true))
		next.set(settings{"server": true, "retry_join": ips(s)})
		next.start()
		c.within(2*time.Minute, s.mentions(raftPath, id, false), s.mentions("/v1/catalog/nodes", id, false))
	})
}

// The returning server's own log still says that it votes.
func TestVote_EveryHostNamesAServerThatLacksIt(t *testing.T) {
	simulateEach(t, withAndWithoutRoster, func(c *cluster, certified bool) {
		reaped, id := c.reapServer(certified)
		s := c.servers[0]
		_ = s.put("/v1/agent/force-leave/s3", "") // the next line checks its effect
		c.within(usual, s.mentions(raftPath, id, false))
		c.servers[1].powerOff()
		reaped.start()
		for _, h := range []*host{s, reaped, c.clients[0]} {
			c.within(usual, h.mentions(problemsPath, "no vote: s3", true))
			c.now(h.mentions(problemsPath, "ports.server", false))
		}
		c.servers[1].start()
		c.within(time.Minute, c.whole)
	})
}

func TestVote_TheLeaderNamesAServerThatLacksIt(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		reaped, _ := c.reapServer(false)
		s := c.servers[0]
		_ = s.put("/v1/agent/force-leave/s3", "") // the problem shows its effect
		c.cut(reaped, c.leader())
		reaped.start()
		c.within(time.Minute, s.mentions(problemsPath, "no vote: s3", true))
		c.heal()
		c.within(time.Minute, c.whole)
	})
}
