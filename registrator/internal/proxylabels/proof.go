package proxylabels

import (
	"hash/crc32"
	"slices"
	"time"

	"berth/internal/proxied"
)

// After a failure, the pause between two trials doubles each time.
const (
	firstPause     = time.Second
	maxPause       = 10 * time.Minute
	maxPauseLapsed = time.Minute
	// maxPauseSleeper is for a container that is stopped when idle, which requests would keep awake.
	maxPauseSleeper = 24 * time.Hour

	// For startTime after a container's start, Verdict.Starting keeps failures from counting, and the pauses short.
	startTime        = 4 * time.Minute
	maxPauseStarting = 4 * time.Second
)

const (
	// RecheckEvery is the longest time until a proof is repeated. It may be a sixth shorter, so that the names spread out.
	RecheckEvery = time.Hour
	// lapseAfter is how long a proven name must keep failing, because its proxy may still be loading its routes.
	lapseAfter = 30 * time.Second
)

// Trial is one attempt to prove that a route is served.
type Trial struct {
	Route     Route
	Targets   []Target
	LeftAlone bool   // as in the last Verdict
	Proven    Target // the one of Targets at whose address the name was proven; zero: there is none
	Quiet     bool   // only the certificate at Proven is checked, because a request would keep the container awake
}

// Verdict is the result of a Trial. It is stored in docker.json. The zero value stands for a name that needs no proof.
type Verdict struct {
	Proof     proxied.Proof `json:",omitempty"` // Served with a Why stands for Lapsed
	Target    Target        `json:",omitzero"`  // that has served the name, if only partly
	Why       string        `json:",omitempty"` // see proxied.MetaUnproven
	LeftAlone bool          `json:",omitempty"` // see proxied.MetaLeftAlone
	Starting  bool          `json:"-"`          // the proxy is starting or stopping, or cannot reach the container
	Unsure    bool          `json:"-"`          // the failure at Trial.Proven says nothing about the route

	// Ages and Expires are when the last tenth of the certificate's life begins and ends. They are zero if the next
	// trial comes before that.
	Ages, Expires time.Time `json:"-"`
}

// proof decides when a route's proxy is asked. A name that it has served stays claimed until the proxy is replaced.
type proof struct {
	verdict Verdict
	route   Route
	started time.Time // of the container
	targets []Target  // at present
	tried   []Target  // those of verdict; nil after a restart of the agent

	wanted   bool      // a trial is due at retry
	starting bool      // a trial has had Verdict.Starting, and all since then have failed
	running  bool      // a trial is under way
	failing  time.Time // since when all trials of a proven name have failed
	expiring bool      // the last trial has found the certificate in the last tenth of its life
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

// proven reports whether the present proxy has served the name, even if it no longer does.
func (p *proof) proven() bool { return p.verdict.Proof == proxied.Served && !p.replaced() }

// lapsed reports whether the name was proven, and is no longer served.
func (p *proof) lapsed() bool { return p.verdict.Proof == proxied.Served && p.verdict.Why != "" }

// Verdict returns the last result.
func (p *proof) Verdict() Verdict { return p.verdict }

// Urgent reports whether the name waits for the next trial, which then is neither a repetition nor likely to hang.
func (p *proof) Urgent() bool { return p.verdict.Why == "" && !p.proven() }

// Retry ends the pause before the next trial.
func (p *proof) Retry() { p.retry, p.pause = time.Time{}, 0 }

// Begin returns the trial that is due, if one is. The caller passes its result to End.
func (p *proof) Begin(now time.Time) (trial Trial, due bool) {
	if !p.wanted || p.running || p.retry.After(now) {
		return Trial{}, false
	}
	p.running, p.retry = true, now
	trial = Trial{Route: p.route, Targets: p.targets, LeftAlone: p.verdict.LeftAlone}
	served := p.verdict.Target
	samePlace := func(t Target) bool { return t.HostPort() == served.HostPort() && (t.ID != "" || served.ID == "") }
	if i := slices.IndexFunc(p.targets, samePlace); i >= 0 && p.verdict.Proof == proxied.Served {
		trial.Proven, trial.Quiet = p.targets[i], p.route.Sleeps && p.proven() && !p.lapsed()
	}
	return trial, true
}

// learn ends a trial, and reports whether it has changed or confirmed the verdict.
func (p *proof) learn(trial Trial, v Verdict, now time.Time) bool {
	p.running = false
	if outdated := p.retry.IsZero(); outdated || !p.wanted { // Retry was called meanwhile
		return false
	}
	p.starting = (p.starting || v.Starting) && v.Proof == proxied.Unserved && now.Sub(p.started).Abs() < startTime
	if p.starting || p.mayBeLoading(v, now) {
		p.backOff(maxPauseStarting, now)
		return false
	}
	switch givesBack := p.replaced() && v.LeftAlone; { // a new proxy has to earn a name that has another address
	case v.Proof == proxied.Served, trial.Proven == Target{}, givesBack:
		p.verdict = v
	case v.Unsure:
		p.verdict.Target = trial.Proven
	default:
		p.verdict = Verdict{Proof: proxied.Served, Target: trial.Proven, Why: "the route has worked, but now " + v.Why}
	}
	p.tried, p.failing = trial.Targets, time.Time{}
	p.expiring = !p.verdict.Ages.IsZero() && !now.Before(p.verdict.Ages)
	switch {
	case v.Proof == proxied.Served:
		p.rest(now, v.Ages, v.Expires)
	case p.route.Sleeps:
		p.backOff(maxPauseSleeper, now)
	case p.lapsed():
		p.backOff(maxPauseLapsed, now)
	default:
		p.backOff(maxPause, now)
	}
	return true
}

// mayBeLoading reports whether it is too early to believe that a proxy fails to serve a proven name. A new proxy gets
// less time, because the name does not lead to it meanwhile.
func (p *proof) mayBeLoading(v Verdict, now time.Time) bool {
	switch {
	case v.Proof == proxied.Served, p.verdict.Proof != proxied.Served, p.verdict == Verdict{}:
		return false
	case p.replaced():
		return p.pause < maxPauseStarting
	case p.lapsed(), v.Unsure:
		return false
	case p.failing.IsZero():
		p.failing = now
	}
	return now.Sub(p.failing) < lapseAfter
}

// rest plans the next trial of a name that is served. One of the dates may bring it forward.
func (p *proof) rest(now time.Time, dates ...time.Time) {
	spread := time.Duration(crc32.ChecksumIEEE([]byte(p.route.Host))) * time.Second
	wait := RecheckEvery - spread%(RecheckEvery/6)
	for _, date := range dates {
		if date.After(now) {
			wait = min(wait, date.Sub(now)+time.Second)
		}
	}
	p.retry, p.pause = now.Add(wait), 0
}

func (p *proof) backOff(limit time.Duration, now time.Time) {
	p.pause = min(max(firstPause, 2*p.pause), limit)
	p.retry = now.Add(p.pause)
}
