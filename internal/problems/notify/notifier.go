package notify

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/problems"
	"berth/internal/signal"
)

// Tag is the gossip tag of agents that have a receiver.
const Tag = "notify"

// Values of Tag, the better one first.
const (
	tagCurrent = "1"
	tagCutOff  = "2" // it reaches no leader, so it sends only if no other agent does either
)

const (
	pollInterval    = time.Second
	maxPollInterval = 5 * time.Second
	syncInterval    = time.Minute // for agents that have become candidates meanwhile
	peerTimeout     = 3 * time.Second
	ledgerCopies    = 5
	missesLogged    = 10 // more than a change of leader takes

	// cutOffAfter outlasts a start and an election.
	cutOffAfter = 3 * time.Second
	// takeOverTime lets gossip reach the previous sender, which would send the same events.
	takeOverTime = 3 * time.Second
	// stopGrace is how long a stop waits for the delivery under way, which would be repeated.
	stopGrace = 3 * time.Second
	// minNoLeaderDelay lets an agent that is merely cut off give way first, whatever notify.delay says.
	minNoLeaderDelay = 8 * time.Second
	// minNoVoteDelay lets the leader add a server that has just joined gossip.
	minNoVoteDelay = 30 * time.Second
	// rebootTime is how long the problems of a host that has left count as open. They leave the
	// list with it, and may come back with it, within returnTime.
	rebootTime = 15 * time.Minute
	returnTime = 10 * time.Second
	// relistTime is how long a restarted leader may take to list a host again that gossip has forgotten.
	relistTime = 45 * time.Second
	// followUpTime is how long the return of a service or host that was sent as gone is still news.
	followUpTime = time.Hour
	// giveUpAfter ends the retries for a problem that is over. An open one starts anew.
	giveUpAfter = 24 * time.Hour
)

// Cluster is what a Notifier needs of its datacenter.
type Cluster interface {
	Members() []berth.Member
	// InTouch reports whether this agent keeps up with a leader.
	InTouch() bool
	// Announce sets this agent's Tag; "" removes it.
	Announce(value string)
	Problems(context.Context) ([]problems.Problem, error)
	// Services returns nil with an error, and also if the leader's release does not tell.
	Services(context.Context) (problems.ServiceStates, error)
	// Digest returns that of another agent's ledger, or "" if its release has none.
	Digest(ctx context.Context, node string) (string, error)
	// Exchange calls Notifier.Merge on another agent, and returns its ledger.
	Exchange(ctx context.Context, node string, own Ledger) (Ledger, error)
	// Tell does the same without fetching the result.
	Tell(ctx context.Context, node string, news Ledger) error
}

// Notifier sends the notifications while its agent is the first candidate.
type Notifier struct {
	node    string
	cluster Cluster
	log     *slog.Logger
	ledger  *storedLedger
	config  atomic.Pointer[Config]
	failure atomic.Pointer[error]
	send    func(context.Context, *Config, *Event) error

	configured signal.Broadcast

	// Used by Run only.
	pending map[string]*change // by problem ID
	first   time.Time          // since when this agent is the first candidate
	flaps   flaps
	blind   time.Time // when this agent last did not watch the complete list
	synced  time.Time
	inTouch time.Time // when that was last so
	misses  int       // of the list, one after the other

	throttle throttle
}

// change is a difference between the list of problems and the ledger.
type change struct {
	Event
	began time.Time
	due   time.Time // when it has lasted for the delay; from then on it is sent even if it ends
	next  time.Time // of the next attempt
	retry backoff.Backoff
}

// isLike reports whether e continues the change, whose delay otherwise starts again.
func (c *change) isLike(e Event) bool {
	return e.Event == c.Event.Event && e.Flapping == c.Flapping && e.isGone() == c.isGone()
}

// New opens the ledger at path, which may be empty.
func New(node, path string, c Config, cluster Cluster, log *slog.Logger) (*Notifier, error) {
	ledger, err := openLedger(path, log)
	if err != nil {
		return nil, err
	}
	n := &Notifier{
		node: node, cluster: cluster, log: log, ledger: ledger, send: Send,
		pending: map[string]*change{}, flaps: flaps{}, inTouch: time.Now(), blind: time.Now(),
	}
	n.Configure(c)
	return n, nil
}

// Configure replaces the configuration.
func (n *Notifier) Configure(c Config) {
	if old := n.config.Swap(&c); old != nil && old.Enabled() && !c.Enabled() {
		n.cluster.Announce("") // the next step may be seconds away
	}
	n.configured.Fire()
}

// Merge adds another agent's ledger to this one's.
func (n *Notifier) Merge(other Ledger) { n.ledger.merge(other) }

// Ledger returns a copy of this agent's ledger.
func (n *Notifier) Ledger() Ledger { return n.ledger.all() }

// Failure says why a notification is waiting for another attempt, or why the next one will.
func (n *Notifier) Failure() error {
	if err := n.failure.Load(); err != nil {
		return *err
	}
	if argv := n.config.Load().Command; len(argv) > 0 {
		if _, err := exec.LookPath(argv[0]); err != nil {
			return fmt.Errorf("notify.command: %w", err)
		}
	}
	return nil
}

// Findings implements problems.Source.
func (n *Notifier) Findings() []problems.Finding {
	return problems.KindNotificationFailed.If(n.Failure())
}

// Run works until ctx ends.
func (n *Notifier) Run(ctx context.Context) error {
	for backoff.Sleep(ctx, stepInterval(n.config.Load().Delay)) == nil {
		configured := n.configured.Wait()
		idle := !n.config.Load().Enabled() // before the step, which then withdraws the tag
		n.step(ctx)
		if idle {
			signal.Await(ctx, configured)
			n.inTouch = time.Now()
			n.cluster.Announce(n.tag(n.config.Load())) // `berth status` may follow the reload at once
		}
	}
	n.ledger.dropJournal()
	return nil
}

// stepInterval grows with the delay, because each look makes the leader evaluate and send the whole list.
func stepInterval(delay time.Duration) time.Duration {
	return min(max(delay/6, pollInterval), maxPollInterval)
}

func (n *Notifier) step(ctx context.Context) {
	config := n.config.Load()
	n.cluster.Announce(n.tag(config))
	var all []string
	if config.Enabled() {
		all = candidates(n.cluster.Members())
	}
	if len(all) == 0 || all[0] != n.node {
		clear(n.pending)
		n.blind = time.Now() // The flaps are kept, since the usual sender may be the host that flaps.
		n.flaps.endUnseen(n.blind, config.Delay, func() (problems.ServiceStates, error) { return nil, nil })
		n.first, n.synced = time.Time{}, time.Time{}
		n.failure.Store(nil)
		return
	}
	if n.first.IsZero() {
		n.first = time.Now()
	}
	peers := all[1:min(len(all), ledgerCopies)]
	if time.Since(n.synced) > syncInterval {
		n.sync(ctx, peers)
	}
	list, err := n.cluster.Problems(ctx)
	if n.noteList(err); err == nil {
		n.compare(ctx, list, config.Delay)
	}
	if time.Since(n.first) >= takeOverTime {
		n.deliver(ctx, config, peers)
	}
}

// noteList logs that the list stays unavailable, as under a leader of 0.1.0.
func (n *Notifier) noteList(err error) {
	if err == nil {
		n.misses = 0
	} else if n.misses++; n.misses == missesLogged {
		n.log.Warn("no notifications are sent, since the leader gives no list of problems",
			"err", err, "remedy", "upgrade the servers if they are older than this agent")
	}
}

func (n *Notifier) tag(config *Config) string {
	if !config.Enabled() || n.cluster.InTouch() {
		n.inTouch = time.Now()
	}
	switch {
	case !config.Enabled():
		return ""
	case time.Since(n.inTouch) > cutOffAfter:
		return tagCutOff
	}
	return tagCurrent
}

// candidates are the living agents with a receiver, the best first. Gossip alone decides, so there
// is a sender also without a leader.
func candidates(members []berth.Member) (names []string) {
	members = slices.DeleteFunc(slices.Clone(members), func(m berth.Member) bool {
		return m.Status != berth.MemberAlive || m.Tags[Tag] == ""
	})
	slices.SortFunc(members, func(a, b berth.Member) int { // the role "consul" sorts before "node"
		return cmp.Or(
			strings.Compare(a.Tags[Tag], b.Tags[Tag]),
			strings.Compare(a.Tags["role"], b.Tags["role"]),
			strings.Compare(a.Name, b.Name))
	})
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}

// says reports whether e tells the receiver nothing beyond last.
func says(last, e Event) bool {
	if e.Event == Closed {
		returned := last.isGone() && !e.isGone()
		return last.Event != Opened && !returned
	}
	if last.Flapping && !e.Flapping { // the outage lasts
		return false
	}
	if last.Problem.Kind == problems.KindHostSilent && e.Problem.Kind == problems.KindHostMissing {
		return last.Event == Opened // gossip has only forgotten the dead host
	}
	return last.Event == Opened &&
		last.Problem.Kind == e.Problem.Kind && last.Problem.Severity == e.Problem.Severity
}

// differences are the events that would bring the receiver up to date.
func (n *Notifier) differences(ctx context.Context, list []problems.Problem, status hostStatus, delay time.Duration) map[string]Event {
	list, complete := problems.Alarms(list, n.node, n.cluster.InTouch())
	services := sync.OnceValues(func() (problems.ServiceStates, error) { return n.cluster.Services(ctx) })
	now, sent := time.Now(), n.Ledger()
	events, larger := map[string]Event{}, newMasks(list)
	for _, p := range list {
		if p.Kind != problems.KindNotificationFailed {
			events[p.ID] = Event{Event: Opened, Problem: p}
		}
		if p.IsOutage() {
			n.flaps.see(p, now, delay, services)
		}
	}
	if complete {
		n.flaps.endUnseen(now, delay, services)
	} else {
		n.blind = now
	}
	n.flaps.holdOpen(events, delay)
	for id, last := range sent {
		held, open := events[id]
		if held.Flapping && !last.Flapping && says(last, held) { // This is no news, but the end of the flapping will be.
			last.Flapping, last.Time = true, last.Time.Add(time.Millisecond)
			n.Merge(Ledger{id: last})
		}
		if open || !complete || !awaitsEnd(last) || larger.hide(last.Problem) {
			continue
		}
		if e, err := closing(last, status, services); err == nil {
			events[id] = e
		}
	}
	maps.DeleteFunc(events, func(id string, e Event) bool { return says(sent[id], e) })
	return events
}

// masks are the hosts that are out, and the services that a problem leaves down.
type masks struct{ hosts, services map[string]bool }

func newMasks(list []problems.Problem) masks {
	m := masks{map[string]bool{}, map[string]bool{}}
	for _, p := range list {
		if p.Kind == problems.KindHostSilent || p.Kind == problems.KindStaleReplica {
			m.hosts[p.Node] = true
		}
		for _, service := range p.Down {
			m.services[service] = true
		}
	}
	return m
}

// hide reports whether a problem may be missing from the list only because a larger one has
// taken its place. It is not resolved until that one is.
func (m masks) hide(p problems.Problem) bool {
	return m.hosts[p.Node] || slices.ContainsFunc(p.Nodes, func(node string) bool { return m.hosts[node] }) ||
		p.IsOutage() && p.Container == "" && m.services[p.Service]
}

// compare starts the delay of each new difference, and drops those that ended within theirs.
func (n *Notifier) compare(ctx context.Context, list []problems.Problem, delay time.Duration) {
	status := hostStatus{}
	for _, m := range n.cluster.Members() {
		status[m.Name] = m.Status
	}
	events, now := n.differences(ctx, list, status, delay), time.Now()
	maps.DeleteFunc(n.pending, func(id string, c *change) bool {
		return c.next.IsZero() && !c.isLike(events[id]) || now.Sub(c.due) > giveUpAfter
	})
	for id, e := range events {
		c := n.pending[id]
		if c == nil {
			c = &change{Event: e, began: now, due: now.Add(n.wait(e, status, delay))}
			c.retry = newRetry()
			n.pending[id] = c
		}
		if c.Event.Event == e.Event {
			c.Event = e
		}
		if c.next.IsZero() && e.Event == Closed && now.Sub(c.began) < rebootTime && leftWithHost(e, status) {
			c.due = now.Add(max(n.wait(e, status, delay), returnTime))
		}
		if c.next.IsZero() && !now.Before(c.due) {
			c.next = c.due
		}
	}
}

// wait returns how long a difference must last before it is sent.
func (n *Notifier) wait(e Event, status hostStatus, delay time.Duration) time.Duration {
	p := e.Problem
	switch {
	case p.Kind == problems.KindNoLeader:
		return max(delay, minNoLeaderDelay)
	case p.Kind == problems.KindNoVote && e.Event == Opened:
		return max(delay, minNoVoteDelay)
	case e.held: // Its outages have added up to the delay.
		return 0
	case e.Event == Opened:
		return delay
	case p.IsAbsence() && status[p.Node] == berth.MemberNone:
		return max(delay, relistTime)
	case p.IsAbsence() && status.hasLeft(p.Node):
		return delay
	case e.isGone(): // A boot or a redeploy may bring the service back.
		return max(delay, min(10*delay, rebootTime))
	case n.ledger.last(p.ID).Flapping: // A new sender has to see the calm itself.
		return max(delay, minCalm(delay)-time.Since(n.blind))
	}
	return delay
}

// deliver sends what is due, the oldest first. After a failure the rest waits for the next step,
// and comes before the event that failed.
func (n *Notifier) deliver(ctx context.Context, config *Config, peers []string) {
	due := slices.DeleteFunc(slices.Collect(maps.Values(n.pending)), func(c *change) bool {
		return c.next.IsZero() || time.Now().Before(c.next)
	})
	if len(n.pending) == 0 {
		n.failure.Store(nil)
	}
	if len(due) == 0 || n.throttle.pauses(config) {
		return
	}
	slices.SortFunc(due, func(a, b *change) int {
		return cmp.Or(a.next.Compare(b.next), strings.Compare(a.Problem.ID, b.Problem.ID))
	})
	reached := n.sync(ctx, peers) // another agent may have sent them during a partition
	sending, cancel := outlast(ctx, stopGrace)
	defer cancel()
	for _, batch := range batches(config, due) {
		if ctx.Err() != nil {
			return
		}
		news, err := n.deliverOne(sending, config, batch)
		if err != nil {
			if n.failure.Load() == nil && ctx.Err() == nil {
				n.log.Warn("a notification was not delivered, trying again", "err", err)
			}
			n.failure.Store(&err)
			next := time.Now().Add(batch[0].retry.Next())
			for _, c := range batch {
				c.next = next
			}
			return
		}
		for _, c := range batch {
			delete(n.pending, c.Problem.ID)
		}
		if news != nil {
			reached = n.record(sending, reached, news)
		}
		if len(reached) < len(peers) {
			n.synced = time.Time{} // the next step tries the others again
		}
	}
	n.failure.Store(nil)
}

// outlast returns a context that ends some time after ctx.
func outlast(ctx context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	forget := context.AfterFunc(ctx, func() { time.AfterFunc(by, cancel) })
	return longer, func() {
		forget()
		cancel()
	}
}

// deliverOne sends one message, and returns what the ledgers have to learn: nothing if the receiver knew it already.
func (n *Notifier) deliverOne(ctx context.Context, config *Config, batch []*change) (_ Ledger, err error) {
	var events []Event
	for _, c := range batch {
		e, last := c.Event, n.ledger.last(c.Problem.ID)
		if says(last, e) {
			continue
		}
		e.Time = time.Now().UTC()
		if !e.Time.After(last.Time) { // the last sender's clock is ahead
			e.Time = last.Time.Add(time.Millisecond)
		}
		events = append(events, e)
	}
	switch len(events) {
	case 0:
		return nil, nil
	case 1:
		err = n.send(ctx, config, &events[0])
	default:
		err = sendSummary(ctx, config, events)
	}
	n.throttle.note(config, err)
	if err != nil {
		return nil, err
	}
	news := Ledger{}
	for _, e := range events {
		n.log.Info("notification sent", "event", e.Event, "problem", e.Problem.ID)
		news[e.Problem.ID] = e
	}
	return news, nil
}
