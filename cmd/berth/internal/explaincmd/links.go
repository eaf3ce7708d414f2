package explaincmd

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/domains"
	"berth/internal/serviceurl"
)

// linksOf returns the URLs of a report. An older agent sends no list, and has at most one URL.
func linksOf(r *serviceurl.Report) []serviceurl.Link {
	if gateway := r.Clients[len(r.Clients)-1].GatewayURL(); len(r.URLs) == 0 && gateway != "" {
		return []serviceurl.Link{{URL: gateway, Via: serviceurl.ViaGateway}}
	}
	return r.URLs
}

// addLinks adds the service's other URLs to the verdict on its own name. If that has none, the best takes its place.
// On the agent's host, only those count that nothing contradicts.
func (v *verdict) addLinks(ctx context.Context, r *serviceurl.Report, probes [][]probe, local bool) {
	links := linksOf(r)
	faults := make([]string, len(links))
	var wg sync.WaitGroup
	for i, l := range links {
		if local && l.Host != r.Name {
			wg.Go(func() { faults[i] = linkFault(ctx, l, probes) })
		}
	}
	wg.Wait()
	for i, l := range links {
		switch {
		case faults[i] != "":
			v.linkFaults = append(v.linkFaults, faults[i])
		case l.Host == r.Name && v.URL == "":
		case serviceurl.IsWildcard(l.Host) && len(v.urls) == 0 && v.URL == "": // it cannot be called
		default:
			v.urls = append(v.urls, l.URL)
			v.viaProxy = v.viaProxy || l.Host != r.Name && l.Via != serviceurl.ViaHosts
		}
	}
	if v.URL == "" && len(v.urls) > 0 {
		v.URL, v.NoURL, v.notDirect, v.direct = v.urls[0], "", v.NoURL, ""
	}
}

// dropDoubtful removes the URLs that have a caveat. The last URL stays, and its caveat is returned.
func (v *verdict) dropDoubtful(links []serviceurl.Link) (caveats []string) {
	for _, l := range slices.Backward(links) {
		if l.Caveat == "" {
			continue
		}
		v.urls = slices.DeleteFunc(v.urls, func(url string) bool { return url == l.URL })
		if v.URL == l.URL && len(v.urls) > 0 {
			v.URL = v.urls[0]
		} else if v.URL == l.URL {
			caveats = append(caveats, l.Caveat)
		}
	}
	return caveats
}

// useHostName makes the verdict one on a name in SERVICE_HOSTS of a service on port 443. There the name selects the
// certificate, and at a proxy the application, so the service's other URLs are no substitute.
func (v *verdict) useHostName(e *cli.Env, name string, probes [][]probe, local bool) {
	if serviceurl.IsWildcard(name) || keepsCatalogURL(e, name) {
		return
	}
	r, err := inventory.Resolve(e, name)
	l := serviceurl.Link{URL: "https://" + name, Via: serviceurl.ViaHosts, Host: name, Port: 443, A: recordsOf(r)}
	untried := v.untried
	*v = verdict{urls: v.urls}
	if e.Brief() { // it would begin with the first of them
		v.urls = nil
	}
	if err == nil && len(l.A) == 0 {
		v.NoURL = name + " has no address now: " + seeResolve(name) + "."
	} else if local {
		v.NoURL = linkFault(e.Ctx, l, probes)
	}
	if v.NoURL == "" {
		v.URL, v.untried = l.URL, untried
	}
}

// checkHostName warns if this host does not get berth's addresses for a name that is in none of the service's URLs.
func (v *verdict) checkHostName(e *cli.Env, name string, r *serviceurl.Report) {
	if slices.ContainsFunc(linksOf(r), func(l serviceurl.Link) bool { return l.Host == name }) {
		return
	}
	if dns, err := inventory.Resolve(e, name); err == nil && len(dns.Answers) > 0 {
		if fault := resolverFault(e.Ctx, name, serviceurl.Client{A: recordsOf(dns)}); fault != "" {
			v.linkFaults = append(v.linkFaults, fault)
		}
	}
}

// keepsCatalogURL reports whether a script of 0.5.0 may read the URL. That release has no domain with proof.
func keepsCatalogURL(e *cli.Env, name string) bool {
	if e.Brief() {
		return false
	}
	list, _ := e.Agent.Domains().List(e.Ctx) // an older agent has none
	return !domains.NeedsProof(list, name)
}

// linkFault says why a URL does not work from this host, or returns "". instances are the probes of the service.
func linkFault(ctx context.Context, l serviceurl.Link, instances [][]probe) string {
	if l.Via == serviceurl.ViaGateway && !slices.ContainsFunc(slices.Concat(instances...), func(p probe) bool { return !p.failed }) {
		return l.URL + " leads to the gateway, but no instance behind it accepts a connection from this host."
	}
	if len(l.A) == 0 {
		return ""
	}
	if fault := resolverFault(ctx, l.Host, serviceurl.Client{A: l.A, MoreA: l.MoreA}); fault != "" {
		return fault + " Then call " + l.URL
	}
	for _, ip := range l.A {
		address := net.JoinHostPort(ip, strconv.Itoa(l.Port))
		if p := probeLink(ctx, l, address, instances); p.failed {
			return fmt.Sprintf("From this host, %s fails at %s: %s.", l.URL, address, p.result)
		}
	}
	return ""
}

// probeLink connects to a proxy. A name of SERVICE_HOSTS leads to the instances, which have had their turn.
func probeLink(ctx context.Context, l serviceurl.Link, address string, instances [][]probe) probe {
	if l.Via != serviceurl.ViaHosts {
		return probeRoute(ctx, serviceurl.Route{Address: address})
	}
	for _, p := range slices.Concat(instances...) {
		if p.address == address {
			return p
		}
	}
	return probe{}
}
