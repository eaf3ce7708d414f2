package dnsproxy

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"berth"
	"berth/dnsproxy/internal/recent"
	"berth/dnsproxy/wire"
	"berth/internal/choice"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/serviceurl"

	"github.com/miekg/dns"
)

// hostZones has the last two labels of all complete names that containers have asked for, such as example.lan. For names
// outside these zones, which are nearly all, one look into it is enough.
type hostZones struct {
	mu sync.Mutex                      // held while m is replaced
	m  atomic.Pointer[map[string]bool] // by wire name

	recent recent.Names
}

// have tells whether a container may have asked for the name of q.
func (h *hostZones) have(q *wire.Query) bool {
	m := h.m.Load()
	if m == nil {
		return false
	}
	zone := lastTwo(q.Name(), q.Labels)
	return (*m)[string(zone)] || q.Labels > 1 && (*m)[string(zone[1+zone[0]:])] // the latter for *.lan
}

// lastTwo is the last two of a wire name's labels.
func lastTwo(name []byte, labels int) []byte {
	for ; labels > 2; labels-- {
		name = name[1+name[0]:]
	}
	return name
}

// changed adds the zones of new names. Zones without names stay until the whole catalog changes: that costs only time.
func (h *hostZones) changed(changes []berth.Change, view func() View) {
	h.mu.Lock()
	defer h.mu.Unlock()
	zones := map[string]bool{}
	add := func(name string) {
		if v := view(); v != nil {
			h.recent.Update(name, v.Named(name))
		}
		if packed, ok := wire.PackName(strings.TrimPrefix(name, "*.")); ok {
			zones[string(lastTwo(packed, len(wire.SplitName(packed))))] = true
		}
	}
	whole := false
	for _, c := range changes {
		switch {
		case c.Host != "":
			add(c.Host)
		case c.All && !whole:
			whole = true
			if v := view(); v != nil {
				for _, name := range slices.AppendSeq(h.recent.All(), v.Hosts()) {
					add(name)
				}
			}
		}
	}
	old := h.m.Load()
	if !whole && len(zones) == 0 || old == nil && len(zones) == 0 {
		return
	}
	if !whole && old != nil {
		maps.Copy(zones, *old)
	}
	h.m.Store(&zones)
}

// host answers a complete name that a container has asked for, as its service would be answered. The longest name wins;
// labels left of it are tags. _name._proto.shop.example.lan has only the instances whose port serves that. Names such
// as wpad.lan, by which programs find their settings, are for no container.
func (z *zones) host(b *build, labels []string) (plan, bool) {
	v := z.view()
	srv, labels := cutSRVService(labels)
	switch {
	case v == nil || b.set.exclude[labels[0]] || isAttribute(labels, b.qtype):
		return plan{}, false
	case !v.Synced():
		return plan{answer: b.servfail(dns.ExtendedErrorCodeNotReady)}, hadHost(v, labels) || z.reserved(labels)
	}
	for i := range labels {
		name := strings.Join(labels[i:], ".") + "."
		if i > 0 {
			if services := v.Named("*." + name); len(services) > 0 {
				return b.fromHost(v, "*."+name, services[0], "", srv), true
			}
		}
		services := v.Named(name)
		if len(services) == 0 {
			continue
		}
		tag := strings.Join(labels[:i], ".")
		p := b.fromHost(v, name, services[0], tag, srv)
		if i > 0 && p.answer != nil && p.answer.rcode == dns.RcodeNameError && !p.answer.empty {
			break // no instance has the tag: the name may exist elsewhere
		}
		return p, true
	}
	if z.reserved(labels) {
		return plan{answer: b.nxdomain(), once: true}, true
	}
	return plan{}, false
}

// isAttribute reports whether a query is for a record such as _acme-challenge or _dmarc. Those are the domain's own, also
// below a container's wildcard.
func isAttribute(labels []string, qtype uint16) bool {
	return qtype != dns.TypeA && qtype != dns.TypeAAAA && qtype != dns.TypeSRV &&
		slices.ContainsFunc(labels, func(label string) bool { return strings.HasPrefix(label, "_") })
}

// reserved reports whether upstreams must not answer a name, because a container has it or has just had it. That holds for
// the gateway and below the domains of `berth domain`. Elsewhere a container may only stand in for a host of the site.
func (z *zones) reserved(labels []string) bool {
	for i := range labels {
		name := strings.Join(labels[i:], ".")
		if i > 0 {
			name = "*." + name
		}
		if z.reserves(name + ".") {
			return true
		}
	}
	return false
}

// reserves is reserved for a name or wildcard as a container has it.
func (z *zones) reserves(name string) bool {
	switch service := z.hosts.recent.Service(name); {
	case service == "":
		return false
	case service == serviceurl.GatewayService, !z.hasCatalog(): // without which the domains are not known either
		return true
	}
	name = strings.TrimSuffix(name, ".")
	return z.domains != nil && slices.ContainsFunc(z.domains(), func(d domains.Domain) bool { return d.Has(name) })
}

// ReservedHosts returns the containers' host names that are not forwarded, even if they have no instance now.
func (s *Server) ReservedHosts() []string {
	return slices.DeleteFunc(s.zones.hosts.recent.All(), func(name string) bool { return !s.zones.reserves(name) })
}

// Hidden says why the complete name of a container is not answered although the container has it, or "".
func (s *Server) Hidden(name string) string {
	set := s.zones.set.Load()
	packed, ok := wire.PackName(name)
	if !ok {
		return ""
	}
	tree, _ := set.static.trees.find(packed)
	switch {
	case tree != nil || set.static.find(packed) != nil:
		return "a static record or a hosts file has the name"
	case set.exclude[wire.SplitName(packed)[0]]:
		return "dns_config.short_names_exclude has its first part"
	}
	return ""
}

// fromHost answers with the instances of a service that have the name themselves: containers of one image are one service
// unless their labels say otherwise. If none has it, other services' instances say that the name leads to the service.
func (b *build) fromHost(v View, name, service, tag string, srv srvService) plan {
	service = strings.ToLower(service)
	entries, pending := b.failOver(service, tag, v.Service(service))
	if pending != nil {
		return plan{pending: pending, build: b.clone()}
	}
	var own []*berth.HealthEntry
	for _, e := range entries {
		if e.Service.HasDNSName(name) {
			own = append(own, e)
		}
	}
	if len(own) == 0 {
		own = entries
	}
	rules := b.rules()
	own = proxied.Serving(own, func(e *berth.HealthEntry) bool { return rules.Health(e) == choice.Healthy })
	serving := srv.filter(own)
	if len(serving) == len(entries) {
		return b.fromRows(&catalogName{kind: kindService, name: service, tag: tag}, rows{instances: entries})
	}
	if !anyTagged(serving, tag) && anyTagged(own, tag) {
		return plan{answer: b.nodata()} // the name is the container's, so no upstream is asked
	}
	return b.service(serving, tag, b.serviceTTL(service, entries))
}
