package peersync

import (
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store/internal/featuretest"
	"berth/store/internal/ports"
	"berth/store/member"
)

// host is an agent with one instance, and its replica.
type host struct {
	*featuretest.Store
	service   string
	contact   Contact
	leader    string
	unwritten atomic.Bool
	suspected atomic.Value
}

func (h *host) Services() []*berth.ServiceInstance {
	return []*berth.ServiceInstance{container(h.service)}
}
func (h *host) Checks() []*berth.Check              { return nil }
func (h *host) Refusal(string) string               { return "" }
func (h *host) Awaits(string) bool                  { return false }
func (h *host) Written() bool                       { return !h.unwritten.Load() }
func (h *host) Waiting() time.Duration              { return 0 }
func (h *host) WatchEntries() <-chan struct{}       { return nil }
func (h *host) Lag() time.Duration                  { return 0 }
func (h *host) Leader() string                      { return h.leader }
func (h *host) Contact() (Contact, <-chan struct{}) { return h.contact, nil }
func (h *host) Doubt(node string)                   { h.suspected.Store(node) }

func exchangeOf(a *featuretest.Agent, h *host) *Exchange {
	h.Store = a.Store
	return New(Config{
		Logger: a.Logger, Self: a.Self, Directory: a.Directory, Announcer: a.Announcer, Credentials: a.Credentials,
		Agent: h, Replica: h, Detector: h,
	}, nil)
}

func webIDs(x *Exchange) []string {
	return plain.Each(x.State().View().Service("web"), func(e *berth.HealthEntry) string { return e.Service.ID })
}

func TestExchange_OnlyHostsWithCertificatesTellTheirInstances(t *testing.T) {
	for certified, want := range map[bool][]string{true: {"own", "other"}, false: {"own"}} {
		featuretest.Run(t, featuretest.Options{Clients: 2, Certified: certified}, func(t *testing.T, agents []*featuretest.Agent) {
			own := &host{service: "own", contact: Stale}
			x := exchangeOf(agents[0], own)
			testutil.Start(t, x.Run)
			testutil.Start(t, exchangeOf(agents[1], &host{service: "other", contact: Stale}).Run)
			time.Sleep(2 * time.Second)
			testutil.Equal(t, webIDs(x), want)

			agents[1].PowerOff()
			time.Sleep(10 * time.Second)
			testutil.Equal(t, webIDs(x), want) // the last report stays
			testutil.Equal(t, own.suspected.Load() == "n1", certified)
		})
	}
}

// Run is not started, as if it had no turn between the host's change and its commit.
func TestState_AnOlderReportOfThisHostHidesNoCommit(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Clients: 1}, func(t *testing.T, agents []*featuretest.Agent) {
		h := &host{service: "old", contact: Current}
		x := exchangeOf(agents[0], h)
		x.followSelf(NoLeader)
		testutil.Equal(t, webIDs(x), []string{"old"})

		changed := x.Changed()
		h.service = "web"
		h.Register(t, agents[0], berth.StatusPassing, "web")
		testutil.Equal(t, webIDs(x), []string{"web"})
		testutil.Equal(t, signal.Closed(changed), true) // Run will find nothing new to announce

		changed = x.Changed()
		h.Register(t, agents[0], berth.StatusPassing, "old") // a write from before the change
		testutil.Equal(t, webIDs(x), []string{"web"})
		testutil.Equal(t, signal.Closed(changed), false)
	})
}

// Until Run starts, the agent may not have loaded its definitions.
func TestState_KeepsThisHostsFormerRowsUntilRunStarts(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Clients: 1}, func(t *testing.T, agents []*featuretest.Agent) {
		x := exchangeOf(agents[0], &host{service: "loading"})
		x.source(x.self).content = &content{Services: []*berth.ServiceInstance{container("former")}}
		x.publish()
		testutil.Equal(t, webIDs(x), []string{"former"})
	})
}

// Gossip sends no datagrams here, as in a network that blocks UDP.
// countingHost has the optional method of an Agent.
type countingHost struct {
	*host
	rounds uint64
}

func (h *countingHost) Rounds() uint64 { return h.rounds }

func TestBehindTag_OnlyAnAgentThatCountsReturnsWithUnwrittenChanges(t *testing.T) {
	h := &countingHost{host: &host{}}
	for agent, want := range map[Agent][]bool{h: {true, true, false, false}, h.host: {true, true, true, false}} {
		tag := behindTag{cfg: &Config{Agent: agent}}
		tag.wanted.Store(true)
		var behind []bool
		for h.rounds = 0; h.rounds < 4; h.rounds++ {
			h.unwritten.Store(h.rounds < 3)
			behind = append(behind, tag.update())
		}
		testutil.Equal(t, behind, want)
	}
}

func TestBehindTag_EndsWithTheLastWriteAndRemindsTheLeader(t *testing.T) {
	slow := func(_ int, cfg *ports.Config) {
		cfg.LAN.Timing.GossipInterval, cfg.LAN.Timing.ProbeInterval = time.Hour, time.Hour
	}
	featuretest.Run(t, featuretest.Options{Servers: 1, Clients: 1, Configure: slow}, func(t *testing.T, agents []*featuretest.Agent) {
		leader, client := agents[0], agents[1]
		vouches := func() bool { return member.Vouches(leader.Directory.Indexed().ByName["n1"]) }
		h := &host{service: "own", contact: Current, leader: leader.Self.Addr}
		h.unwritten.Store(true)
		client.Store.Register(t, client, berth.StatusCritical, "")
		testutil.Start(t, exchangeOf(client, h).Run)
		_, err := client.Directory.LAN.Join(t.Context(), []string{leader.GossipAddr()})
		testutil.NoError(t, err)
		time.Sleep(time.Second)
		testutil.Equal(t, vouches(), false)

		h.unwritten.Store(false)
		time.Sleep(7 * time.Second) // serf waits 5 s for the broadcast
		testutil.Equal(t, vouches(), true)
	})
}

func TestBelieve_TakesOnlyTheNamedRowOfAHostThatDoesNotVouch(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Clients: 3}, func(t *testing.T, agents []*featuretest.Agent) {
		for _, other := range agents[1:] { // at the indexes 1 and 2
			agents[0].Store.Register(t, other, berth.StatusPassing, "web")
		}
		testutil.NoError(t, agents[1].Directory.Leave())
		x := exchangeOf(agents[0], new(host))
		x.believe(map[withdrawal]bool{{"n1", "web", 7}: true, {"n2", "web", 2}: true})
		testutil.Equal(t, len(webIDs(x)), 2)
		x.believe(map[withdrawal]bool{{"n1", "web", 1}: true})
		testutil.Equal(t, len(webIDs(x)), 1)
		testutil.Equal(t, x.withdrawals(), []withdrawal{{"n1", "web", 1}})
	})
}

// replacing is a host whose instance is replaced just before its checks are read.
type replacing struct{ host }

func (h *replacing) Checks() []*berth.Check {
	h.service = "next"
	return nil
}

func TestOwnSource_ReportsNoInstanceWithoutItsChecks(t *testing.T) {
	own := ownSource{agent: &replacing{host{service: "drained"}}}
	own.read(NoLeader)
	testutil.Equal(t, len(own.last.Services), 0)
	own.read(NoLeader)
	testutil.Equal(t, own.last.Services[0].ID, "next")
}
