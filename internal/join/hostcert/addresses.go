package hostcert

import "slices"

// Sighting is what a leader has seen of a host in one gossip pool.
type Sighting struct {
	Key  PublicKey
	WAN  bool   `json:",omitempty"`
	Addr string `json:",omitempty"` // "": the host has left the pool for good
}

// Locate records sightings. A host that has left loses its server port's address too, so that nobody calls it.
func (r *Roster) Locate(sightings []Sighting) {
	for _, s := range sightings {
		i := slices.IndexFunc(r.Hosts, func(h Host) bool { return h.Key == s.Key })
		if i < 0 {
			continue
		}
		switch h := &r.Hosts[i]; {
		case s.Addr != "" && s.WAN:
			h.WANGossip = s.Addr
		case s.Addr != "":
			h.Gossip, h.Awaited = s.Addr, false
		case s.WAN:
			h.WANGossip, h.WANAddr, h.Awaited = "", "", false
		default:
			h.forgetAddresses()
		}
	}
}

func (h *Host) forgetAddresses() {
	*h = h.Unlocated()
	h.Addr, h.WANAddr = "", ""
}

// IsExpected reports whether the host should be in its LAN pool.
func (h Host) IsExpected() bool { return h.Gossip != "" || h.Awaited }

// Unlocated returns the entry without what leaders have recorded.
func (h Host) Unlocated() Host {
	h.Gossip, h.WANGossip, h.Awaited = "", "", false
	return h
}

func (r *Roster) unlocated() *Roster {
	bare := *r
	bare.Hosts = slices.Clone(r.Hosts)
	for i, h := range bare.Hosts {
		bare.Hosts[i] = h.Unlocated()
	}
	return &bare
}

// Improves reports whether r is a later edition of old, or the same one with the addresses that 0.3.0 has dropped.
func (r *Roster) Improves(old *Roster) bool {
	return r.ID == old.ID && (r.Serial > old.Serial || r.Serial == old.Serial && r.isLocated() && !old.isLocated())
}

// isLocated is false for a roster that a server of 0.3.0 has written.
func (r *Roster) isLocated() bool {
	return slices.ContainsFunc(r.Hosts, func(h Host) bool { return h != h.Unlocated() })
}

// Expected lists the hosts that should be in the LAN pool of a datacenter. r may be nil.
func (r *Roster) Expected(datacenter string) (hosts []Host) {
	if r == nil {
		return nil
	}
	for _, h := range r.Hosts {
		if h.Datacenter == datacenter && h.IsExpected() {
			hosts = append(hosts, h)
		}
	}
	return hosts
}
