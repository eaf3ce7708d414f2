package options

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"berth/internal/host/platform"
)

// expand resolves a go-sockaddr template in the value of key; other text stays as it is.
func (l *loader) expand(key, text string) string {
	if !strings.Contains(text, "{{") {
		return strings.TrimSpace(text)
	}
	out, err := l.sources.Host.Template(text)
	if err != nil {
		l.fail("%s: template %q: %v", key, text, err)
		return ""
	}
	switch {
	case strings.TrimSpace(out) != "":
	case l.sources.lenient && key != "bind_addr" && key != "registrator.ip":
		// As Consul's validate does: the file may be meant for a host with other interfaces.
		l.warn("%s: template %q gives no address on this host: no agent can start here", key, text)
	default:
		l.fail("%s: template %q gives no address on this host", key, text)
	}
	return strings.TrimSpace(out)
}

// addr reads the IP address of key. It returns def if key is not set or wrong.
func (l *loader) addr(key, text string, def netip.Addr) netip.Addr {
	if text == "" {
		return def
	}
	s := l.expand(key, text)
	if s == "" {
		return def
	}
	if strings.ContainsAny(s, " \t") {
		l.fail("%s: %q is more than one address: choose one", key, s)
		return def
	}
	a, err := netip.ParseAddr(strings.Trim(s, "[]"))
	if err != nil {
		l.fail("%s: %q is not an IP address", key, s)
		return def
	}
	return a
}

// addrList reads the space-separated addresses of key.
func (l *loader) addrList(key, text string) []netip.Addr {
	var list []netip.Addr
	for s := range strings.FieldsSeq(l.expand(key, text)) {
		a, err := netip.ParseAddr(strings.Trim(s, "[]"))
		if err != nil {
			l.fail("%s: %q is not an IP address", key, s)
			continue
		}
		list = append(list, a)
	}
	return list
}

// expandList splits lists in texts, which may be templates, and removes duplicates.
func (l *loader) expandList(key string, texts []string) []string {
	seen := map[string]bool{}
	var list []string
	for _, text := range texts {
		for s := range strings.FieldsSeq(l.expand(key, text)) {
			if !seen[s] {
				seen[s] = true
				list = append(list, s)
			}
		}
	}
	return list
}

func (l *loader) addresses() {
	a := &l.Addrs
	a.Bind = l.addr("bind_addr", a.BindText, netip.IPv4Unspecified())
	a.Client = l.addrList("client_addr", a.ClientText)
	if len(a.Client) == 0 {
		l.warn("client_addr is empty: HTTP listens only on addresses.http and addresses.https")
	}
	l.Store.Net.BindLAN = l.addr("serf_lan", a.SerfLANText, a.Bind).String()
	l.Store.Net.BindWAN = l.addr("serf_wan", a.SerfWANText, a.Bind).String()
	l.advertise()
	a.HTTP = l.listeners("http", a.HTTPText, l.Ports.HTTP)
	a.HTTPS = l.listeners("https", a.HTTPSText, l.Ports.HTTPS)
	if len(l.HTTP.Open.To) > 0 && l.Ports.HTTP <= 0 && l.Ports.HTTPS <= 0 {
		l.fail("http_config.open_to needs ports.http or ports.https")
	}
	l.dnsListeners()
}

// advertise chooses the addresses at which other agents reach this one.
func (l *loader) advertise() {
	a := &l.Addrs
	given := cmp.Or(a.AdvertiseText, ofFamily(a.Bind, a.AdvertiseIPv4, a.AdvertiseIPv6))
	a.Advertise = l.addr("advertise_addr", given, netip.Addr{})
	unset := !a.Advertise.IsValid()
	if unset {
		a.Advertise = a.Bind
	}
	if unset && a.Bind.IsUnspecified() {
		found, err := l.chooseAddress()
		if err != nil && l.Dev {
			found, err = netip.MustParseAddr("127.0.0.1"), nil
		}
		if err != nil {
			l.fail("%v", err)
		}
		a.Advertise, a.Chosen = found, true
	}
	if a.Advertise.IsValid() && a.Advertise.IsUnspecified() {
		l.fail("advertise_addr: %s is not an address that others can reach", a.Advertise)
	}
	wan := cmp.Or(a.AdvertiseWANText, ofFamily(a.Advertise, a.AdvertiseWANIPv4, a.AdvertiseWANIPv6))
	a.AdvertiseWAN = l.addr("advertise_addr_wan", wan, a.Advertise)
	for tag, text := range map[string]string{
		"lan_ipv4": a.AdvertiseIPv4, "lan_ipv6": a.AdvertiseIPv6, "wan_ipv4": a.AdvertiseWANIPv4, "wan_ipv6": a.AdvertiseWANIPv6,
	} {
		if got := l.addr("tagged address "+tag, text, netip.Addr{}); got.IsValid() {
			l.Node.TaggedAddresses[tag] = got.String()
		}
	}
}

// ofFamily returns v4 or v6, whichever is of the family of like.
func ofFamily(like netip.Addr, v4, v6 string) string {
	if like.Is6() {
		return v6
	}
	return v4
}

// listeners returns the addresses of an HTTP listener. There are none when its port is off and there is no unix socket.
func (l *loader) listeners(name, given string, port int) []string {
	var list []string
	for s := range strings.FieldsSeq(l.expand("addresses."+name, given)) {
		if path, ok := strings.CutPrefix(s, "unix://"); ok {
			if path == "" {
				l.fail("addresses.%s: %q names no file", name, s)
			}
			list = append(list, s)
			continue
		}
		ip, err := netip.ParseAddr(strings.Trim(s, "[]"))
		if err != nil {
			l.fail("addresses.%s: %q is neither an IP address nor unix:///path", name, s)
			continue
		}
		if port > 0 {
			list = append(list, netip.AddrPortFrom(ip, uint16(port)).String())
		}
	}
	if given == "" && port > 0 {
		list = withPort(l.Addrs.Client, port)
	}
	// Both wildcards become the same dual-stack socket, which can be bound only once.
	if suffix := ":" + strconv.Itoa(port); slices.Contains(list, "0.0.0.0"+suffix) {
		list = slices.DeleteFunc(list, func(addr string) bool { return addr == "[::]"+suffix })
	}
	return list
}

func withPort(addrs []netip.Addr, port int) []string {
	list := make([]string, 0, len(addrs))
	for _, a := range addrs {
		list = append(list, net.JoinHostPort(a.String(), strconv.Itoa(port)))
	}
	return list
}

// defaultDNSPort is where DNS listens by default.
const defaultDNSPort = 8600

// dnsListeners returns the addresses that the user asked for, else port 8600 on the client addresses and port 53 on local ones.
func (l *loader) dnsListeners() {
	a, port := &l.Addrs, l.Ports.DNS
	if port < 0 {
		return
	}
	addrs := a.Client
	given := a.DNSText != ""
	if given {
		addrs = l.addrList("addresses.dns", a.DNSText)
	}
	if port > 0 {
		a.DNS = withPort(addrs, port)
		return
	}
	a.DNS = withPort(addrs, defaultDNSPort)
	if given || l.Dev || !platform.Linux { // the resolver of macOS can ask any port, so it needs no port 53
		return
	}
	if a.DNSDenied = !l.sources.Host.LowPorts(); a.DNSDenied {
		return
	}
	bridge := "docker0" // docker may start after this agent
	if ip := dockerBridge(l.sources.Host); ip.IsValid() {
		bridge = ip.String()
	}
	for _, host := range []string{"127.0.0.1", "::1", bridge, a.Advertise.String()} {
		if addr := net.JoinHostPort(host, "53"); !slices.Contains(a.DNSOptional, addr) {
			a.DNSOptional = append(a.DNSOptional, addr)
		}
	}
}
