package thishost

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/domains"
	"berth/internal/serviceurl"
)

// UserDomains returns the domains beside berth's own that resolvers should send to berth: those of `berth domain`, of
// registrator.allow_hosts and of the gateway. With an error, the list may be incomplete.
func UserDomains(ctx context.Context, agent *client.Client, config apitypes.AgentDebugConfig) (list []string, err error) {
	list, err = addedDomains(ctx, agent)
	add := func(given string) {
		name, err := domains.Parse(strings.Trim(given, ".")) // the names end up in root's files
		if err == nil && !slices.Contains(domains.Shared, name) && !strings.EqualFold(name, strings.Trim(config.DNSDomain, ".")) {
			list = append(list, name)
		}
	}
	for _, name := range config.AllowHosts {
		add(name)
	}
	gateways, noGateways := agent.Stale().Health().Service(ctx, serviceurl.GatewayService, client.CatalogQuery{})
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

func addedDomains(ctx context.Context, agent *client.Client) (names []string, err error) {
	added, err := agent.Domains().List(ctx)
	if client.HasStatus(err, http.StatusNotFound) { // an older agent
		return nil, nil
	}
	for _, d := range added {
		if name, err := domains.Parse(d.Name); err == nil { // as in UserDomains
			names = append(names, name)
		}
	}
	return names, err
}
