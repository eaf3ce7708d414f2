package choice

import (
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/proxied"
)

// Health says how likely an instance is to serve, the best first.
type Health uint8

// The values of Health.
const (
	Healthy    Health = iota
	HostFailed        // its checks passed, but its host has failed, which the catalog does not say
	Held              // it may still serve: it has just gone silent or been asked to stop, or its proxy still routes it
	Unhealthy
)

// Rules are what an agent adds to the catalog's checks.
type Rules struct {
	OnlyPassing bool
	LastKnown   bool          // DNS repeats its last response for a name of which no instance is chosen
	Failed      *Hosts        // they do not respond, whatever the catalog says
	Suspect     *Hosts        // they have only just stopped responding; see Candidate.Suspect
	Hold        time.Duration // dns_config.hold_last_healthy
	Now         time.Time     // on the leader's clock, which dates checks; only Hold needs it
}

// Hosts is a sorted list of node names in lower case.
type Hosts []string

// NewHosts returns nil for no nodes.
func NewHosts(nodes []string) *Hosts {
	if len(nodes) == 0 {
		return nil
	}
	hosts := make(Hosts, len(nodes))
	for i, node := range nodes {
		hosts[i] = strings.ToLower(node)
	}
	slices.Sort(hosts)
	return &hosts
}

// Has reports whether the node is in the list.
func (h *Hosts) Has(node string) (found bool) {
	if h != nil {
		_, found = slices.BinarySearch(*h, strings.ToLower(node))
	}
	return found
}

// Health rates an instance.
func (r Rules) Health(e *berth.HealthEntry) Health {
	passes := !r.excludes(e.Status())
	switch {
	case passes && r.Failed.Has(e.Node.Name):
		return HostFailed
	case passes:
		return Healthy
	case r.Hold > 0 && r.mayHold(e), proxied.StillRouted(e):
		return Held
	}
	return Unhealthy
}

// AnyHealthy reports whether one of the instances is Healthy.
func (r Rules) AnyHealthy(entries []*berth.HealthEntry) bool {
	return slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool {
		return e.Node != nil && e.Service != nil && r.Health(e) == Healthy
	})
}

// CountHealthy returns how many of the instances are Healthy.
func (r Rules) CountHealthy(entries []*berth.HealthEntry) (n int) {
	for _, e := range entries {
		if r.Health(e) == Healthy {
			n++
		}
	}
	return n
}

// Remote returns the rules for another datacenter, whose nodes are other hosts even if they have the same names.
func (r Rules) Remote() Rules {
	r.Failed, r.Suspect = nil, nil
	return r
}

// mayHold reports whether an instance is critical only because it is silent, or only because it is stopping. A stalled
// host is more likely to come back than NXDOMAIN is to help, and a stopping program may serve for many seconds. One
// that is both is not serving.
func (r Rules) mayHold(e *berth.HealthEntry) bool {
	stop := slices.IndexFunc(e.Checks, (*berth.Check).Stopping)
	// The time is the leader's, whose clock may be ahead.
	recent := func(c *berth.Check) bool { return r.Now.Sub(time.Unix(0, c.CriticalSince)).Abs() < r.Hold }
	forbids := func(c *berth.Check) bool {
		switch {
		case c.Status != berth.StatusCritical:
			return r.excludes(c.Status)
		case stop >= 0: // a check that passes while the container runs has this output too
			return c.Output != berth.OutputStopping || !recent(e.Checks[stop])
		}
		return !recent(c) || !c.TimedOut() && c.CheckID != berth.NodeHealthCheckID
	}
	return !slices.ContainsFunc(e.Checks, forbids)
}
