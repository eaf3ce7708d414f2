package missinghosts

import (
	"strings"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store/internal/featuretest"
)

type server struct{ leader, quorum bool }

func (s server) HasLeader() bool        { return s.leader }
func (s server) InQuorum() bool         { return s.quorum }
func (server) OtherCluster(string) bool { return false }

func track(t *testing.T, a *featuretest.Agent, s server) *Tracker {
	tracker := New(Config{Self: a.Self, Directory: a.Directory, Credentials: a.Credentials, Raft: s, Roster: s})
	testutil.Start(t, tracker.Run)
	return tracker
}

func TestTracker_GivesAStoppedHostMoreTimeThanAFailedOne(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 1, Clients: 3, Certified: true}, func(t *testing.T, agents []*featuretest.Agent) {
		tracker := track(t, agents[0], server{leader: true})
		missing := func() string {
			return strings.Join(plain.Each(tracker.Missing(), func(f problems.Finding) string { return f.Node }), " ")
		}
		agents[1].Announcer.AnnounceLeave() // for good
		for _, a := range agents[1:3] {
			testutil.NoError(t, a.Directory.Leave())
			a.PowerOff()
		}
		agents[3].PowerOff()
		time.Sleep(20 * time.Second)
		testutil.Equal(t, missing(), "")
		time.Sleep(time.Minute)
		testutil.Equal(t, missing(), "n3")
		time.Sleep(5 * time.Minute)
		testutil.Equal(t, missing(), "n2 n3")
	})
}

func TestSilence_CountsOnlyWithALeaderAndAnotherLivingHost(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 1, Clients: 2}, func(t *testing.T, agents []*featuretest.Agent) {
		led, leaderless := track(t, agents[0], server{leader: true}), track(t, agents[0], server{})
		agents[1].PowerOff()
		time.Sleep(time.Minute)
		agents[2].PowerOff()
		time.Sleep(2 * time.Minute)
		testutil.Equal(t, led.Silence("N1").Round(time.Minute), time.Minute)
		testutil.Equal(t, leaderless.Silence("n1"), time.Duration(0))
	})
}
