package daemon_test

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// Gossip needs minutes to fail the last of many hosts.
func TestProblems_EachVanishedHostIsOne(t *testing.T) {
	testutil.Long(t)
	simulate(t, func(c *cluster) {
		c.start(1, 24)
		leader, gone := c.servers[0], c.clients[1:]
		each(gone, func(h *host) { h.deploy("web") })
		time.Sleep(10 * time.Second)
		each(gone, (*host).powerOff)
		var list []problems.Problem
		seen := map[[2]string]problems.Kind{}
		for range 100 {
			time.Sleep(2 * time.Second)
			text, err := leader.get(problemsPath)
			testutil.NoError(c.t, err)
			open := len(list)
			list = nil
			testutil.NoError(c.t, json.Unmarshal([]byte(text), &list))
			if len(list) < open {
				c.t.Errorf("%d problems have closed", open-len(list))
			}
			for _, p := range list {
				seen[[2]string{p.ID, string(p.Kind)}] = p.Kind
			}
		}
		kinds := map[problems.Kind]int{}
		for kind := range maps.Values(seen) {
			kinds[kind]++
		}
		testutil.Equal(c.t, kinds, map[problems.Kind]int{problems.KindHostSilent: len(gone)})
		testutil.Equal(c.t, slices.Contains(list[0].Down, "web"), true)
	})
}
