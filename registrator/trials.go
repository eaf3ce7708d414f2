package registrator

import (
	"context"
	"time"

	hostsockets "berth/internal/host/sockets"
	"berth/registrator/internal/proxylabels"
	"berth/registrator/internal/proxyprobe"
)

// maxTrials is how many names the host's proxies are asked for at a time. Those that have been asked for before get
// only a part of that, because their requests may hang.
const (
	maxTrials   = 8
	maxRetrials = 4
)

// newProber takes a Config that does not have its defaults yet. In a container's network the host's addresses cannot be
// seen, so there the word of the engine and of the configuration has to do.
func newProber(cfg Config) proxyprobe.Prober {
	bridged := cfg.Container != "" && len(hostsockets.ContainerLinks()) > 0
	if cfg.Probe == nil && !bridged {
		cfg.Probe = proxyprobe.DialOwn
	}
	cfg.connect()
	return proxyprobe.Prober{Dial: cfg.Probe, Elsewhere: cfg.ServedElsewhere}
}

// beginTrials asks the proxies for the names whose proof is due. The caller holds r.mu.
func (r *Registrator) beginTrials(ctx context.Context, now time.Time) {
	s := &r.state
	for _, rec := range s.records {
		if !rec.running() || rec.phase.critical() != "" || !rec.flaps.delayed.IsZero() {
			continue
		}
		for _, gate := range rec.gates {
			if s.proxies.trials == maxTrials {
				return
			}
			if s.proxies.trials >= maxRetrials && !gate.Urgent() {
				continue
			}
			if trial, due := gate.Begin(now); due {
				s.proxies.trials++
				r.trials.Go(func() { r.runTrial(ctx, rec, gate, trial) })
			}
		}
	}
}

func (r *Registrator) runTrial(ctx context.Context, rec *record, gate *proxylabels.Gate, trial proxylabels.Trial) {
	verdict := r.prober.Prove(ctx, trial)
	if ctx.Err() != nil {
		return
	}
	r.locked(func() {
		s, now := &r.state, time.Now()
		s.proxies.trials--
		gate.End(trial, verdict, now)
		if s.records[rec.id] == rec {
			s.settle(rec, now)
		}
	})
	r.dirty.added.fire()
}
