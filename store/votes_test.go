package store_test

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/command"
)

func TestGiveWay_AVoteOutlastsALeaveUntilItCanBeSpared(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		pilot := berth.DefaultAutopilot()
		pilot.CleanupDeadServers = false // else it may remove the dead server, after which the vote can be spared
		configure := func(_ int, c *store.Config) { c.Autopilot = &pilot }
		c := testcluster.New(t, testcluster.Options{Servers: 3, Disk: true, Configure: configure})
		c.WaitVoters(3, time.Minute)
		i := c.WaitLeader(time.Minute)
		leader, goes, dead := c.Nodes[i], c.Nodes[(i+1)%3], (i+2)%3
		c.Kill(dead)
		testutil.NoError(t, goes.LeaveGossip())
		time.Sleep(3 * time.Minute)
		testutil.NoError(t, put(leader, "k"))
		_, named := leader.View().Node(goes.Name)
		testutil.Equal(t, named, true)

		c.Start(dead)
		spreads(t, func() error {
			_, named := leader.View().Node(goes.Name)
			return holds(len(leader.Peers()) == 2 && !named, "the end of the vote")
		})
		c.Stop((i + 1) % 3)
		testutil.NoError(t, put(leader, "k"))
	})
}

// Each of the three removals alone would leave a quorum.
func TestRemovePeer_RemovalsDoNotCountOnEachOther(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 5})
		c.WaitVoters(5, time.Minute)
		i := c.WaitLeader(time.Minute)
		leader := c.Nodes[i]
		c.Kill((i + 4) % 5)
		var removals sync.WaitGroup
		for n := range 3 {
			removals.Go(func() { _ = leader.RaftRemovePeer(t.Context(), c.Nodes[(i+1+n)%5].ID(), "") }) // one must fail
		}
		removals.Wait()
		testutil.NoError(t, put(leader, "k"))
		c.WaitVoters(5, 2*time.Minute) // they run, so they are added again
	})
}

// The request's headers arrive before the removal, and its body afterwards.
func TestRemoval_ALateWriteBringsNoNodeBack(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := certified(t, testcluster.Options{Servers: 1, Clients: 1})[0]
		server, client := c.Nodes[0], c.Nodes[1]
		body, rest := io.Pipe()
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+server.Addr()+"/internal/store/propose", body)
		testutil.NoError(t, err)
		status := make(chan string, 1)
		go func() {
			resp, err := client.PortRoundTrip(req)
			if err != nil {
				status <- err.Error()
				return
			}
			status <- fmt.Sprint(resp.StatusCode, resp.Body.Close())
		}()
		time.Sleep(time.Second)
		testutil.NoError(t, server.RevokeHost(t.Context(), client.Name))

		late := &berth.Registration{Node: client.Name, Address: client.IP, Service: &berth.ServiceInstance{Name: "late"}}
		data, err := command.Encode(&command.Catalog{Ops: []berth.CatalogOp{{Register: late}}})
		testutil.NoError(t, err)
		_, err = rest.Write(data)
		testutil.NoError(t, err)
		testutil.NoError(t, rest.Close())
		testutil.Equal(t, <-status, "409 <nil>")
		testutil.Equal(t, len(server.View().Service("late")), 0)
		c.Stop(1)
	})
}

// While the leader that hands over saves the new term, it reports no contact with any leader, as a failing disk does.
func TestGiveWay_ALeaveCountsTheLeaderThatHandsOver(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Disk: true})
		c.WaitVoters(3, time.Minute)
		i := c.WaitLeader(time.Minute)
		leader, successor, asks := c.Nodes[i], c.Nodes[(i+1)%3], c.Nodes[(i+2)%3]
		defer c.SlowDisk(i)()
		var handing sync.WaitGroup
		defer handing.Wait()
		handing.Go(func() { _ = leader.TransferLeader(t.Context(), successor.ID()) }) // WaitLeader has the result
		for range 100 {
			testutil.NoError(t, store.CheckLeave(t.Context(), asks.Store))
			time.Sleep(20 * time.Millisecond)
		}
		testutil.Equal(t, c.WaitLeader(time.Minute) != i, true)
	})
}
