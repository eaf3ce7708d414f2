package thishost

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"berth/internal/client"
	"berth/internal/domains"
	"berth/internal/host/hostdns"
	"berth/internal/reach"
	"berth/internal/wire"
)

// UserDomains returns the domains beside berth's own that resolvers should send to berth: those of `berth domain`, of
// registrator.allow_hosts and of the gateway. With an error, the list may be incomplete.
func UserDomains(ctx context.Context, agent *client.Client, config wire.AgentDebugConfig) (list []string, err error) {
	add := func(given string) {
		name, err := domains.Parse(strings.Trim(given, ".")) // the names end up in root's files
		if err == nil && !slices.Contains(hostdns.SharedDomains, name) && !strings.EqualFold(name, strings.Trim(config.DNSDomain, ".")) {
			list = append(list, name)
		}
	}
	for _, name := range config.AllowHosts {
		add(name)
	}
	added, err := agent.Domains().List(ctx)
	if client.HasStatus(err, http.StatusNotFound) { // an older agent
		err = nil
	}
	for _, d := range added {
		add(d.Name)
	}
	gateways, noGateways := agent.Health().Service(ctx, reach.GatewayService, client.CatalogQuery{})
	for _, gateway := range gateways {
		for name := range gateway.Service.DNSNames() {
			if domain, ok := strings.CutPrefix(name, "*."); ok {
				add(domain)
			}
		}
	}
	slices.Sort(list)
	return slices.Compact(list), errors.Join(err, noGateways)
}
