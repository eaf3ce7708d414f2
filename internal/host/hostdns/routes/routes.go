// Package routes makes systemd-resolved send the user's domains and the containers' host names to berth.
//
// resolved queries only the servers whose domain matches a name best. Its global domains change only at a restart, during
// which lookups fail. So the routes are the domains of a link, which change at once and are not written to disk.
package routes

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/domains"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
)

const (
	// Max is half of the 256 domains that resolved allows a link, since it adds the new ones before it drops the old.
	Max = 128
	// maxFile bounds what root reads of the agent's.
	maxFile = 16 << 20
)

// served is the part of the standby's rules that names what the agent serves.
type served struct {
	Addrs   []string // that the agent has bound
	Domains []string // of `berth domain`
	Hosts   []string // the containers' host names, live ones first; a wildcard begins with "*."
}

// read returns what the agent serves. Root acts on it, so the agent's file is not trusted.
func read(h *hostdns.Host) (s served, err error) {
	file, err := hostfile.ReadUpTo(h.Path(hostdns.StandbyRules), maxFile) // a link has no data
	if err == nil {
		err = json.Unmarshal(file.Data, &s)
	}
	if err != nil {
		return served{}, fmt.Errorf("read %s: %w", hostdns.StandbyRules, err)
	}
	return s, nil
}

// Update makes a running resolved route the agent's names.
func Update(ctx context.Context, h *hostdns.Host, r *record.Record, at netip.AddrPort) error {
	s, err := read(h)
	if err != nil {
		return err
	}
	if r.Wrote(hostdns.LinkUnit) {
		return s.routeUnused(ctx, h)
	}
	return set(ctx, h, at, s.routes(resolvconf.Read(h.Path(hostdns.ResolvedReal)).Domains()))
}

// Missing returns the agent's host names that have no route, or a shorter one than a search domain.
func Missing(h *hostdns.Host, inForce, search []string) (names []string) {
	s, _ := read(h) // what this user cannot read is not examined
	for _, host := range s.Hosts {
		name, err := domains.Parse(strings.TrimPrefix(host, "*."))
		if err == nil && match(name, inForce) < max(1, match(name, search)) {
			names = append(names, name)
		}
	}
	return names
}

// match returns the length of the longest domain that is the name or contains it, or 0.
func match(name string, list []string) (length int) {
	for _, domain := range list {
		if strings.HasSuffix("."+name, "."+domain) {
			length = max(length, len(domain))
		}
	}
	return length
}

// routes has whole domains first, because they also cover the names that are new, or beyond Max. For a search domain,
// resolved then queries both berth and that link's server. A route for the name itself leaves only berth.
func (s served) routes(search []string) (list []string) {
	add := func(given string) {
		if name, err := domains.Parse(given); err == nil && len(list) < Max && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	for _, domain := range s.Domains {
		add(domain)
	}
	for _, domain := range search {
		if slices.ContainsFunc(s.Hosts, func(host string) bool { return isBelow(host, domain) }) {
			add(domain)
		}
	}
	var alone, covered []string
	for _, host := range s.Hosts {
		if slices.ContainsFunc(list, func(domain string) bool { return isBelow(host, domain) }) {
			covered = append(covered, host)
		} else {
			alone = append(alone, host)
		}
	}
	for _, host := range slices.Concat(alone, covered) {
		add(strings.TrimPrefix(host, "*."))
	}
	slices.Sort(list)
	return list
}

func isBelow(host, domain string) bool { return strings.HasSuffix(host, "."+domain+".") }
