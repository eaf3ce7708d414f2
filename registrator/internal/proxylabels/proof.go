package proxylabels

import (
	"slices"
	"time"

	"berth/internal/proxied"
)

// The pause between two trials doubles each time.
const (
	firstPause = time.Second
	maxPause   = 10 * time.Minute
	// maxPauseWaking is for a container that is stopped when idle, which requests would keep awake.
	maxPauseWaking = 24 * time.Hour

	// For startTime after a container's start, Verdict.Starting keeps failures from counting, and the pauses short.
	startTime        = 4 * time.Minute
	maxPauseStarting = 4 * time.Second
)

// Trial is one attempt to prove that a route is served.
type Trial struct {
	Route     Route
	Targets   []Target
	LeftAlone bool // as in the last Verdict
}

// Verdict is the result of a Trial. It is stored in docker.json. The zero value stands for a name that needs no proof.
type Verdict struct {
	Proof     proxied.Proof `json:",omitempty"`
	Target    Target        `json:",omitzero"`  // that has served the name, if only partly
	Why       string        `json:",omitempty"` // see proxied.MetaUnproven
	LeftAlone bool          `json:",omitempty"` // see proxied.MetaLeftAlone
	Starting  bool          `json:"-"`          // the proxy is starting or stopping, or cannot reach the container
}

// proof decides when a route's proxy is asked. A name that it has served stays proven until the proxy is replaced.
type proof struct {
	verdict Verdict
	route   Route
	started time.Time // of the container
	targets []Target  // at present
	tried   []Target  // those of verdict; nil after a restart of the agent

	wanted   bool // a trial is due at retry
	starting bool // a trial has had Verdict.Starting, and all since then have failed
	running  bool // a trial is under way
	retry    time.Time
	pause    time.Duration
}

// aim notes where the route may be served now.
func (p *proof) aim(r Route, targets []Target) {
	if !slices.Equal(targets, p.targets) {
		p.Retry()
	}
	p.route, p.targets = r, targets
}

// replaced reports whether something else has taken the place of the proxy that has served the name. A proxy that has only
// stopped keeps its proof, so that its names fail, and do not silently move to an upstream.
func (p *proof) replaced() bool {
	served := p.verdict.Target
	same := func(t Target) bool { return t.ID == served.ID && t.HostPort() == served.HostPort() }
	successor := func(t Target) bool { return t.ID != "" && t.Fault == "" && !slices.Contains(p.tried, t) }
	if p.verdict.Proof != proxied.Served || slices.ContainsFunc(p.targets, same) {
		return false
	}
	return served.ID == "" || slices.ContainsFunc(p.targets, successor)
}

// Verdict returns the last result.
func (p *proof) Verdict() Verdict { return p.verdict }

// Retry ends the pause before the next trial.
func (p *proof) Retry() { p.retry, p.pause = time.Time{}, 0 }

// Begin returns the trial that is due, if one is. The caller passes its result to End.
func (p *proof) Begin(now time.Time) (_ Trial, due bool) {
	if !p.wanted || p.running || p.retry.After(now) {
		return Trial{}, false
	}
	p.running = true
	return Trial{p.route, p.targets, p.verdict.LeftAlone}, true
}

// learn ends a trial, and reports whether its result still applies.
func (p *proof) learn(trial Trial, v Verdict, now time.Time) bool {
	p.running = false
	if !p.wanted || !slices.Equal(trial.Targets, p.targets) {
		return false
	}
	p.starting = (p.starting || v.Starting) && v.Proof == proxied.Unserved && now.Sub(p.started).Abs() < startTime
	// A new proxy may take longer than the warm-up to load what its predecessor has served.
	wasServed := p.verdict.Proof == proxied.Served && p.verdict != Verdict{}
	loading := wasServed && v.Proof != proxied.Served && p.pause < maxPauseStarting
	if p.starting || loading {
		p.backOff(maxPauseStarting, now)
		return false
	}
	limit := maxPause
	if p.route.Wakes {
		limit = maxPauseWaking
	}
	p.backOff(limit, now)
	p.verdict, p.tried = v, trial.Targets
	return true
}

func (p *proof) backOff(limit time.Duration, now time.Time) {
	p.pause = min(max(firstPause, 2*p.pause), limit)
	p.retry = now.Add(p.pause)
}
