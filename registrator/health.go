package registrator

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/registrator/labels"
)

const (
	dockerCheckName = "Docker"
	probeAfter      = 10 * time.Second // without an answer of the engine
	probeEvery      = 10 * time.Second
	probeTimeout    = 2 * time.Second
)

// define returns the definition of a service whose running container has this health. why says why the container's state
// makes it critical, if it does. A docker check that does not pass is always included.
func (h health) define(service *labels.Instance, why string, cfg *Config) berth.ServiceDefinition {
	def := service.Definition
	if service.Heartbeat != nil {
		c := *service.Heartbeat
		c.Status, c.Output = berth.StatusPassing, "container is running"
		def.Checks = append(slices.Clip(def.Checks), &c)
	}
	hasHealth := service.UseHealth && h.Status != ""
	status, output := h.result(cfg.HealthStarting)
	if why == berth.OutputStopping && hasHealth && status == berth.StatusCritical {
		why = outputStoppingUnhealthy
	}
	if why != "" {
		return critical([]berth.ServiceDefinition{def}, why)[0]
	}
	if !hasHealth {
		if len(def.Checks) == 0 && labels.ForTraefik(def.Tags) { // Traefik would not notice the instance
			def.Checks = []*berth.CheckDefinition{dockerCheck(def.ID, berth.StatusPassing, "running")}
		}
		return def
	}
	// Fabio by default routes to an instance while any one of its checks passes. gliderlabs/registrator registered only
	// the labels' check, so under its profile no passing docker check may stand beside that.
	onlyFailures := cfg.Profile == labels.ProfileRegistrator && len(service.Definition.Checks) > 0
	switch {
	case status == berth.StatusCritical:
		if onlyFailures && h.Stalled { // the agent marks this only for a check that it has seen pass
			output = berth.OutputTimedOut + output
		}
		return critical([]berth.ServiceDefinition{def}, output)[0]
	case status != berth.StatusPassing || !onlyFailures:
		def.Checks = append(slices.Clip(def.Checks), dockerCheck(def.ID, status, output))
	}
	return def
}

func dockerCheck(serviceID, status, output string) *berth.CheckDefinition {
	return &berth.CheckDefinition{ID: berth.DockerCheckPrefix + serviceID, Name: dockerCheckName, ServiceID: serviceID,
		Status: status, Output: output, Passive: true, Type: berth.CheckDocker}
}

// critical is defs with the docker check and the heartbeats critical.
func critical(defs []berth.ServiceDefinition, output string) []berth.ServiceDefinition {
	out := make([]berth.ServiceDefinition, len(defs))
	for i, d := range defs {
		checks := make([]*berth.CheckDefinition, 0, len(d.Checks)+1)
		for _, c := range d.Checks {
			if c.ID == berth.DockerCheckPrefix+d.ID {
				continue
			}
			if c.Passive {
				heartbeat := *c
				heartbeat.Status, heartbeat.Output = berth.StatusCritical, output
				c = &heartbeat
			}
			checks = append(checks, c)
		}
		d.Checks = append(checks, dockerCheck(d.ID, berth.StatusCritical, output))
		out[i] = d
	}
	return out
}

// probeLoop probes instances without checks while the engine does not answer. They become critical when their port refuses
// connections; everything else stays as it is.
func (r *Registrator) probeLoop(ctx context.Context) error {
	for backoff.Sleep(ctx, probeEvery) == nil {
		for id, addr := range r.unverified(time.Now()) {
			refused := errors.Is(r.probe(ctx, addr, probeTimeout), syscall.ECONNREFUSED) // a firewall may cause a timeout
			r.locked(func() {
				rec := r.state.records[id]
				if rec == nil || r.state.eng != nil {
					return
				}
				if v := rec.vitals(); v != nil && v.refused != refused {
					v.refused = refused
					r.state.settle(rec, time.Now())
				}
			})
			r.dirty.added.fire()
		}
	}
	return nil
}

// unverified returns the addresses of TCP instances that nothing checks, when the engine has not answered for a while.
func (r *Registrator) unverified(now time.Time) map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.state
	out := map[string]string{}
	if s.eng != nil || s.lostErr == nil || now.Sub(s.lostAt) < probeAfter {
		return out
	}
	for id, rec := range s.records {
		if addr := rec.clues().Probe; addr != nil && *addr != "" {
			out[id] = *addr
		}
	}
	return out
}

// probeAddress is that of a TCP instance that nothing checks while the engine is away; "": there is none.
func (p *running) probeAddress() string {
	for _, in := range slices.Backward(p.settings.Instances) {
		if in.Endpoint.Port.Proto == "tcp" && in.Endpoint.Port.Number > 0 && !checkedWithoutEngine(in.Definition.Checks) {
			return in.Endpoint.String()
		}
	}
	return ""
}

// checkedWithoutEngine reports whether one of the checks goes on while the engine is away.
func checkedWithoutEngine(checks []*berth.CheckDefinition) bool {
	return slices.ContainsFunc(checks, func(c *berth.CheckDefinition) bool {
		return !c.Passive && c.Kind() != berth.CheckDocker
	})
}

// probe opens a TCP connection, and closes it.
func (r *Registrator) probe(ctx context.Context, addr string, timeout time.Duration) error {
	dctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := r.cfg.Probe(dctx, "tcp", addr)
	if err == nil {
		_ = conn.Close()
	}
	return err
}
