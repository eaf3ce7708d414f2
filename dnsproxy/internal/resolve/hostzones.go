package resolve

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
	"berth/internal/proxied"
	"berth/internal/serviceurl"
)

// hostZones has the last two labels of all complete names that containers have asked for, such as example.lan. For names
// outside these zones, which are nearly all, one look into it is enough.
type hostZones struct {
	mu          sync.Mutex                      // held while m is replaced
	m           atomic.Pointer[map[string]bool] // by wire name
	rebuiltSize int                             // of m when it last had only zones with names; mu guards it

	recent recent.Names
	hostDomains
}

// have tells whether a container may have asked for the name of q.
func (h *hostZones) have(q *wire.Query) bool {
	if h.addedAt(q.Name()) > 0 {
		return true
	}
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

// SpareZones keeps a small set of zones from being rebuilt often.
const SpareZones = 256

// changed adds the zones of new names. Zones without names stay until the set has doubled, or the whole catalog changes.
func (h *hostZones) changed(changes []berth.Change, view func() View, remoteHosts func() map[string]string, rules choice.Rules) {
	h.mu.Lock()
	defer h.mu.Unlock()
	zones := map[string]bool{}
	add := func(name string) {
		if v := view(); v != nil && v.Synced() { // before that, a server replays the past
			h.note(v, name, rules)
		}
		if packed, ok := wire.PackName(strings.TrimPrefix(name, "*.")); ok {
			zones[string(lastTwo(packed, len(wire.SplitName(packed))))] = true
		}
	}
	old := h.m.Load()
	if old != nil && len(*old) > 2*h.rebuiltSize+SpareZones {
		changes = append(slices.Clip(changes), berth.Change{All: true})
	}
	whole := false
	for _, c := range changes {
		switch {
		case c.Host != "":
			add(c.Host)
		case (c.All || c.Domains) && !whole:
			whole = true
			for name := range remoteHosts() {
				add(name)
			}
			if v := view(); v != nil {
				for _, name := range slices.AppendSeq(h.recent.All(), v.Hosts()) {
					add(name)
				}
			}
		case strings.Contains(c.Service, ".") && h.readsLabels(c.Service+"."):
			add(c.Service + ".") // an instance may have got its verdict, or have become healthy
		}
	}
	if !whole && len(zones) == 0 || old == nil && len(zones) == 0 {
		return
	}
	if whole {
		h.rebuiltSize = len(zones)
	} else if old != nil {
		maps.Copy(zones, *old)
	}
	h.m.Store(&zones)
}

// note records who claims a name now. A name that a proxy has failed to serve ends with its last claim.
func (h *hostZones) note(v View, name string, rules choice.Rules) {
	claim, services := h.recent.Claim(name), v.Named(name)
	own := holders(v.Service(strings.TrimSuffix(name, ".")), name)
	if len(services) > 0 {
		claim = recent.Claim{Service: services[0], Label: fromLabels(v, name, services[0]), Added: h.isAdded(name)}
	}
	if len(own) > 0 {
		claim.Place = placeOf(own[0])
	}
	onlyPaths := claim.Label && h.needsProof(name) && !slices.ContainsFunc(own, hasRoot)
	switch {
	case claim.Label && !h.mayReserve(name, own, rules), len(services) == 0 && h.disproved(v, name):
		h.recent.Forget(name)
	case len(services) > 0 && !onlyPaths:
		h.recent.Hold(name, claim)
	default:
		h.recent.Release(name)
	}
}

func hasRoot(e *berth.HealthEntry) bool { return proxied.HasRoot(e.Service.Meta) }

// mayReserve reports whether a name in proxy labels may hide an upstream's address while it has no usable instance. A
// proven one must have been served whole first.
func (h *hostZones) mayReserve(name string, own []*berth.HealthEntry, rules choice.Rules) bool {
	if !h.needsProof(name) {
		return h.readsLabels(name)
	}
	served := slices.ContainsFunc(own, func(e *berth.HealthEntry) bool {
		return !proxied.ServesAPart(e) && (rules.Health(e) == choice.Healthy || proxied.StillRouted(e))
	})
	return served || !serviceurl.IsWildcard(name) && h.recent.Claim(name).Service != ""
}
