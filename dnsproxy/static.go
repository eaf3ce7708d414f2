package dnsproxy

import (
	"net/netip"
	"slices"
	"strings"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// staticData is the records of the configuration and of hosts files. It is replaced as a whole.
type staticData struct {
	names   map[string]*staticName // by lower-cased packed name
	above   map[string]bool        // names that have others below them
	wild    bool                   // there are names that begin with *.
	reverse map[netip.Addr][]string
	trees   []staticTree // longest first
	ttl     uint32
	dnsmasq *dnsmasqZone // comes after all of the above; may be nil
}

type staticName struct {
	addrs []netip.Addr
	cname string
	srvs  []SRV
	txts  []string
	ptr   string
}

// staticTree is a domain that is answered, with all below it, by the same addresses.
type staticTree struct {
	domain
	addrs []netip.Addr
}

// newStatic builds the tables from the configuration and the entries of hosts files.
func newStatic(c *StaticConfig, hosts []hostsEntry) *staticData {
	d := &staticData{names: map[string]*staticName{}, above: map[string]bool{}, reverse: map[netip.Addr][]string{}, ttl: wire.TTL(c.TTL)}
	for name, addrs := range c.Hosts {
		for _, ip := range addrs {
			d.addHost(name, ip)
		}
	}
	for _, h := range hosts {
		for _, name := range h.names {
			if c.Expand != "" && !strings.Contains(strings.TrimSuffix(name, "."), ".") {
				d.addHost(name+"."+c.Expand, h.ip)
			}
			d.addHost(name, h.ip)
		}
	}
	for name, target := range c.CNAMEs {
		d.name(name).cname = target
	}
	for _, srv := range c.SRVs {
		n := d.name(srv.Name)
		n.srvs = append(n.srvs, srv)
	}
	for name, txts := range c.TXTs {
		d.name(name).txts = txts
	}
	for name, target := range c.PTRs {
		if ip, err := netip.ParseAddr(name); err == nil {
			name = wire.NameText(reverseName(ip))
		}
		d.name(name).ptr = target
	}
	for name, addrs := range c.Addresses {
		if dom := newDomain(name); dom.wire != nil {
			d.trees = append(d.trees, staticTree{dom, addrs})
			if len(addrs) > 0 {
				d.addAbove(dom.wire)
			}
		}
	}
	sortLongest(d.trees)
	return d
}

func (d *staticData) addHost(name string, ip netip.Addr) {
	n := d.name(name)
	ip = ip.Unmap().WithZone("")
	if slices.Contains(n.addrs, ip) {
		return
	}
	n.addrs = append(n.addrs, ip)
	if len(d.reverse[ip]) < 8 && !strings.HasPrefix(name, "*.") {
		d.reverse[ip] = append(d.reverse[ip], strings.TrimSuffix(name, "."))
	}
}

// name is the entry of a dotted name, made if need be. The entry of a name that cannot be packed is never found.
func (d *staticData) name(text string) *staticName {
	packed, ok := wire.PackName(text)
	if !ok {
		return &staticName{}
	}
	n := d.names[string(packed)]
	if n == nil {
		n = &staticName{}
		d.names[string(packed)] = n
		d.wild = d.wild || strings.HasPrefix(text, "*.")
		d.addAbove(packed)
	}
	return n
}

// addAbove records that all names above a name exist.
func (d *staticData) addAbove(packed []byte) {
	for packed = packed[1+packed[0]:]; len(packed) > 1 && !d.above[string(packed)]; packed = packed[1+packed[0]:] {
		d.above[string(packed)] = true
	}
}

// find is the entry of a lower-cased wire name: its own, or the wildcard below the longest name above it that exists
// (RFC 4592).
func (d *staticData) find(name []byte) *staticName {
	if n := d.names[string(name)]; n != nil || !d.wild || d.above[string(name)] {
		return n
	}
	for len(name) > 1 {
		name = name[1+name[0]:]
		if n := d.names["\x01*"+string(name)]; n != nil || d.names[string(name)] != nil || d.above[string(name)] {
			return n
		}
	}
	return nil
}

// exists tells whether a lower-cased wire name has records of any type, or names below it.
func (d *staticData) exists(name []byte) bool {
	if d.find(name) != nil || d.above[string(name)] || d.dnsmasq.exists(name) {
		return true
	}
	ip, full, _ := reverseAddr(name)
	return full && len(d.reverse[ip]) > 0
}

// static answers from static data; false: it has no data for the question.
func (b *build) static(q *wire.Query) (plan, bool) {
	d := b.set.static
	if n := d.find(q.Name()); n != nil {
		if p, ok := d.nameAnswer(b, n); ok {
			return p, true
		}
		if q.Labels == 1 || q.Type == dns.TypeA || q.Type == dns.TypeAAAA {
			return plan{answer: b.nodata()}, true
		}
	}
	if q.Type == dns.TypePTR || q.Type == dns.TypeANY {
		if ip, full, ok := reverseAddr(q.Name()); ok && full && len(d.reverse[ip]) > 0 {
			a := b.answer()
			for _, name := range d.reverse[ip] {
				if packed, ok := wire.AppendName(nil, name); ok {
					a.recs = append(a.recs, record{body: nameBody(dns.TypePTR, d.ttl, packed)})
				}
			}
			a.lead = len(a.recs)
			return plan{answer: a}, true
		}
	}
	tree, at := zoneOf(d.trees, q.Name())
	if tree == nil {
		return d.dnsmasq.lookup(b, q)
	}
	b.apex = at
	if len(tree.addrs) == 0 {
		return plan{answer: b.nxdomain()}, true
	}
	return plan{answer: b.address(d.ttl, tree.addrs...)}, true
}

// nameAnswer has the records of a static name that are of the question's type.
func (d *staticData) nameAnswer(b *build, n *staticName) (plan, bool) {
	if n.cname != "" {
		return b.alias(n.cname, d.ttl), true
	}
	a := b.answer()
	is := func(t uint16) bool { return b.qtype == t || b.qtype == dns.TypeANY }
	for _, ip := range n.addrs {
		if ip.Is4() && is(dns.TypeA) || ip.Is6() && is(dns.TypeAAAA) {
			a.recs = append(a.recs, record{body: addressBody(ip, d.ttl)})
		}
	}
	a.partial = true
	if is(dns.TypeTXT) {
		for _, t := range n.txts {
			if body := txtBody(d.ttl, t); body != nil {
				a.recs = append(a.recs, record{body: body})
			}
		}
	}
	if is(dns.TypeSRV) {
		for _, v := range n.srvs {
			if target, ok := wire.AppendName(nil, v.Target); ok {
				a.recs = append(a.recs, record{body: srvBody(d.ttl, uint16(v.Priority), uint16(v.Weight), uint16(v.Port), target)})
			}
		}
	}
	if packed, ok := wire.AppendName(nil, n.ptr); ok && n.ptr != "" && is(dns.TypePTR) {
		a.recs = append(a.recs, record{body: nameBody(dns.TypePTR, d.ttl, packed)})
	}
	return plan{answer: a}, len(a.recs) > 0
}
