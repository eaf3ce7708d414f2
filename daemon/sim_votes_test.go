package daemon_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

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

const wouldBreak = "that would break the quorum, with 1 of the 2 other voters responding: first start or remove "

// loseServer starts three servers, and switches one off that is not the picked one.
func (c *cluster) loseServer(pick func(*cluster) *host, own settings) (picked, stays, dead *host) {
	c.prepare(3, 0)
	each(c.servers, func(h *host) { h.set(own); h.start() })
	c.within(usual, c.whole)
	picked = pick(c)
	stays = c.next(picked)
	dead = c.next(stays)
	dead.powerOff()
	return picked, stays, dead
}

func TestVote_NoRouteCostsTheQuorum(t *testing.T) {
	simulateEach(t, eitherRole, func(c *cluster, pick func(*cluster) *host) {
		goes, stays, dead := c.loseServer(pick, nil)
		goes.deploy("pay")
		refuses := func(at *host, method, path string) {
			_, err := at.request(method, path, "")
			testutil.NoError(c.t, expect(strings.Contains(fmt.Sprint(err), wouldBreak+dead.name()), "%s: %v", path, err))
		}
		refuses(goes, "PUT", "/v1/agent/leave") // before gossip has noticed
		c.within(usual, stays.writes(), stays.sees(dead.name(), berth.MemberFailed))
		refuses(goes, "PUT", "/v1/agent/leave")
		refuses(stays, "DELETE", "/v1/operator/raft/peer?id="+goes.agent().ID())
		refuses(stays, "PUT", "/v1/operator/remove/"+goes.name())
		time.Sleep(time.Minute)
		c.now(stays.writes(), stays.resolves("pay.service", goes.ip))

		stays.mustPut("/v1/agent/force-leave/"+dead.name(), "")
		c.within(usual, goes.mentions(raftPath, dead.name(), false))
		goes.mustPut("/v1/agent/leave", "")
		c.within(usual, stays.writes(), stays.mentions(raftPath, goes.name(), false))
	})
}

func TestVote_OutlastsASignalIfTheQuorumNeedsIt(t *testing.T) {
	simulateEach(t, eitherRole, func(c *cluster, pick func(*cluster) *host) {
		goes, stays, _ := c.loseServer(pick, settings{"leave_on_terminate": true})
		c.within(usual, stays.writes())
		goes.stop()
		time.Sleep(time.Minute)
		goes.start()
		c.within(usual, stays.writes())
	})
}

func TestGiveWay_AWholeClusterLeaves(t *testing.T) {
	ways := map[string]func(*host) error{
		"by command": func(h *host) error { return errors.Join(h.put("/v1/agent/leave", ""), <-h.exit) },
		"by signal":  func(h *host) error { h.agent().Signals <- syscall.SIGTERM; return <-h.exit },
	}
	for name, apart := range map[string]time.Duration{"at once": 0, "overlapping": 2 * time.Second, "in turn": time.Minute} {
		t.Run(name, func(t *testing.T) {
			simulateEach(t, ways, func(c *cluster, leave func(*host) error) {
				c.prepare(3, 0)
				each(c.servers, func(h *host) { h.set(settings{"leave_on_terminate": true}); h.start() })
				c.within(usual, c.whole)
				var leaving errgroup.Group
				for _, h := range c.servers {
					leaving.Go(func() error { return leave(h) })
					time.Sleep(apart)
				}
				testutil.NoError(c.t, leaving.Wait())
				for _, h := range c.servers {
					testutil.Equal(c.t, h.logged("keeps its vote"), []string(nil))
				}
			})
		})
	}
}

// Without a roster nothing says that the former server will not return.
func TestVote_DoctorsCommandEndsOneWithoutAHost(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(3, 0)
		h := c.follower()
		id, s := h.agent().ID(), c.next(h)
		h.wipe()
		h.set(settings{"server": false, "bootstrap_expect": 0})
		h.start()
		c.servers = slices.DeleteFunc(c.servers, func(other *host) bool { return other == h })
		advised := s.mentions(problemsPath, "`berth operator raft remove-peer -id "+id+"`", true)
		c.within(usual, advised, s.resolves("consul.service", ips(c.servers...)...))
		each(c.servers, (*host).restart)
		time.Sleep(time.Minute)
		c.now(advised)
		_, err := s.request("DELETE", "/v1/operator/raft/peer?id="+id, "")
		testutil.NoError(c.t, err)
		c.within(usual, c.allVote, s.mentions(problemsPath, "two servers vote", true))
	})
}

// The recovered server still responds at its address, and still has its vote on the side that it has left.
func TestVote_AServerOfAnotherClusterDoesNotCount(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.start(3, 0)
		recovered, goes, stays := c.servers[0], c.servers[1], c.servers[2]
		recovered.kill()
		peers := fmt.Appendf(nil, `[{"id": %q, "address": %q}]`, recovered.agent().ID(), recovered.agent().Addr())
		testutil.NoError(c.t, os.WriteFile(filepath.Join(recovered.dir, "raft", "peers.json"), peers, 0o600))
		recovered.start()
		c.within(usual, stays.writes(), goes.unhealthy("conflict"))
		refusal := fmt.Sprint(goes.put("/v1/agent/leave", ""))
		testutil.NoError(c.t, expect(strings.Contains(refusal, wouldBreak+recovered.name()), "the leave: %s", refusal))
	})
}
