package main

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"berth/internal/problems"
)

// firewallProblems probes this host's firewall, which its agent lacks the permissions for. datacenter may be "" for all.
func (e *env) firewallProblems(datacenter string) []problems.Problem {
	api, local := e.agent.LocalPort()
	if !local {
		return nil
	}
	h, ctx, stop := e.host()
	defer stop()
	why, remedy, noDNS := h.Blocked(ctx, api)
	if why == "" {
		return nil
	}
	self := e.agentSelf(ctx).Config
	if datacenter != "" && datacenter != self.Datacenter {
		return nil
	}
	kind := problems.KindFirewall
	if noDNS {
		kind = problems.KindFirewallDNS
	}
	return []problems.Problem{kind.New(problems.Problem{
		Datacenter: self.Datacenter, Node: self.NodeName, Why: why, Remedy: "On that host, " + remedy, Since: time.Now(),
	}, self.NodeName)}
}

// agentSelf is empty without an agent or a token.
func (e *env) agentSelf(ctx context.Context) selfResponse {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	self, _ := e.self(ctx)
	return self
}

// localInstances is hostdns.Host.Instances.
func (e *env) localInstances(ctx context.Context) (advertised netip.Addr, instances []netip.AddrPort) {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	advertised, _ = netip.ParseAddr(e.agentSelf(ctx).Member.Addr)
	var services map[string]struct {
		Address string
		Port    uint16
	}
	_ = e.agent.Get(ctx, "/v1/agent/services", nil, &services) // then none is probed
	for _, s := range services {
		if ip, err := netip.ParseAddr(cmp.Or(s.Address, advertised.String())); err == nil && s.Port != 0 {
			instances = append(instances, netip.AddrPortFrom(ip, s.Port))
		}
	}
	return advertised, instances
}
