package failoverapi

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
	"berth/internal/choice"
	"berth/internal/domains"
	"berth/internal/failover"
	"berth/internal/proxied"
	"berth/internal/text/plain"
)

const (
	siteLimit    = 2 * time.Second // for the health in all other datacenters
	siteRequests = 16              // at a time to each
)

// Failovers keeps the failovers, and knows the instances in other datacenters.
type Failovers interface {
	Known() bool // false: this agent's replica lacks the failovers
	Datacenters() []string
	Failovers() map[string][]string
	SetFailover(ctx context.Context, service string, datacenters []string) error // none: remove it
	// LastKnown returns what DNS knows of a service without a request, with a Standby for each of the datacenters.
	LastKnown(service string, datacenters []string) choice.Situation
	// Instances returns what this agent's DNS sees of a service, healthy or not.
	Instances(ctx context.Context, dc, service string) ([]*berth.HealthEntry, error)
}

// Domains has those of `berth domain`.
type Domains interface {
	Domains() (list []domains.Domain, known bool)
}

func errNoFailovers() error {
	return web.StatusError(http.StatusNotFound, "This agent does not support failovers")
}

// PlaceList lets ?stale read this agent's replica, although there is a leader.
func (h *Handlers) PlaceList(c *web.Call, to *berth.Route) error {
	to.Leader = to.Leader && !c.Form.Has("stale")
	return nil
}

// List answers GET /v1/failover.
func (h *Handlers) List(c *web.Call) (any, error) {
	source := h.cfg.Failovers
	if source == nil {
		return []failover.Status{}, nil
	}
	if !source.Known() {
		return nil, web.StatusError(http.StatusServiceUnavailable,
			"This agent has not received the failovers: it needs a server that is up and runs berth 0.3.0 or later")
	}
	all := source.Failovers()
	services := web.Visible(c, slices.Sorted(maps.Keys(all)), func(name string) bool { return c.Reads(acl.Service, name) })
	return h.failoverStatuses(c, services, all), nil
}

// Set answers PUT /v1/failover/<service>.
func (h *Handlers) Set(c *web.Call) (any, error) {
	if h.cfg.Failovers == nil {
		return nil, errNoFailovers()
	}
	var body apitypes.FailoverRequest
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	targets, err := failoverTargets(body.Datacenters, h.cfg.Datacenter, h.cfg.Failovers.Datacenters())
	if err != nil {
		return nil, err
	}
	service, err := h.writableFailover(c, targets)
	if err != nil {
		return nil, err
	}
	if err := h.cfg.Failovers.SetFailover(c.Ctx, service, targets); err != nil {
		return nil, err
	}
	out := h.failoverStatuses(c, []string{service}, map[string][]string{service: targets})
	for _, site := range out[0].Targets {
		if site.Error != "" {
			c.Writer.Header().Add(web.HeaderWarning, plain.Line(site.Datacenter+" cannot be asked now: "+site.Error))
		} else if site.Healthy == 0 {
			c.Writer.Header().Add(web.HeaderWarning, site.Datacenter+" has no healthy instance of "+service+" now")
		}
	}
	h.warnOfAgentsWithoutFailover(c)
	return out[0], nil
}

// Remove answers DELETE /v1/failover/<service> with whether there was a failover.
func (h *Handlers) Remove(c *web.Call) (any, error) {
	if h.cfg.Failovers == nil {
		return nil, errNoFailovers()
	}
	service, err := h.writableFailover(c, nil)
	if err != nil {
		return nil, err
	}
	existed := len(h.cfg.Failovers.Failovers()[service]) > 0
	return existed, h.cfg.Failovers.SetFailover(c.Ctx, service, nil)
}

// failoverStatuses asks each target now, and decides as DNS does. targets has the datacenters of each of services.
func (h *Handlers) failoverStatuses(c *web.Call, services []string, targets map[string][]string) []failover.Status {
	ctx, cancel := context.WithTimeout(c.Ctx, siteLimit)
	defer cancel()
	out, situations := make([]failover.Status, len(services)), make([]choice.Situation, len(services))
	var requests sync.WaitGroup
	slots := map[string]chan struct{}{} // by datacenter, so that a silent one does not hold up the others
	for i, service := range services {
		situations[i] = h.cfg.Failovers.LastKnown(service, targets[service])
		out[i] = failover.Status{Service: service, Targets: make([]failover.Site, len(targets[service]))}
		for k, dc := range targets[service] {
			if slots[dc] == nil {
				slots[dc] = make(chan struct{}, siteRequests)
			}
			slot := slots[dc]
			requests.Go(func() {
				slot <- struct{}{}
				defer func() { <-slot }()
				out[i].Targets[k] = h.askSite(ctx, service, situations[i].Rules, &situations[i].Standbys[k])
			})
		}
	}
	requests.Wait()
	for i, s := range situations {
		s.Entries = withoutLeftAlone(s.Entries)
		out[i].Local = failover.Site{Datacenter: h.cfg.Datacenter, Healthy: s.Rules.CountHealthy(s.Entries)}
		if site := s.Site(); site != nil {
			out[i].LeadsTo = site.Datacenter
		} else if s.Rules.AnyUsable(s.Entries) {
			out[i].LeadsTo = out[i].Local.Datacenter
		}
	}
	return out
}

// withoutLeftAlone drops the instances whose name leads to an upstream's address, however healthy they are.
func withoutLeftAlone(entries []*berth.HealthEntry) []*berth.HealthEntry {
	return slices.DeleteFunc(slices.Clone(entries), func(e *berth.HealthEntry) bool {
		return e.Service != nil && proxied.LeftAlone(e.Service.Meta)
	})
}

// askSite brings standby up to date, and returns its health.
func (h *Handlers) askSite(ctx context.Context, service string, rules choice.Rules, standby *choice.Standby) failover.Site {
	site := failover.Site{Datacenter: standby.Datacenter}
	entries, err := h.cfg.Failovers.Instances(ctx, site.Datacenter, service)
	switch standby.Reachable = err == nil; {
	case err == nil:
		entries = withoutLeftAlone(entries)
		standby.Entries, site.Healthy = entries, rules.Remote().CountHealthy(entries)
	case ctx.Err() != nil:
		site.Error = fmt.Sprintf("no response within %v", siteLimit)
	default:
		site.Error = err.Error()
	}
	return site
}

func (h *Handlers) warnOfAgentsWithoutFailover(c *web.Call) {
	var old []string
	for _, m := range h.cfg.Store.Members(false) {
		if m.Status != berth.MemberAlive || slices.Contains(strings.Split(m.Tags["features"], ","), failover.Feature) {
			continue
		}
		if !c.Reads(acl.Node, m.Name) {
			m.Name = "(hidden by ACLs)"
		}
		old = append(old, m.Name)
	}
	if slices.Sort(old); len(old) > 0 {
		c.Writer.Header().Add(web.HeaderWarning, "these agents are too old to fail over: "+
			plain.Some(slices.Compact(old), 20, plain.Line)+
			"; upgrade them. Clients that follow an old server do not fail over either")
	}
}
