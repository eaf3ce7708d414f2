package resolve

import (
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// fromLoop denies a query that this server has sent to an upstream itself.
func fromLoop(r *request) (Plan, bool) {
	if !r.resolver.forwarder.CameBack(r.q) {
		return Plan{}, false
	}
	return respond(once(r.nxdomain())), true
}

// fromDomainRules claims the domains in dns_config.upstreams and dns_config.local_zones.
func fromDomainRules(r *request) (Plan, bool) {
	switch rule := r.domains.rule; {
	case rule == nil:
		return Plan{}, false
	case rule.index < 0:
		return respond(r.local(r.domains.ruleAt == 0)).matching(rule.text), true
	default:
		return r.forward(rule.index).matching(rule.text), true
	}
}

// fromLinkNames claims the single names that a VPN resolves.
func fromLinkNames(r *request) (Plan, bool) {
	index, ok := r.set.site.names[string(r.q.Name())]
	if !ok || r.q.Labels <= 1 {
		return Plan{}, false
	}
	return r.forward(index), true
}

// fromSiteDomains claims the domains of the host's own networks.
func fromSiteDomains(r *request) (Plan, bool) {
	rule, _ := zoneOf(r.set.site.rules, r.q.Name())
	if rule == nil {
		return Plan{}, false
	}
	return r.forward(rule.index).matching(rule.text), true
}

// fromDefaultUpstreams claims every name.
func fromDefaultUpstreams(r *request) (Plan, bool) { return r.forward(forward.Default), true }

// forward asks the upstreams of a rule, unless the query must not leave this host.
func (r *request) forward(rule int) Plan {
	switch {
	case r.q.Type == dns.TypeANY && !r.set.fwd.ForwardANY:
		return Plan{r.minimalANY(r.q), why{lack: lacksUpstream}}
	case r.q.Type == dns.TypeAAAA && r.set.fwd.FilterAAAA:
		a := r.answer()
		a.Authoritative = false
		return Plan{a, why{lack: lacksUpstream}}
	}
	return Plan{outcome: &Forwarding{Route: forward.Route{Rule: rule}}}
}

// minimalANY answers ANY outside our zones (RFC 8482): ask again over TCP, or HINFO.
func (b *build) minimalANY(q *wire.Query) *response.Response {
	a := b.answer()
	a.Authoritative = false
	if !q.TCP && !q.Loopback {
		a.RetryTCP = true
		return a
	}
	data := append([]byte{7}, "RFC8482\x00"...)
	a.Records = []response.Record{{Body: append(response.Body(dns.TypeHINFO, 3600, len(data)), data...)}}
	return a
}
