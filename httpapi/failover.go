package httpapi

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/acl"
	"berth/internal/failover"
	"berth/internal/text/plain"
)

const (
	siteLimit    = 2 * time.Second // for the health in all other datacenters
	siteRequests = 16              // at a time to each
)

type failoverStore interface {
	Known() bool // false: this agent's replica lacks the failovers
	Datacenters() []string
	Failovers() map[string][]string
	SetFailover(ctx context.Context, service string, datacenters []string) error // none: remove it
	OnlyPassing() bool                                                           // DNS omits instances in warning
	// Instances returns what this agent's DNS sees of a service, healthy or not.
	Instances(ctx context.Context, dc, service string) ([]*berth.HealthEntry, error)
}

func errNoFailovers() error {
	return httpError(http.StatusNotFound, "This agent does not support failovers")
}

// placeFailoverList lets ?stale read this agent's replica, although there is a leader.
func placeFailoverList(c *call, to *berth.Route) error {
	to.Leader = to.Leader && !c.form.has("stale")
	return nil
}

// failoverList answers GET /v1/failover.
func failoverList(c *call) (any, error) {
	source := c.s.cfg.Failovers
	if source == nil {
		return []failover.Status{}, nil
	}
	if !source.Known() {
		return nil, httpError(http.StatusServiceUnavailable,
			"This agent has not received the failovers: it needs a server that is up and runs berth 0.3.0 or later")
	}
	all := source.Failovers()
	services := visible(c, slices.Sorted(maps.Keys(all)), func(name string) bool { return c.reads(acl.Service, name) })
	out := make([]failover.Status, len(services))
	for i, service := range services {
		out[i] = c.newFailoverStatus(service, all[service])
	}
	c.countHealthy(out)
	return out, nil
}

// failoverSet answers PUT /v1/failover/<service>.
func failoverSet(c *call) (any, error) {
	if c.s.cfg.Failovers == nil {
		return nil, errNoFailovers()
	}
	var body struct{ Datacenters []string }
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	targets, err := failoverTargets(body.Datacenters, c.s.cfg.Self.Datacenter, c.s.cfg.Failovers.Datacenters())
	if err != nil {
		return nil, err
	}
	service, err := c.writableFailover(targets)
	if err != nil {
		return nil, err
	}
	if err := c.s.cfg.Failovers.SetFailover(c.ctx, service, targets); err != nil {
		return nil, err
	}
	out := []failover.Status{c.newFailoverStatus(service, targets)}
	c.countHealthy(out)
	for _, site := range out[0].Targets {
		if site.Error != "" {
			c.w.Header().Add(headerWarning, plain.Line(site.Datacenter+" cannot be asked now: "+site.Error))
		} else if site.Healthy == 0 {
			c.w.Header().Add(headerWarning, site.Datacenter+" has no healthy instance of "+service+" now")
		}
	}
	c.warnOfAgentsWithoutFailover()
	return out[0], nil
}

// failoverRemove answers DELETE /v1/failover/<service> with whether there was a failover.
func failoverRemove(c *call) (any, error) {
	if c.s.cfg.Failovers == nil {
		return nil, errNoFailovers()
	}
	service, err := c.writableFailover(nil)
	if err != nil {
		return nil, err
	}
	existed := len(c.s.cfg.Failovers.Failovers()[service]) > 0
	return existed, c.s.cfg.Failovers.SetFailover(c.ctx, service, nil)
}

func (c *call) newFailoverStatus(service string, targets []string) failover.Status {
	s := failover.Status{Service: service, Local: failover.Site{Datacenter: c.s.cfg.Self.Datacenter}}
	for _, dc := range targets {
		s.Targets = append(s.Targets, failover.Site{Datacenter: dc})
	}
	return s
}

// countHealthy fills in the health of each site, and where the name leads.
func (c *call) countHealthy(all []failover.Status) {
	ctx, cancel := context.WithTimeout(c.ctx, siteLimit)
	defer cancel()
	byDatacenter := map[string]map[string]*failover.Site{} // so that a silent one does not hold up the others
	for i := range all {
		s := &all[i]
		c.s.countSite(ctx, s.Service, &s.Local)
		for k, site := range s.Targets {
			if byDatacenter[site.Datacenter] == nil {
				byDatacenter[site.Datacenter] = map[string]*failover.Site{}
			}
			byDatacenter[site.Datacenter][s.Service] = &s.Targets[k]
		}
	}
	var datacenters errgroup.Group
	for _, sites := range byDatacenter {
		datacenters.Go(func() error {
			var requests errgroup.Group
			requests.SetLimit(siteRequests)
			for service, site := range sites {
				requests.Go(func() error {
					c.s.countSite(ctx, service, site)
					return nil
				})
			}
			return requests.Wait()
		})
	}
	_ = datacenters.Wait() // the errors are in the sites
	for i, s := range all {
		sites := append([]failover.Site{s.Local}, s.Targets...)
		if k := slices.IndexFunc(sites, func(site failover.Site) bool { return site.Healthy > 0 }); k >= 0 {
			all[i].LeadsTo = sites[k].Datacenter
		}
	}
}

func (s *Server) countSite(ctx context.Context, service string, site *failover.Site) {
	entries, err := s.cfg.Failovers.Instances(ctx, site.Datacenter, service)
	if err != nil {
		if site.Error = err.Error(); ctx.Err() != nil {
			site.Error = fmt.Sprintf("no response within %v", siteLimit)
		}
		return
	}
	onlyPassing := s.cfg.Failovers.OnlyPassing()
	for _, e := range entries {
		status := berth.WorstStatus(e.Checks)
		if status == berth.StatusPassing || status == berth.StatusWarning && !onlyPassing {
			site.Healthy++
		}
	}
}

func (c *call) warnOfAgentsWithoutFailover() {
	var old []string
	for _, m := range c.s.cfg.Store.Members(false) {
		if m.Status != berth.MemberAlive || slices.Contains(strings.Split(m.Tags["features"], ","), failover.Feature) {
			continue
		}
		if !c.reads(acl.Node, m.Name) {
			m.Name = "(hidden by ACLs)"
		}
		old = append(old, m.Name)
	}
	if slices.Sort(old); len(old) > 0 {
		c.w.Header().Add(headerWarning, "these agents are too old to fail over: "+
			plain.Some(slices.Compact(old), 20, plain.Line)+
			"; upgrade them. Clients that follow an old server do not fail over either")
	}
}
