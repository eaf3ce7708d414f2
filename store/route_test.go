package store_test

import (
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
)

// Until the election, followers send a client to the lost leader. Each response changes the client's idea of the leader,
// which wakes all of its waiting requests.
func TestLostLeader_ClientPausesBetweenAttempts(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(c *testcluster.Cluster, lead int){
		"killed": (*testcluster.Cluster).Kill,
		"cut off from the servers": func(c *testcluster.Cluster, lead int) {
			c.Partition(lead, (lead+1)%3)
			c.Partition(lead, (lead+2)%3)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulate(t, func(t *testing.T) {
				c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1})
				c.WaitVoters(3, 30*time.Second)
				lose(c, c.WaitLeader(30*time.Second))
				var requests sync.WaitGroup
				for range 10 {
					requests.Go(func() {
						began := time.Now()
						attempts, err := c.Nodes[3].CountAttempts(t.Context())
						took := time.Since(began)
						if limit := 10 + int(took/(15*time.Millisecond)); err != nil || attempts > limit {
							t.Errorf("%d attempts in %v, error %v; want success within %d", attempts, took, err, limit)
						}
					})
					time.Sleep(200 * time.Millisecond) // spreads the requests over the outage
				}
				requests.Wait()
				c.Heal()
			})
		})
	}
}
