package resolve

import (
	"net/netip"
	"slices"
	"sort"
	"strings"
	"time"

	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// StaticOptions has the records of dnsproxy.StaticConfig, which describes them.
type StaticOptions struct {
	Hosts, Addresses map[string][]netip.Addr
	CNAMEs, PTRs     map[string]string
	TXTs             map[string][]string
	SRVs             []SRV
	Expand           string
	TTL              time.Duration
}

// SRV is a static SRV record.
type SRV struct {
	Name, Target           string
	Port, Priority, Weight int
}

// Static is the records of the configuration and of hosts files. It is replaced as a whole.
type Static struct {
	names   map[string]*staticName // by lower-cased packed name
	above   map[string]bool        // names that have others below them
	wild    bool                   // there are names that begin with *.
	reverse map[netip.Addr][]string
	trees   zoneIndex[staticTree]
	ttl     uint32
	dnsmasq *dnsmasqZone // comes after all of the above; may be nil
}

type staticName struct {
	addrs []netip.Addr // sorted, so IPv4 comes first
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

// NewStatic builds the tables from the configuration and the entries of hosts files.
func NewStatic(c *StaticOptions, hosts []HostsEntry) *Static {
	d := &Static{names: map[string]*staticName{}, above: map[string]bool{}, reverse: map[netip.Addr][]string{}, ttl: wire.TTL(c.TTL)}
	for name, addrs := range c.Hosts {
		for _, ip := range addrs {
			d.addHost(name, ip)
		}
	}
	for _, h := range hosts {
		for _, name := range h.Names {
			if c.Expand != "" && !strings.Contains(strings.TrimSuffix(name, "."), ".") {
				d.addHost(name+"."+c.Expand, h.IP)
			}
			d.addHost(name, h.IP)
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
	for _, n := range d.names {
		slices.SortFunc(n.addrs, netip.Addr.Compare)
		n.addrs = slices.Compact(n.addrs)
	}
	var trees []staticTree
	for name, addrs := range c.Addresses {
		if dom := newDomain(name); dom.wire != nil {
			trees = append(trees, staticTree{dom, addrs})
			if len(addrs) > 0 {
				d.addAbove(string(dom.wire))
			}
		}
	}
	d.trees = indexZones(trees)
	return d
}

func (d *Static) addHost(name string, ip netip.Addr) {
	n := d.name(name)
	ip = ip.Unmap().WithZone("")
	n.addrs = append(n.addrs, ip)
	name, known := strings.TrimSuffix(name, "."), d.reverse[ip]
	same := func(other string) bool { return strings.EqualFold(other, name) }
	if len(known) < maxPointers && !strings.HasPrefix(name, "*.") && !slices.ContainsFunc(known, same) {
		d.reverse[ip] = append(known, name)
	}
}

// name is the entry of a dotted name, made if need be. The entry of a name that cannot be packed is never found.
func (d *Static) name(text string) *staticName {
	packed, ok := wire.PackName(text)
	if !ok {
		return &staticName{}
	}
	n := d.names[string(packed)]
	if n == nil {
		n = &staticName{}
		key := string(packed)
		d.names[key] = n
		d.wild = d.wild || strings.HasPrefix(text, "*.")
		d.addAbove(key)
	}
	return n
}

// addAbove records that all names above a name exist.
func (d *Static) addAbove(packed string) {
	for packed = packed[1+packed[0]:]; len(packed) > 1 && !d.above[packed]; packed = packed[1+packed[0]:] {
		d.above[packed] = true
	}
}

// find is the entry of a lower-cased wire name: its own, or the wildcard below the longest name above it that exists
// (RFC 4592).
func (d *Static) find(name []byte) *staticName {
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
func (d *Static) exists(name []byte) bool {
	if d.find(name) != nil || d.above[string(name)] || d.dnsmasq.exists(name) {
		return true
	}
	ip, full, _ := reverseAddr(name)
	return full && len(d.reverse[ip]) > 0
}

// fromStatic claims the queries that dns_config.static or a hosts file has data for.
func fromStatic(r *request) (Plan, bool) {
	b, q, d := &r.build, r.q, r.set.Static
	if n := d.find(q.Name()); n != nil {
		if p, ok := d.nameAnswer(b, n); ok {
			return p, true
		}
		if q.Labels == 1 || q.Type == dns.TypeA || q.Type == dns.TypeAAAA {
			return respond(b.nodata()), true
		}
	}
	if q.Type == dns.TypePTR || q.Type == dns.TypeANY {
		if ip, full, ok := reverseAddr(q.Name()); ok && full && len(d.reverse[ip]) > 0 {
			a := b.answer()
			for _, name := range d.reverse[ip] {
				if packed, ok := wire.AppendName(nil, name); ok {
					a.Records = append(a.Records, response.Record{Body: response.NameBody(dns.TypePTR, d.ttl, packed)})
				}
			}
			a.Lead = len(a.Records)
			return respond(a), true
		}
	}
	tree, at := d.trees.find(q.Name())
	if tree == nil {
		return Plan{}, false
	}
	b.apex = at
	if len(tree.addrs) == 0 {
		return respond(b.nxdomain()).matching(tree.text), true
	}
	return respond(b.address(d.ttl, tree.addrs...)).matching(tree.text), true
}

// nameAnswer has the records of a static name that are of the question's type.
func (d *Static) nameAnswer(b *build, n *staticName) (Plan, bool) {
	if n.cname != "" {
		return b.alias(n.cname, d.ttl), true
	}
	a := b.answer()
	is := func(t uint16) bool { return b.qtype == t || b.qtype == dns.TypeANY }
	firstV6 := sort.Search(len(n.addrs), func(i int) bool { return n.addrs[i].Is6() })
	if is(dns.TypeA) {
		a.AddAddresses(n.addrs[:firstV6], d.ttl)
	}
	if is(dns.TypeAAAA) {
		a.AddAddresses(n.addrs[firstV6:], d.ttl)
	}
	a.Partial = true
	if is(dns.TypeTXT) {
		for i := range response.Spread(len(n.txts), response.MaxRecords) {
			if body := response.TXTBody(d.ttl, n.txts[i]); body != nil {
				a.Records = append(a.Records, response.Record{Body: body})
			}
		}
	}
	if is(dns.TypeSRV) {
		for i := range response.Spread(len(n.srvs), response.MaxRecords) {
			v := n.srvs[i]
			if target, ok := wire.AppendName(nil, v.Target); ok {
				a.Records = append(a.Records, response.Record{Body: response.SRVBody(d.ttl, uint16(v.Priority), uint16(v.Weight), uint16(v.Port), target)})
			}
		}
	}
	if packed, ok := wire.AppendName(nil, n.ptr); ok && n.ptr != "" && is(dns.TypePTR) {
		a.Records = append(a.Records, response.Record{Body: response.NameBody(dns.TypePTR, d.ttl, packed)})
	}
	return respond(a), len(a.Records) > 0
}

// HostsEntry is one line of a hosts file.
type HostsEntry struct {
	IP    netip.Addr
	Names []string
}
