package notify

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/datadir/format"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

var (
	payDown  = problems.Problem{ID: "pay", Kind: problems.KindServiceDown, Severity: problems.Critical}
	payWorn  = problems.Problem{ID: "pay", Kind: problems.KindServiceDegraded, Severity: problems.Warning}
	dbDown   = problems.Problem{ID: "db", Kind: problems.KindServiceDown, Severity: problems.Critical}
	noLeader = problems.Problem{ID: "no-leader", Kind: problems.KindNoLeader, Severity: problems.Critical}
)

// datacenter has agents a, b and c with one receiver, in fake time.
type datacenter struct {
	t      *testing.T
	dir    string
	agents map[string]*Notifier // those that run
	list   []problems.Problem
	refuse func(*Event) bool
	cutOff string // the agent that reaches no leader
	tags   map[string]string

	services problems.ServiceStates // nil: the leader is of 0.5.0
	listErr  error
	left     string // a member that has left
	unseen   string // an agent of which gossip has not told the others yet
	silent   string // an agent that responds to no other
	waited   int    // requests to it
	taken    func() // runs when the receiver has an event, before the sender knows that

	exchanges atomic.Int64 // of whole ledgers

	mu   sync.Mutex
	sent []string
}

func simulate(t *testing.T, f func(*datacenter)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		d := &datacenter{t: t, dir: dir, agents: map[string]*Notifier{}, tags: map[string]string{}, left: "nobody"}
		d.start("a", "b", "c")
		f(d)
	})
}

func (d *datacenter) start(names ...string) {
	for _, name := range names {
		config := Config{Webhook: "http://receiver.invalid", Delay: 30 * time.Second}
		n, err := New(name, filepath.Join(d.dir, name), config, agent{d, name}, testutil.Logger(d.t))
		testutil.NoError(d.t, err)
		n.send = func(_ context.Context, _ *Config, e *Event) error {
			if d.agents[name] == nil || d.refuse != nil && d.refuse(e) {
				return errors.New("refused")
			}
			d.sent = append(d.sent, name+" "+e.Event+" "+string(e.Problem.Kind))
			if d.taken != nil {
				d.taken()
			}
			return nil
		}
		d.agents[name] = n
	}
}

// agent is the datacenter as one of them sees it.
type agent struct {
	*datacenter
	name string
}

func (a agent) Members() (members []berth.Member) {
	for name := range a.agents {
		if name != a.unseen || name == a.name {
			members = append(members, berth.Member{Name: name, Status: berth.MemberAlive, Tags: map[string]string{Tag: a.tags[name]}})
		}
	}
	return append(members, berth.Member{Name: a.left, Status: berth.MemberLeft})
}

func (a agent) Announce(value string) { a.tags[a.name] = value }

func (a agent) InTouch() bool {
	return a.name != a.cutOff && !problems.HasKind(a.list, problems.KindNoLeader) &&
		!problems.HasKind(a.list, problems.KindCertificate)
}

func (a agent) Problems(context.Context) ([]problems.Problem, error) {
	if a.name == a.cutOff {
		return []problems.Problem{noLeader}, nil
	}
	return a.list, a.listErr
}

func (a agent) Services(context.Context) (problems.ServiceStates, error) { return a.services, nil }

func (a agent) Digest(_ context.Context, node string) (string, error) {
	theirs, err := a.call(node, nil)
	return theirs.Digest(), err
}

func (a agent) Exchange(_ context.Context, node string, own Ledger) (Ledger, error) {
	a.exchanges.Add(1)
	return a.call(node, own)
}

func (a agent) call(node string, own Ledger) (Ledger, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if node == a.silent {
		a.waited++
	}
	if node == a.silent || a.agents[a.name] == nil {
		return nil, context.DeadlineExceeded
	}
	a.agents[node].Merge(own)
	return a.agents[node].Ledger(), nil
}

func (a agent) Tell(_ context.Context, node string, news Ledger) error {
	_, err := a.call(node, news)
	return err
}

// hold keeps a list of problems for a time, and checks what is sent meanwhile.
func (d *datacenter) hold(seconds int, want string, list ...problems.Problem) {
	d.t.Helper()
	d.sent = nil
	d.pass(seconds, list...)
	testutil.Equal(d.t, strings.Join(d.sent, ", "), want)
}

func (d *datacenter) pass(seconds int, list ...problems.Problem) {
	d.list = list
	for range seconds {
		time.Sleep(pollInterval)
		for _, n := range d.agents {
			n.step(d.t.Context())
		}
	}
}

func TestNotifier_DelayAgainstHiccups(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.hold(25, "", payDown)
		d.hold(2, "")
		d.hold(100, "a opened service-degraded", payWorn)
		d.hold(25, "")
		d.hold(100, "a opened service-down", payDown)
		d.hold(100, "a closed service-down")
	})
}

func TestNotifier_AServerThatJoinsIsNoEvent(t *testing.T) {
	noVote := problems.KindNoVote.New(problems.Problem{Node: "d"}, "d")
	simulate(t, func(d *datacenter) {
		for _, n := range d.agents {
			n.config.Store(&Config{Webhook: "http://receiver.invalid"})
		}
		d.hold(10, "a opened service-down", noVote, payDown)
		d.hold(40, "", payDown)
		d.hold(40, "a opened no-vote", noVote, payDown)
	})
}

func TestNotifier_OnceAcrossSendersAndRestarts(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.hold(32, "a opened service-down", payDown)
		delete(d.agents, "a")
		d.hold(100, "", payDown)
		d.hold(100, "b closed service-down")
		d.start("a") // with a ledger in which the problem is open
		d.hold(100, "")
		d.hold(100, "a opened service-down", payDown)
		d.start("a", "b", "c")
		d.hold(100, "", payDown)
	})
}

func TestNotifier_ASenderThatDiesRepeatsOneEventAtMost(t *testing.T) {
	crash := problems.Problem{ID: "worker", Kind: problems.KindCrash}
	simulate(t, func(d *datacenter) {
		d.taken = func() {
			if len(d.sent) == 2 {
				delete(d.agents, "a")
			}
		}
		d.hold(100, "a opened service-down, a opened service-degraded, b opened service-degraded, b opened crash",
			dbDown, payWorn, crash)
	})
}

func TestNotifier_AStopAwaitsTheDeliveryUnderWay(t *testing.T) {
	for takes, want := range map[time.Duration]string{
		time.Second: "b opened service-degraded",
		time.Hour:   "b opened service-down, b opened service-degraded", // a stop has its limit
	} {
		simulate(t, func(d *datacenter) {
			d.hold(30, "", dbDown, payWorn)
			ctx, stop := context.WithCancel(d.t.Context())
			defer stop()
			d.agents["a"].send = func(ctx context.Context, _ *Config, _ *Event) error {
				stop()
				return backoff.Sleep(ctx, takes)
			}
			time.Sleep(5 * time.Second)
			began := time.Now()
			d.agents["a"].step(ctx)
			testutil.Equal(d.t, time.Since(began), min(takes, stopGrace))
			delete(d.agents, "a")
			d.hold(100, want, dbDown, payWorn)
		})
	}
}

func TestNotifier_ASilentPeerIsNotAwaitedForEachEvent(t *testing.T) {
	waited := func(events int) (n int) {
		simulate(t, func(d *datacenter) {
			var list []problems.Problem
			for i := range events {
				list = append(list, problems.Problem{ID: strconv.Itoa(i), Kind: problems.KindCrash})
			}
			d.hold(2, "") // until a knows its peers
			d.silent = "b"
			d.hold(40, strings.Join(slices.Repeat([]string{"a opened crash"}, events), ", "), list...)
			delete(d.agents, "a")
			d.hold(100, "", list...) // b has it from c
			n = d.waited
		})
		return n
	}
	testutil.Equal(t, waited(20), waited(1))
}

func TestNotifier_TwoThatBelieveToBeFirstSendOnce(t *testing.T) {
	simulate(t, func(d *datacenter) {
		delete(d.agents, "a")
		d.hold(10, "")
		d.start("a")
		for _, n := range d.agents {
			n.Configure(Config{Webhook: "http://receiver.invalid"}) // without a delay
		}
		d.unseen, d.list = "a", []problems.Problem{payDown}
		d.taken = func() {
			d.taken = nil
			d.agents["a"].step(d.t.Context())
		}
		d.agents["b"].step(d.t.Context())
		testutil.Equal(t, strings.Join(d.sent, ", "), "b opened service-down")
		d.unseen = ""
		d.hold(10, "", payDown)
		d.hold(1, "a closed service-down")
	})
}

func TestNotifier_WithoutALeader(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.hold(100, "a opened service-down", payDown)
		delete(d.agents, "a")
		delete(d.agents, "b")
		d.hold(100, "c opened no-leader", noLeader, dbDown) // the list is not to be trusted
		d.start("a", "b")
		d.hold(100, "a closed no-leader", payDown)
	})
}

// Alone in its gossip, such a host is the sender, and has none of the cluster's problems in its list.
func TestNotifier_AHostThatIsOutResolvesNothing(t *testing.T) {
	for kind, want := range map[problems.Kind]string{problems.KindLeft: "", problems.KindCertificate: "a opened certificate"} {
		simulate(t, func(d *datacenter) {
			d.hold(100, "a opened service-down", payDown)
			delete(d.agents, "b")
			delete(d.agents, "c")
			d.hold(100, want, problems.Problem{ID: "out", Kind: kind, Node: "a"}, dbDown)
		})
	}
}

func TestNotifier_ALargerProblemResolvesNothing(t *testing.T) {
	crash := problems.Problem{ID: "crash", Kind: problems.KindCrash, Node: "x"}
	down := problems.Problem{ID: "pay", Kind: problems.KindServiceDown, Service: "pay"}
	silent := problems.Problem{ID: "x", Kind: problems.KindHostSilent, Node: "x", Down: []string{"pay"}}
	simulate(t, func(d *datacenter) {
		d.hold(100, "a opened crash, a opened service-down", crash, down)
		d.hold(100, "a opened host-silent", silent)
		d.hold(100, "a closed service-down, a closed host-silent", crash)
	})
}

func TestNotifier_ASenderThatIsCutOffGivesWay(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.hold(10, "")
		d.cutOff = "a"
		d.hold(100, "b opened service-down", payDown)
		d.cutOff = ""
		d.hold(100, "a closed service-down")
	})
}

func TestNotifier_Retries(t *testing.T) {
	simulate(t, func(d *datacenter) {
		d.refuse = func(e *Event) bool { return e.Problem.ID == "pay" }
		d.hold(100, "a opened service-down", payWorn, dbDown) // one refusal blocks no other event
		if d.agents["a"].Failure() == nil {
			t.Error("the failure is not reported")
		}
		d.hold(100, "", dbDown)
		d.refuse = nil
		d.hold(200, "a opened service-degraded, a closed service-degraded", dbDown)
		testutil.NoError(t, d.agents["a"].Failure())
	})
}

func TestLedger_StoredFormats(t *testing.T) {
	fixture, err := os.ReadFile("testdata/notified-v1.json")
	testutil.NoError(t, err)
	simulate(t, func(d *datacenter) {
		testutil.NoError(t, os.WriteFile(filepath.Join(d.dir, "a"), fixture, 0o600))
		d.start("a")
		d.hold(100, "", payDown)
		d.hold(100, "a closed service-down")
	})
	newer := filepath.Join(t.TempDir(), datadir.Notified.Name)
	testutil.NoError(t, os.WriteFile(newer, []byte(`{"Version":2,"Sent":[]}`), 0o600))
	if _, err := openLedger(newer, testutil.Logger(t)); !errors.Is(err, format.ErrNewer) {
		t.Errorf("got %v, want a newer format", err)
	}
}

func TestNotifier_SaysOnceThatItGetsNoList(t *testing.T) {
	simulate(t, func(d *datacenter) {
		var log strings.Builder
		d.agents["a"].log = slog.New(slog.NewTextHandler(&log, nil))
		without := func(seconds, wantLines int) {
			t.Helper()
			d.listErr = errors.New("404 page not found")
			d.hold(seconds, "")
			testutil.Equal(t, strings.Count(log.String(), "no notifications are sent"), wantLines)
			d.listErr = nil
			d.hold(1, "")
		}
		without(8, 0)
		without(8, 0)
		without(600, 1)
	})
}

// Otherwise the first outage would be the one that shows it.
func TestNotifier_MissingProgramFailsBeforeAnyProblem(t *testing.T) {
	program := filepath.Join(t.TempDir(), "page-me")
	n, err := New("a", "", Config{Command: []string{program}}, nil, testutil.Logger(t))
	testutil.NoError(t, err)
	if err := n.Failure(); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("without the program: %v", err)
	}
	testutil.NoError(t, os.WriteFile(program, nil, 0o600))
	if err := n.Failure(); !errors.Is(err, os.ErrPermission) {
		t.Fatalf("with a file that is not executable: %v", err)
	}
	testutil.NoError(t, os.Chmod(program, 0o700))
	testutil.NoError(t, n.Failure())
}

func TestNotifier_RebootOfAClientResolvesNothing(t *testing.T) {
	crash := problems.Problem{ID: "crash", Kind: problems.KindCrash, Node: "x"}
	silent := problems.Problem{ID: "host", Kind: problems.KindHostSilent, Node: "y"}
	simulate(t, func(d *datacenter) {
		d.hold(100, "a opened crash, a opened host-silent", crash, silent)
		d.left = "y" // by force-leave
		d.hold(40, "a closed host-silent", crash)
		d.left = "x"
		d.hold(300, "")
		d.left = "y"
		d.hold(5, "") // until the leader has its report
		d.hold(100, "", crash)
		d.left = "x"
		d.hold(14*60, "")
		d.hold(2*60, "a closed crash")
	})
}

// announcer counts the steps of a Notifier.
type announcer struct {
	agent
	steps atomic.Int64
}

func (a *announcer) Announce(string) { a.steps.Add(1) }

func TestNotifier_WithoutAReceiver_WaitsForOne(t *testing.T) {
	simulate(t, func(d *datacenter) {
		cluster := &announcer{agent: agent{d, "d"}}
		n, err := New("d", "", Config{}, cluster, testutil.Logger(d.t))
		testutil.NoError(d.t, err)
		defer signal.Start(d.t.Context(), func(ctx context.Context) { _ = n.Run(ctx) })()
		time.Sleep(time.Minute)
		testutil.Equal(d.t, cluster.steps.Load(), int64(1))
		n.Configure(Config{Webhook: "http://receiver.invalid"})
		time.Sleep(time.Millisecond)
		testutil.Equal(d.t, cluster.steps.Load(), int64(2)) // the tag does not wait for a step
		time.Sleep(2 * pollInterval)
		testutil.Equal(d.t, cluster.steps.Load(), int64(4))
		n.Configure(Config{})
		testutil.Equal(d.t, cluster.steps.Load(), int64(5))
	})
}

func TestNotifier_ADeadHostIsOneNotification(t *testing.T) {
	silent := problems.KindHostSilent.New(problems.Problem{Node: "x"}, "x")
	missing := problems.KindHostMissing.New(problems.Problem{Node: "x"}, "x")
	simulate(t, func(d *datacenter) {
		d.hold(100, "a opened host-silent", silent)
		d.hold(100, "", missing) // gossip has reaped it
		d.hold(38, "")           // the leader has restarted
		d.hold(100, "", missing)
		d.hold(100, "a closed host-silent")
	})
}
