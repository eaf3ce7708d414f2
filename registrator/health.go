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
	healthOutputBytes = 4096
	dockerCheckPrefix = "docker:"
	outputStopping    = "stopping"
	dockerCheckName   = "Docker"
	probeAfter        = 10 * time.Second // without an answer of the engine
	probeEvery        = 10 * time.Second
	probeTimeout      = 2 * time.Second
)

// define returns the definition of a service with its docker check: always when the image has a HEALTHCHECK or Traefik would not
// notice the instance, else only while the container's state makes the service critical. starting is the status while the
// HEALTHCHECK has no result.
func (p *running) define(service *labels.Instance, starting string) berth.ServiceDefinition {
	def := service.Definition
	if service.Heartbeat != nil {
		c := *service.Heartbeat
		c.Status, c.Output = berth.StatusPassing, "container is running"
		def.Checks = append(slices.Clip(def.Checks), &c)
	}
	output := p.critical()
	if output == "" {
		if !service.UseHealth || p.health.status == "" {
			if len(def.Checks) == 0 && labels.ForTraefik(def.Tags) {
				def.Checks = []*berth.CheckDefinition{dockerCheck(def.ID, berth.StatusPassing, "running")}
			}
			return def
		}
		status := map[string]string{"healthy": berth.StatusPassing, "starting": starting}[p.health.status]
		output = p.health.status
		if p.health.output != "" && output != "starting" {
			output += ": " + p.health.output
		}
		if status == berth.StatusPassing || status == berth.StatusWarning {
			def.Checks = append(slices.Clip(def.Checks), dockerCheck(def.ID, status, output))
			return def
		}
	}
	return critical([]berth.ServiceDefinition{def}, output)[0]
}

func dockerCheck(serviceID, status, output string) *berth.CheckDefinition {
	return &berth.CheckDefinition{ID: dockerCheckPrefix + serviceID, Name: dockerCheckName, ServiceID: serviceID,
		Status: status, Output: output, Passive: true, Type: berth.CheckDocker}
}

// critical is defs with the docker check and the heartbeats critical.
func critical(defs []berth.ServiceDefinition, output string) []berth.ServiceDefinition {
	out := make([]berth.ServiceDefinition, len(defs))
	for i, d := range defs {
		checks := make([]*berth.CheckDefinition, 0, len(d.Checks)+1)
		for _, c := range d.Checks {
			if c.ID == dockerCheckPrefix+d.ID {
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
			refused := r.refuses(ctx, addr)
			r.locked(func() {
				rec := r.state.records[id]
				if rec == nil || r.state.eng != nil {
					return
				}
				if p, ok := rec.phase.(*running); ok && p.refused != refused {
					p.refused = refused
					r.state.settle(rec, time.Now())
				}
			})
			r.dirty.added.fire()
		}
	}
	return nil
}

// unverified returns the addresses of TCP instances without checks, when the engine has not answered for a while.
func (r *Registrator) unverified(now time.Time) map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.state
	out := map[string]string{}
	if s.eng != nil || s.lostErr == nil || now.Sub(s.lostAt) < probeAfter {
		return out
	}
	for id, rec := range s.records {
		p, ok := rec.phase.(*running)
		if !ok {
			continue
		}
		for i := range p.settings.Instances {
			in := &p.settings.Instances[i]
			if in.Endpoint.Port.Proto == "tcp" && in.Endpoint.Port.Number > 0 && len(in.Definition.Checks) == 0 {
				out[id] = in.Endpoint.String()
			}
		}
	}
	return out
}

// refuses reports whether a connection is refused. A timeout does not count: a firewall may cause it.
func (r *Registrator) refuses(ctx context.Context, addr string) bool {
	dctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := r.cfg.Probe(dctx, "tcp", addr)
	if err != nil {
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	conn.Close()
	return false
}
