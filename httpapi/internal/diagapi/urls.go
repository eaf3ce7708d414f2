package diagapi

import (
	"context"
	"slices"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/serviceurl"
)

// serviceLinks are what the web UI offers for a service.
type serviceLinks struct {
	URL       string `json:",omitempty"` // the best one without a caveat
	ByAddress string `json:",omitempty"`
}

// AgentURLs answers GET /v1/agent/urls with the best URL of each service of this datacenter that has one.
func (h *Handlers) AgentURLs(c *web.Call) (any, error) {
	services, _, err := h.cfg.Store.Services(c.Ctx, replica)
	if err != nil {
		return nil, err
	}
	// A service that has failed over gets the last known instances, so that no silent datacenter delays the list.
	noWait, cancel := context.WithCancel(c.Ctx)
	cancel()
	others := &otherServices{store: h.cfg.Store, call: c}
	proxies, urls := others.proxies(), map[string]any{}
	for service := range services {
		if !c.Reads(acl.Service, service) {
			c.MarkFiltered()
			continue
		}
		if service == berth.ConsulServiceName {
			continue
		}
		entries, _, err := h.cfg.Store.Service(c.Ctx, service, replica)
		if err != nil {
			return nil, err
		}
		in := serviceurl.Input{Name: h.inDomain(service + ".service."), Node: h.cfg.NodeName, Way: h.wayFromHere, Proxies: proxies}
		in.Situation, in.Partial = visibleSituation(c, h.situation(noWait, service, entries))
		links := serviceurl.URLs(in)
		if c.Form.Has("links") {
			offered := serviceLinks{ByAddress: serviceurl.ByAddress(in)}
			if i := slices.IndexFunc(links, func(l serviceurl.Link) bool { return l.Caveat == "" }); i >= 0 {
				offered.URL = links[i].URL
			}
			urls[service] = offered
		} else if len(links) > 0 {
			urls[service] = links[0].URL
		}
	}
	return urls, others.err
}
