package dnsmasq

import (
	"cmp"
	"errors"
	"iter"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/text/textfile"
)

// localData has the directives that make records.
type localData struct {
	records    []Record
	hosts      []host
	interfaces []interfaceHost
	synth      []synthDomain

	expandHosts     bool
	domain          string
	rangeDomains    []rangeDomain
	selfMX, localMX bool
	mxTarget        string
}

type host struct {
	name string
	addr netip.Addr
	ttl  int
}

// interfaceHost names the addresses of an interface, or with hostParts others in their subnets.
type interfaceHost struct {
	name, iface string
	family      uint16 // TypeA or TypeAAAA; 0: both
	hostParts   []netip.Addr
}

// rangeDomain is the domain of the hosts in a range.
type rangeDomain struct {
	addrRange
	domain string
}

// UsesInterfaces reports whether Records depends on the addresses of this host.
func (c *Config) UsesInterfaces() bool { return len(c.data.interfaces) > 0 }

// Records returns all local records. hostsFiles yields the lines of HostsFiles. Only the first name
// of an address gets a PTR record.
func (c *Config) Records(hostsFiles iter.Seq2[netip.Addr, []string], own []InterfaceAddr) []Record {
	out := slices.Clone(c.data.records)
	hasPTR, hasMX := map[string]bool{}, map[string]bool{}
	for _, r := range out {
		hasPTR[r.Name] = hasPTR[r.Name] || r.Type == typePTR
		hasMX[r.Name] = hasMX[r.Name] || r.Type == typeMX
	}
	named := map[netip.Addr]bool{}
	add := func(name string, ip netip.Addr, ttl uint32) {
		out = append(out, Record{Name: name, Type: addressType(ip), TTL: ttl, Data: ip.AsSlice()})
		if !named[ip] && !hasPTR[reverseName(ip)] {
			data := appendName(nil, name)
			out = append(out, Record{Name: reverseName(ip), Type: typePTR, TTL: ttl, Data: data})
		}
		named[ip] = true
		if (c.data.selfMX || c.data.localMX) && !hasMX[name] {
			hasMX[name] = true
			out = append(out, c.hostMX(name))
		}
	}
	for _, h := range c.data.interfaces {
		for _, ip := range h.addresses(own) {
			add(h.name, ip, c.LocalTTL)
		}
	}
	for _, h := range c.data.hosts {
		add(h.name, h.addr, c.ttl(h.ttl))
	}
	for ip, names := range hostsFiles {
		for _, text := range names {
			name, err := parseName(text)
			if err != nil {
				continue
			}
			if long, ok := c.data.expand(name, ip); ok {
				add(long, ip, c.LocalTTL)
			}
			add(name, ip, c.LocalTTL)
		}
	}
	return out
}

func (c *Config) hostMX(name string) Record {
	r := Record{Name: name, Type: typeMX, TTL: c.LocalTTL, Target: c.data.mxTarget}
	if c.data.selfMX {
		r.Target = name
	}
	r.Data = appendName([]byte{0, 1}, r.Target)
	return r
}

// expand adds the domain to a plain name of a hosts file.
func (d *localData) expand(name string, ip netip.Addr) (long string, ok bool) {
	if !d.expandHosts || strings.Contains(name, ".") {
		return "", false
	}
	domain := d.domain
	for _, r := range d.rangeDomains { // the last line wins
		if r.contains(ip) {
			domain = r.domain
		}
	}
	long, err := parseName(name + "." + domain)
	return long, domain != "" && err == nil
}

func (h interfaceHost) addresses(own []InterfaceAddr) (addrs []netip.Addr) {
	for _, a := range own {
		ip := a.Prefix.Addr()
		if !a.matches(h.iface) || h.family != 0 && h.family != addressType(ip) ||
			ip.Is6() && ip.IsLinkLocalUnicast() {
			continue
		}
		if h.hostParts == nil {
			addrs = append(addrs, ip)
		}
		for _, part := range h.hostParts {
			if part.Is4() == ip.Is4() {
				addrs = append(addrs, inSubnet(a.Prefix, part))
			}
		}
	}
	return addrs
}

// inSubnet has the network bits of subnet and the other bits of part.
func inSubnet(subnet netip.Prefix, part netip.Addr) netip.Addr {
	network, b := subnet.Addr().AsSlice(), part.AsSlice()
	for bit := range subnet.Bits() {
		mask := byte(0x80) >> (bit % 8)
		b[bit/8] = b[bit/8]&^mask | network[bit/8]&mask
	}
	ip, _ := netip.AddrFromSlice(b)
	return ip
}

// hostRecord keeps the last address of each family, as dnsmasq does.
func (p *parser) hostRecord(l line) error {
	if len(l.raw) < 2 {
		return errors.New("write NAME,ADDRESS")
	}
	var names []string
	var addrs [2]netip.Addr
	ttl := localTTL
	for _, text := range l.fields() {
		ip, err := netip.ParseAddr(text)
		switch {
		case text == "":
			continue
		case isNumber(text):
			ttl, err = parseNumber(text, maxTTL)
		case ip.Is4():
			addrs[0] = ip
		case ip.Is6():
			addrs[1] = ip.WithZone("")
		default:
			text, err = parseName(text)
			names = append(names, text)
		}
		if err != nil {
			return err
		}
	}
	if !addrs[0].IsValid() && !addrs[1].IsValid() {
		p.warn(p.at, "host-record: %q has no IP address", l.value())
	}
	for _, name := range names {
		for _, ip := range addrs {
			if ip.IsValid() {
				p.data.hosts = append(p.data.hosts, host{name, ip, ttl})
			}
		}
	}
	return nil
}

func (p *parser) interfaceName(l line) (err error) {
	f := l.fields()
	iface, family, _ := strings.Cut(field(f, 1), "/")
	families := map[string]uint16{"4": TypeA, "6": TypeAAAA}
	h := interfaceHost{iface: iface, family: families[family]}
	if len(f) != 2 || family != "" && h.family == 0 {
		return errors.New("write NAME,INTERFACE, with /4 or /6 for one family")
	}
	h.name, err = parseName(f[0])
	p.data.interfaces = append(p.data.interfaces, h)
	return err
}

func (p *parser) dynamicHost(l line) (err error) {
	f := l.fields()
	if len(f) < 3 {
		return errors.New("write NAME,ADDRESS,INTERFACE")
	}
	h := interfaceHost{iface: f[len(f)-1], hostParts: []netip.Addr{}}
	for _, text := range f[1 : len(f)-1] {
		if text == "" {
			continue
		}
		ip, err := parseAddr(text)
		if err != nil {
			return err
		}
		h.hostParts = append(h.hostParts, ip)
	}
	h.name, err = parseName(f[0])
	p.data.interfaces = append(p.data.interfaces, h)
	return err
}

// domain reads DOMAIN[,RANGE[,local]]. Without DHCP it matters for expand-hosts and srv-host.
func (p *parser) domain(l line) error {
	f := l.fields()
	if f[0] == "#" {
		at := p.at
		p.searchDomainAt = &at
		return nil
	}
	name, err := parseTarget(strings.TrimLeft(f[0], "."))
	if err != nil {
		return p.ignore("domain="+f[0], "it is not a domain name")
	}
	if field(f, 1) == "" {
		p.data.domain = name
		return nil
	}
	r, rest, err := cutRange(f[1:])
	if err != nil {
		return p.ignore("domain="+l.value(), "name the range of addresses, such as 10.0.0.0/24")
	}
	p.data.rangeDomains = append(p.data.rangeDomains, rangeDomain{r, name})
	if field(rest, 0) == "local" && name != "" {
		prefix, _ := parsePrefix(f[1])
		return p.addReverseServer(prefix, "", name)
	}
	return nil
}

// readSearchDomain takes the domain for domain=# from resolv.conf.
func (p *parser) readSearchDomain() {
	if p.searchDomainAt == nil {
		return
	}
	file := cmp.Or(p.ResolvFile, "/etc/resolv.conf")
	data, _ := ReadFile(file, MaxResolvConf) // no file, no search line
	for line := range strings.Lines(string(textfile.Clean(data))) {
		if f := strings.Fields(line); field(f, 0) == "search" && len(f) > 1 {
			p.data.domain, _ = parseName(f[1])
			return
		}
	}
	p.warn(*p.searchDomainAt, "domain=# is ignored: %s has no search line", file)
}
