package notify

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// The bounds of a history, in seconds, for a delay of 30 s.
const (
	longTime   = 300  // is notified whatever came before
	endTime    = 60   // in which the end of such an outage is notified
	settleTime = 1300 // the longest calm, and the wait for a subject that is gone
)

// span is a time in which a subject has a problem, in seconds from the start of the history.
type span struct {
	from, to int
	problem  problems.Problem
}

// history has the outages of one subject. The last one may last for ever.
type history struct {
	name  string
	spans []span
	owns  func(problems.Problem) bool
	heard []heardAt
}

type heardAt struct {
	second int
	Event
}

// randomHistory mixes series of short outages with long ones. states returns the problems of an outage, the worst first.
func randomHistory(r *rand.Rand, name string, seconds int, states func(n int) []problems.Problem) *history {
	first := states(0)[0]
	h := &history{name: name, owns: func(p problems.Problem) bool {
		return p.Node == first.Node && p.Service == first.Service
	}}
	between := func(least, most int) int { return least + r.IntN(most-least+1) }
	at := between(10, 100)
	add := func(length, gap, state int) {
		if choices := states(len(h.spans)); at+length < seconds {
			h.spans = append(h.spans, span{at, at + length, choices[state%len(choices)]})
			at += length + gap
		}
	}
	for range 8 {
		longest, widest := []int{5, 20, 60, 200}[r.IntN(4)], []int{10, 60, 400}[r.IntN(3)]
		for range r.IntN(7) {
			add(between(1, longest), between(2, widest), r.IntN(2))
		}
		if r.IntN(3) > 0 {
			add(between(longTime, 3*longTime), between(2, 400), 0)
		}
	}
	if choices := states(len(h.spans)); r.IntN(2) == 0 {
		h.spans = append(h.spans, span{min(at, seconds), seconds + 2*settleTime, choices[r.IntN(len(choices))]})
	}
	return h
}

func (h *history) at(second int) []problems.Problem {
	for _, s := range h.spans {
		if s.from <= second && second < s.to {
			return []problems.Problem{s.problem}
		}
	}
	return nil
}

// open returns what the receiver believes at a time: the last event of each problem that is not closed.
func (h *history) open(second int) (events []heardAt) {
	for _, e := range h.heard {
		if e.second <= second {
			events = slices.DeleteFunc(events, func(old heardAt) bool { return old.Problem.ID == e.Problem.ID })
			events = append(events, e)
		}
	}
	return slices.DeleteFunc(events, func(e heardAt) bool { return e.Event.Event == Closed })
}

// check wants each long outage notified as one that lasts, and then its end. In the end, the receiver must know the truth.
func (h *history) check(seconds int, worst problems.Problem) error {
	for i, s := range h.spans {
		if s.to-s.from < longTime || s.problem.Kind != worst.Kind || s.problem.Severity != worst.Severity {
			continue
		}
		// An outage continues the previous one if the receiver has not heard of the short time between them.
		continues := i > 0 && s.from-h.spans[i-1].to <= endTime
		tells := func(e heardAt) bool {
			return !e.Flapping && e.Problem.Severity == s.problem.Severity && (continues || e.second >= s.from)
		}
		if !slices.ContainsFunc(h.open(s.from+longTime), tells) {
			return fmt.Errorf("the outage from %d to %d s is not notified", s.from, s.to)
		}
		calmFollows := s.to < seconds && (i == len(h.spans)-1 || h.spans[i+1].from > s.to+endTime)
		if calmFollows && slices.ContainsFunc(h.open(s.to+endTime), func(e heardAt) bool { return e.second >= s.from }) {
			return fmt.Errorf("the end of the outage from %d to %d s is not notified", s.from, s.to)
		}
	}
	var got, want []string
	for _, e := range h.open(seconds + settleTime) {
		got = append(got, fmt.Sprint(e.Problem.Kind, " ", e.Problem.Severity, " ", e.Flapping))
	}
	for _, p := range h.at(seconds + settleTime) {
		want = append(want, fmt.Sprint(p.Kind, " ", p.Severity, " ", false))
	}
	if !slices.Equal(got, want) {
		return fmt.Errorf("in the end the receiver believes %q, want %q", got, want)
	}
	return nil
}

func (h *history) String() (text string) {
	for _, s := range h.spans {
		text += fmt.Sprintf("%d-%d %s %s\n", s.from, s.to, s.problem.Kind, s.problem.Severity)
	}
	for _, e := range h.heard {
		text += fmt.Sprintf("%d: %s %s %s, flapping %v\n", e.second, e.Event.Event, e.Problem.ID, e.Problem.Severity, e.Flapping)
	}
	return text
}

// subjects gives the states of each subject's nth outage.
var subjects = map[string]func(n int) []problems.Problem{
	"service":          func(int) []problems.Problem { return []problems.Problem{shopDown, shopWorn} },
	"host":             func(int) []problems.Problem { return []problems.Problem{silent("c")} },
	"crash":            func(int) []problems.Problem { return []problems.Problem{crashOf("same", 0)} },
	"crash, recreated": func(n int) []problems.Problem { return []problems.Problem{crashOf("new", n)} },
}

func crashOf(node string, container int) problems.Problem {
	p := problems.KindCrash.New(problems.Problem{Node: node, Container: "job-1"}, fmt.Sprint(node, container))
	p.Severity = problems.Critical
	return p
}

func TestHistories_LongOutagesAreNotifiedAndTheLastWordIsTrue(t *testing.T) {
	const seconds = 6000
	r := testutil.Rand(t)
	for round := range 12 {
		simulate(t, func(d *datacenter) {
			d.deployShop(1)
			var histories []*history
			for _, name := range []string{"service", "host", "crash", "crash, recreated"} {
				histories = append(histories, randomHistory(r, name, seconds, subjects[name]))
			}
			restart, step := r.IntN(2*seconds), stepInterval(30*time.Second)
			for second := 0; second <= seconds+settleTime; second += int(step.Seconds()) {
				if restart >= 0 && second >= restart && !inLongOutage(histories, second) { // the sender forgets all but its ledger
					d.start("a")
					restart = -1
				}
				d.list = nil
				for _, h := range histories {
					d.list = append(d.list, h.at(second)...)
				}
				d.agents["a"].send = func(_ context.Context, _ *Config, e *Event) error {
					h := histories[slices.IndexFunc(histories, func(h *history) bool { return h.owns(e.Problem) })]
					h.heard = append(h.heard, heardAt{second, *e})
					return nil
				}
				d.agents["a"].step(d.t.Context())
				time.Sleep(step)
			}
			for _, h := range histories {
				if err := h.check(seconds, subjects[h.name](0)[0]); err != nil {
					d.t.Fatalf("round %d, %s: %v\n%v", round, h.name, err, h)
				}
			}
		})
	}
}

// inLongOutage reports whether a new sender would find less of a long outage than makes one.
func inLongOutage(histories []*history, second int) bool {
	return slices.ContainsFunc(histories, func(h *history) bool {
		return slices.ContainsFunc(h.spans, func(s span) bool {
			return s.to-s.from >= longTime && s.from <= second && second <= s.to+endTime
		})
	})
}

func TestHistories_SteadyFlappingSendsFewNotifications(t *testing.T) {
	r := testutil.Rand(t)
	for _, longest := range []int{15, 60, 200} {
		simulate(t, func(d *datacenter) {
			d.deployShop(1)
			d.agents = map[string]*Notifier{"a": d.agents["a"]}
			for range 100 {
				d.pass(longest/3+r.IntN(longest*2/3), shopDown)
				d.pass(5 + r.IntN(120))
			}
			if len(d.sent) == 0 || len(d.sent) > 12 {
				d.t.Errorf("100 outages of up to %d s send %q", longest, d.sent)
			}
		})
	}
}
