package diagapi

import (
	"context"
	"slices"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/serviceurl"
)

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
	proxies, urls := others.proxies(), map[string]string{}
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
		if c.Form.Has("no-caveats") {
			links = slices.DeleteFunc(links, func(l serviceurl.Link) bool { return l.Caveat != "" })
		}
		if len(links) > 0 {
			urls[service] = links[0].URL
		}
	}
	return urls, others.err
}
