package response

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"berth"

	"github.com/miekg/dns"
)

// useLastKnown gives an empty response the records of old, the previous one. It leaves out addresses in bridges that
// were created in between: these are withheld now, or were those of a removed network, and lead to other containers.
func (a *Response) useLastKnown(old *Response) {
	if old == nil || old.Settings.Loaded != a.Settings.Loaded {
		return
	}
	last := *old
	if added := addedBridges(old.Settings.Bridges, a.Settings.Bridges); len(added) > 0 {
		inAdded := func(body []byte) bool { return inBridges(body, added) }
		last.Records, last.Pooled = nil, nil
		for i := range old.Count() {
			if r := old.Record(i); !inAdded(r.Body) && !slices.ContainsFunc(r.Extra, inAdded) {
				last.Records = append(last.Records, *r)
			}
		}
	}
	if last.Count() > 0 {
		last.Settings, last.Version, last.Seen, last.Brief = a.Settings, a.Version, a.Seen, a.Brief
		*a = last
	}
}

// addedBridges returns the bridges of now that before does not have.
func addedBridges(before, now *berth.Bridges) []berth.Bridge {
	if now == nil || now == before {
		return nil
	}
	if before == nil || before.Engine != now.Engine {
		return now.List
	}
	existed := func(b berth.Bridge) bool { return slices.Contains(before.List, b) }
	return slices.DeleteFunc(slices.Clone(now.List), existed)
}

// inBridges reports whether a record's body is an address that one of the bridges uses.
func inBridges(body []byte, bridges []berth.Bridge) bool {
	const dataOffset = 10 // after type, class, TTL and length
	if rrtype := binary.BigEndian.Uint16(body); rrtype != dns.TypeA && rrtype != dns.TypeAAAA {
		return false
	}
	ip, _ := netip.AddrFromSlice(body[dataOffset:])
	return slices.ContainsFunc(bridges, func(b berth.Bridge) bool { return b.Range.Contains(ip) || b.Gateway == ip })
}
