package store

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/gossip"
	"berth/store/internal/liveness"
	"berth/store/internal/membership"
	"berth/store/internal/peersync"
	"berth/store/member"
	"berth/store/replica"
	"berth/store/state"
)

// Live is what an agent knows beyond its replica: which hosts respond, and what they say while the catalog cannot be
// current. Its methods wait for no other host unless they take a context.
type Live struct {
	store    *Store
	hosts    *liveness.Monitor
	exchange *peersync.Exchange // nil without SpeakFor
	saved    liveFile

	contact atomic.Int32 // a peersync.Contact
	view    atomic.Pointer[View]
}

// LiveOf returns that of a store.
func LiveOf(s *Store) *Live { return s.live }

func newLive(s *Store) *Live {
	l := &Live{store: s}
	l.saved = l.load()
	l.hosts = gossip.NewMonitor(s.directory.LAN, liveness.Config{
		Leaderless: l.leaderless, Recorded: l.recordedHosts, Passing: l.isPassing,
		Rejoin: s.directory.MayRejoin(), Hearing: l.hearing, Leads: l.leads, AskLeader: l.askLeader,
	}, l.saved.Hosts...)
	s.OnChange(func(changes []berth.Change) {
		if slices.ContainsFunc(changes, func(c berth.Change) bool { return c.All }) {
			l.hosts.RecordsChanged()
		} else if slices.ContainsFunc(changes, func(c berth.Change) bool { return c.Node != "" }) {
			l.hosts.LookAgain()
		}
	})
	return l
}

// SpeakFor names the agent whose instances this host tells its peers. Call it before the store runs.
// If the agent also has the method Rounds of agent.Agent, a busy host returns sooner after an outage.
func (l *Live) SpeakFor(agent peersync.Agent) {
	s := l.store
	l.exchange = peersync.New(peersync.Config{
		Logger: s.log, Self: s.self, Directory: s.directory, Announcer: s.announcer, Credentials: s.credentials,
		Agent: agent, Replica: replicaAdapter{s}, Detector: l.hosts, Former: l.formerReplica(),
	}, l.saved.Instances)
	s.OnChange(func(changes []berth.Change) {
		for _, change := range changes {
			if change.Node != "" {
				l.exchange.Saw(change.Node)
			}
		}
	})
}

func (l *Live) hearing(node string) (asked, heard bool) {
	if l.exchange == nil {
		return false, false
	}
	return l.exchange.Hearing(node)
}

func (l *Live) loops() (loops []func(context.Context) error) {
	if !l.store.directory.Isolated() && l.store.absence == "" {
		loops = append(loops, l.hosts.Run, l.actOnSilence, l.save)
	}
	if l.exchange != nil {
		loops = append(loops, l.exchange.Run)
	}
	return append(loops, l.followContact)
}

// Hosts returns the hosts that do not respond, and a channel that is closed when they change.
func (l *Live) Hosts() (*liveness.Verdicts, <-chan struct{}) { return l.hosts.Verdicts() }

func (l *Live) state() *state.Store {
	if l.exchange == nil {
		return l.store.state()
	}
	return l.exchange.State()
}

// View is Store.View with what the hosts have said themselves.
func (l *Live) View() *View { return l.store.viewOf(l.state(), &l.view) }

// Changed returns a channel that is closed when View changes for another reason than a commit.
func (l *Live) Changed() <-chan struct{} {
	if l.exchange == nil {
		return nil
	}
	return l.exchange.Changed()
}

// Exchanging reports whether View has changes that the leader cannot know, and that other hosts learn all the same.
func (l *Live) Exchanging() bool {
	return l.exchange != nil && l.exchange.Active() && l.exchange.Possible() && l.View().Synced()
}

// Serverless reports whether this is a client whose servers have all failed.
func (l *Live) Serverless() bool {
	if l.store.cfg.Server || !l.leaderless() {
		return false
	}
	down, _ := l.Hosts()
	recorded := l.View().Servers()
	return len(recorded) > 0 &&
		!slices.ContainsFunc(recorded, func(n *berth.Node) bool { return !slices.Contains(down.Failed, n.Name) }) &&
		!slices.ContainsFunc(l.store.directory.Indexed().Servers, func(s member.Server) bool {
			return s.Status == berth.MemberAlive && !slices.Contains(down.Failed, s.Name)
		})
}

// Unheard returns the other hosts that respond, but whose instances this agent has only from its replica.
func (l *Live) Unheard() (hosts []string) {
	down, _ := l.Hosts()
	for _, h := range l.recordedHosts() {
		silent := slices.Contains(down.Failed, h.Name) || slices.Contains(down.Suspect, h.Name)
		if _, heard := l.hearing(h.Name); h.Name != l.store.cfg.NodeName && !h.Failed && !silent && !heard {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts
}

// ServiceAt returns the instances of a service as another host's DNS has them. asked is false if this agent exchanges
// nothing with that host.
func (l *Live) ServiceAt(ctx context.Context, node, service string) (entries []*berth.HealthEntry, asked bool, err error) {
	if l.exchange == nil {
		return nil, false, nil
	}
	entries, err = l.exchange.ServiceAt(ctx, node, service)
	return entries, err != peersync.ErrNotFollowed, err
}

// Informed reports whether a starting agent has heard a leader, or else each host that can tell its instances, and has
// asked about the hosts that cannot.
func (l *Live) Informed() bool {
	if l.exchange == nil || l.store.absence != "" || !l.exchange.Possible() {
		return true
	}
	if inquired := l.exchange.Inquired(); !inquired || !l.leaderless() {
		return inquired
	}
	return !slices.ContainsFunc(l.Unheard(), func(name string) bool {
		m, met := l.store.directory.Indexed().ByName[strings.ToLower(name)]
		return !met || peersync.TakesPart(m)
	})
}

// recordedHosts returns the catalog's nodes that have an agent.
func (l *Live) recordedHosts() (hosts []liveness.Recorded) {
	catalog, port, inRoster := l.state().Read(), l.store.directory.RecordedPort(), map[string]string{}
	for _, h := range l.store.credentials.Roster().Expected(l.store.cfg.Datacenter) {
		inRoster[h.Node] = h.Gossip
	}
	_, nodes := catalog.Nodes(nil)
	for _, n := range nodes {
		if c := catalog.Check(n.Name, berth.NodeHealthCheckID); c != nil {
			h := liveness.Recorded{Name: n.Name, Addr: inRoster[n.Name], Failed: c.Status != berth.StatusPassing}
			if port != 0 {
				h.Addr = membership.JoinHostPort(n.Address, strconv.Itoa(port))
			}
			hosts = append(hosts, h)
		}
	}
	return hosts
}

func (l *Live) isPassing(node string) bool {
	c := l.state().Read().Check(node, berth.NodeHealthCheckID)
	return c != nil && c.Status == berth.StatusPassing
}

func (l *Live) leaderless() bool { return peersync.Contact(l.contact.Load()) != peersync.Current }

func (l *Live) watchContact() (peersync.Contact, <-chan struct{}) {
	changed := l.store.contactChanged.Wait()
	return peersync.Contact(l.contact.Load()), changed
}

// contactPoll is how soon an agent without a leader notices one that it knew all along.
const contactPoll = 100 * time.Millisecond

// followContact does not rely on Leader alone: a client that followed another server still names a dead leader.
func (l *Live) followContact(ctx context.Context) error {
	for s := l.store; ctx.Err() == nil; {
		leader, left := s.LeaderChanged(), replica.StaleAfter-s.lastContact()
		now, wait := peersync.Current, left
		if left <= 0 {
			now, wait = peersync.Stale, contactPoll
		} else if s.Leader() == "" {
			now = peersync.NoLeader
		}
		if l.contact.Swap(int32(now)) != int32(now) {
			l.store.contactChanged.Fire()
			l.hosts.LookAgain()
		}
		_ = backoff.SleepOr(ctx, wait, leader)
	}
	return nil
}

// isSilent is false while this agent reaches no host at all: its network may not be up yet.
func (l *Live) isSilent(node string) bool {
	down, _ := l.Hosts()
	for _, m := range l.store.directory.Indexed().ByName {
		if m.Name != l.store.cfg.NodeName && m.Status == berth.MemberAlive && !slices.Contains(down.Silent, m.Name) {
			return slices.Contains(down.Silent, node)
		}
	}
	return false
}

// actOnSilence has a leader mark the silent hosts that its gossip has never met, and spares a client the timeouts of
// trying one dead server after the other.
func (l *Live) actOnSilence(ctx context.Context) error {
	unmarked := func(node string) bool {
		_, met := l.store.directory.Indexed().ByName[strings.ToLower(node)]
		return !met && l.isPassing(node)
	}
	for {
		down, changed := l.Hosts()
		if slices.ContainsFunc(down.Silent, unmarked) {
			l.store.lookAgain()
		}
		for _, srv := range l.store.directory.Indexed().Servers {
			if slices.Contains(down.Silent, srv.Name) && l.leaderless() {
				l.store.serverGone(srv.Addr)
			}
		}
		if !signal.Await(ctx, changed) {
			return nil
		}
	}
}

// doubtServer has the host of a server port called.
func (l *Live) doubtServer(addr string) {
	for _, srv := range l.store.directory.Indexed().Servers {
		if srv.Addr == addr {
			l.hosts.Doubt(srv.Name)
		}
	}
}

// pathOverdue takes the names of the hosts that an agent misses, and returns those that the leader misses too.
const pathOverdue = "/internal/store/overdue"

func (l *Live) leads() bool { return l.store.cfg.Server && l.store.Leader() == l.store.self.Addr }

func (l *Live) askLeader(ctx context.Context, overdue []string) (agreed []string) {
	// Releases up to 0.5.0 lack the path. Without a response, gossip decides alone.
	_ = l.store.rpc.CallJSON(ctx, http.MethodPost, l.store.Leader(), pathOverdue, overdue, &agreed, time.Second)
	return agreed
}
