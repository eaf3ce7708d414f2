package store_test

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

func TestAutopilot_IdleServersStayHealthyWithAnyMultiplier(t *testing.T) {
	for _, multiplier := range []int{1, 2, 5} {
		t.Run(fmt.Sprint(multiplier), func(t *testing.T) {
			testcluster.Simulate(t, func(t *testing.T) {
				c := testcluster.New(t, testcluster.Options{Servers: 3, Configure: func(_ int, c *store.Config) {
					c.Raft.Multiplier = multiplier
				}})
				c.WaitVoters(3, time.Minute)
				time.Sleep(30 * time.Second) // until the joins' writes have ended
				leader := c.Nodes[c.WaitLeader(time.Minute)]
				for range 60 {
					health, err := leader.AutopilotHealth()
					testutil.NoError(t, err)
					testutil.Equal(t, health.FailureTolerance, 1)
					time.Sleep(time.Second)
				}
			})
		})
	}
}

// Reads with max_stale, and clients that choose a server, go by the last contact too.
func TestLag_OfAnIdleFollowerStaysLowWithRareHeartbeats(t *testing.T) {
	testcluster.Simulate(t, func(t *testing.T) {
		lenient := berth.DefaultAutopilot()
		lenient.LastContactThreshold = berth.Duration(5 * time.Second)
		c := testcluster.New(t, testcluster.Options{Servers: 3, Configure: func(_ int, c *store.Config) {
			c.Raft.Multiplier, c.Autopilot = 10, &lenient
		}})
		c.WaitVoters(3, 2*time.Minute)
		time.Sleep(30 * time.Second) // until the joins' writes have ended
		follower := c.Nodes[(c.WaitLeader(time.Minute)+1)%3]
		for range 300 {
			if lag := follower.View().Lag(); lag > 500*time.Millisecond {
				t.Fatalf("the follower counts itself %v behind", lag)
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}

// A follower's last contact is the newer of a heartbeat and an empty append, so a strict threshold needs both.
func TestAutopilot_EmptyAppendsFollowTheContactThreshold(t *testing.T) {
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3})
		c.WaitVoters(3, time.Minute)
		lead := c.WaitLeader(time.Minute)
		leader, follower := c.Nodes[lead], c.Nodes[(lead+1)%3]
		const looks = 3000
		silentFor100ms := func(threshold time.Duration) (count int) {
			config := berth.DefaultAutopilot()
			config.LastContactThreshold = berth.Duration(threshold)
			_, err := leader.SetAutopilotConfig(t.Context(), config, false)
			testutil.NoError(t, err)
			time.Sleep(30 * time.Second) // until the writes have ended
			for range looks {
				time.Sleep(37 * time.Millisecond)
				silence, err := time.ParseDuration(follower.Stats()["raft"]["last_contact"])
				testutil.NoError(t, err)
				if silence > 100*time.Millisecond {
					count++
				}
			}
			return count
		}
		// By raft's intervals, the shares are 3.6 % with the appends and 11 % without.
		const between = looks * 7 / 100
		strict, usual := silentFor100ms(100*time.Millisecond), silentFor100ms(200*time.Millisecond)
		if strict > between || usual < between {
			t.Errorf("silent in %d of %d looks with a strict threshold, and in %d with the default", strict, looks, usual)
		}
	})
}

// falseAlarms watches three idle servers and a client on lossy links. It returns how often the leader lost its term, and the share
// of the time in which the others took themselves for a second or more behind.
func falseAlarms(t *testing.T, loss float64, length time.Duration) (elections int, behind float64) {
	c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1})
	c.WaitVoters(3, time.Minute)
	time.Sleep(10 * time.Second)
	for _, from := range c.Nodes {
		for _, to := range c.Nodes {
			c.Impair(from, to, memnet.Link{Loss: loss})
		}
	}
	term, looks := raftStat(t, c.Nodes[0], "term"), 0
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, n := range c.Nodes[:3] {
			if looks++; n.View().Lag() >= time.Second {
				behind++
			}
		}
	}
	c.Heal()
	return raftStat(t, c.Nodes[c.WaitLeader(time.Minute)], "term") - term, behind / float64(looks)
}

// TestFigures_FalseAlarms prints figures of test/bench/DESIGN.md.
func TestFigures_FalseAlarms(t *testing.T) {
	if os.Getenv("BERTH_FIGURES") == "" {
		t.Skip("set BERTH_FIGURES=1")
	}
	for _, percent := range []float64{5, 10, 20} {
		t.Run(fmt.Sprint(percent), func(t *testing.T) {
			testcluster.SimulateUpTo(t, 3*time.Hour, func(t *testing.T) {
				elections, behind := falseAlarms(t, percent/100, 2*time.Hour)
				t.Logf("%v %% loss: %d elections in two hours, behind for %.3f %% of the time", percent, elections, 100*behind)
			})
		})
	}
}

// TestFigures_StaleServers prints how soon a follower knows that it is a second behind, and how soon its client is current again.
func TestFigures_StaleServers(t *testing.T) {
	if os.Getenv("BERTH_FIGURES") == "" {
		t.Skip("set BERTH_FIGURES=1")
	}
	for _, fault := range []string{"cut off", "stuck"} {
		var knows, current []time.Duration
		for range 200 {
			testcluster.Simulate(t, func(t *testing.T) {
				k, c := becomesStale(t, fault == "stuck")
				knows, current = append(knows, k), append(current, c)
			})
		}
		slices.Sort(knows)
		slices.Sort(current)
		t.Logf("%s: the server knows after %v (worst %v), the client is current after %v (worst %v)",
			fault, knows[len(knows)/2], slices.Max(knows), current[len(current)/2], slices.Max(current))
	}
}

// becomesStale cuts a follower off from the other servers, or stops its state machine, while a client follows it.
func becomesStale(t *testing.T, stuck bool) (knows, current time.Duration) {
	gates := map[*testcluster.Node]*signal.Mutex{}
	c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1, Handler: func(n *testcluster.Node) http.Handler {
		gate := new(signal.Mutex)
		gates[n] = gate
		n.OnChange(func([]berth.Change) {
			gate.Lock()
			defer gate.Unlock()
		})
		return nil
	}})
	c.WaitVoters(3, time.Minute)
	lead := c.WaitLeader(time.Minute)
	stale, other, client := (lead+1)%3, (lead+2)%3, c.Nodes[3]
	c.Partition(3, lead)
	c.Partition(3, other)
	time.Sleep(20 * time.Second)
	c.Heal()
	time.Sleep(20*time.Second + time.Duration(time.Now().UnixNano()%1e6)*1000)

	if stuck {
		gates[c.Nodes[stale]].Lock()
		defer gates[c.Nodes[stale]].Unlock()
	} else {
		c.Partition(stale, lead)
		c.Partition(stale, other)
	}
	began := time.Now()
	testutil.NoError(t, c.Nodes[lead].RegisterOwn("first"))
	time.Sleep(20 * time.Millisecond) // the batch in which a server gets stuck is still published
	testutil.NoError(t, c.Nodes[lead].RegisterOwn("second"))
	await := func(what string, happened func() bool) time.Duration {
		testutil.Eventually(t, time.Minute, 10*time.Millisecond, func() error {
			if !happened() {
				return fmt.Errorf("%s has not noticed", what)
			}
			return nil
		})
		return time.Since(began).Round(10 * time.Millisecond)
	}
	knows = await("the server", func() bool { return c.Nodes[stale].View().Lag() >= time.Second })
	return knows, await("the client", func() bool { return len(client.View().Service("second")) > 0 })
}
