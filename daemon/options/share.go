package options

import (
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"berth"
	"berth/agent"
	"berth/internal/host/sockets"
	"berth/internal/text/redact"
	"berth/registrator"
	"berth/store"
)

// share sets options that several parts need.
func (c *Config) share() {
	n, a := c.Node, c.Addrs
	s := &c.Store
	s.NodeName, s.NodeID, s.Datacenter, s.DataDir, s.Version = n.Name, n.ID, n.Datacenter, n.DataDir, c.Version
	s.NodeMeta, s.TaggedAddresses, s.Autopilot = n.Meta, n.TaggedAddresses, &c.Autopilot
	s.ACL.Mode, s.ACL.Primary, s.ACL.InitialToken = c.ACL.Mode(), n.PrimaryDatacenter, c.ACL.Tokens.InitialManagement
	s.Net.BindAddr, s.Net.AdvertiseAddr, s.Net.AdvertiseAddrWAN = a.Bind.String(), a.Advertise.String(), a.AdvertiseWAN.String()
	s.Net.ServerPort, s.Net.LANPort, s.Net.WANPort = c.Ports.Server, c.Ports.SerfLAN, c.Ports.SerfWAN

	h := &c.HTTP
	h.Addrs, h.TLSAddrs, h.Dev, h.SessionTTLMin, h.DisableCoordinates = a.HTTP, a.HTTPS, c.Dev, s.SessionTTLMin, s.NoCoordinates

	d := &c.DNS
	d.Addrs, d.OptionalAddrs, d.Datacenter, d.NodeName, d.AdvertiseAddr = a.DNS, a.DNSOptional, n.Datacenter, n.Name, a.Advertise
	d.Forward.DefaultPolicy = !c.given.Has("dns_config.recursor_strategy")
	d.Forward.StrictBogusPriv = c.given.Has("dns_config.bogus_priv")
	d.Forward.StrictDomainNeeded = c.given.Has("dns_config.domain_needed")

	r := &c.Registrator.Config
	r.Node, r.DataDir, r.AllowLoopback, r.Own = n.Name, n.DataDir, a.Advertise.IsLoopback(), c.ownSockets()
	r.NodeAddress, r.NodeAddress6 = c.ipv4(), c.ipv6()

	ag := &c.Checks.Config
	ag.Node, ag.Datacenter, ag.Address, ag.DataDir, ag.Own = n.Name, n.Datacenter, a.Advertise.String(), n.DataDir, r.Own
	ag.NodeMeta, ag.TaggedAddresses = c.nodeMeta(), c.taggedAddresses()
	if c.Registrator.Enabled { // its entries stay in the catalog until it has handed over its first set
		ag.Sources = []string{berth.SourceDocker}
	}
}

// taggedAddresses and nodeMeta are for the node's row. They include what the leader adds when the node joins, so that the row is the
// same whichever of the two writes last.
func (c *Config) taggedAddresses() map[string]string {
	m := map[string]string{}
	for tag, addr := range map[string]netip.Addr{"lan": c.Addrs.Advertise, "wan": c.Addrs.AdvertiseWAN} {
		family := "_ipv4"
		if addr.Unmap().Is6() {
			family = "_ipv6"
		}
		m[tag], m[tag+family] = addr.String(), addr.String()
	}
	maps.Copy(m, c.Node.TaggedAddresses)
	return m
}

func (c *Config) nodeMeta() map[string]string {
	m := map[string]string{"consul-network-segment": "", berth.MetaNodeVersion: c.Version}
	maps.Copy(m, c.Node.Meta)
	return m
}

// ownSockets finds out whether this agent itself listens at an address.
func (c *Config) ownSockets() func(network string, addr netip.AddrPort) bool {
	own := sockets.Own{Advertised: []netip.Addr{c.Addrs.Advertise, c.Addrs.AdvertiseWAN}}
	for _, p := range []int{c.Ports.Server, c.Ports.SerfLAN, c.Ports.SerfWAN} {
		own.Ports = append(own.Ports, uint16(max(p, 0)))
	}
	for _, addr := range slices.Concat(c.Addrs.HTTP, c.Addrs.HTTPS, c.Addrs.DNS, c.Addrs.DNSOptional) {
		_, port, _ := net.SplitHostPort(addr)
		if p, err := strconv.ParseUint(port, 10, 16); err == nil {
			own.Ports = append(own.Ports, uint16(p))
		}
	}
	return own.Has
}

// ipv4 is the host's IPv4 address for containers' services, the advertised one if there is none.
func (c *Config) ipv4() func() netip.Addr {
	a := c.Addrs.Advertise
	if other, err := netip.ParseAddr(c.Node.TaggedAddresses["lan_ipv4"]); a.Is6() && err == nil { // of advertise_addr_ipv4
		a = other
	}
	return func() netip.Addr { return a }
}

// ipv6 is the host's IPv6 address for containers' services; nil: none.
func (c *Config) ipv6() func() netip.Addr {
	a := c.Addrs.Advertise
	if !a.Is6() {
		a, _ = netip.ParseAddr(c.Node.TaggedAddresses["lan_ipv6"]) // of advertise_addr_ipv6; validated there
	}
	if !a.IsValid() {
		return nil
	}
	return func() netip.Addr { return a }
}

// checkRegistrator checks the registrator's options that only the registrator understands: templates, patterns, constraints.
func (c *Config) checkRegistrator() error {
	if !c.Registrator.Enabled {
		return nil
	}
	r := c.Registrator.Config
	r.Logger, r.Sink = slog.Default(), noSink{}
	_, err := registrator.New(r)
	return err
}

type noSink struct{}

func (noSink) Replace(string, []berth.ServiceDefinition) error { return nil }

// CheckDefinitions returns what an agent would refuse in the services and checks. With scripts it assumes that the agent runs
// scripts; otherwise the configuration decides.
func (c *Config) CheckDefinitions(scripts bool) error {
	a := c.Checks.Config
	a.Nodes = (*store.Store)(nil) // only asked whether there is one
	a.EnableScriptChecks = a.EnableScriptChecks || scripts
	return agent.Validate(a, berth.SourceConfig, c.Definitions.Services, c.Definitions.Checks)
}

// Debug is the configuration as /v1/agent/self shows it under DebugConfig: the value of every key, with secrets hidden, and the members
// that Consul's clients read.
func (c *Config) Debug() map[string]any {
	m := table().Show(c)
	maps.Copy(m, c.legacyDebug())
	var dns []string
	for _, a := range slices.Concat(c.Addrs.DNS, c.Addrs.DNSOptional) {
		if _, err := netip.ParseAddrPort(a); err == nil { // not the name of an interface
			dns = append(dns, "tcp://"+a, "udp://"+a)
		}
	}
	m["DNSAddrs"], m["HTTPAddrs"], m["HTTPSAddrs"] = dns, c.Addrs.HTTP, c.Addrs.HTTPS
	m["DNSPort"], m["HTTPPort"], m["HTTPSPort"] = c.Ports.DNS, c.Ports.HTTP, c.Ports.HTTPS
	m["ServerPort"], m["SerfPortLAN"], m["SerfPortWAN"] = c.Ports.Server, c.Ports.SerfLAN, c.Ports.SerfWAN
	m["AdvertiseAddrLAN"], m["AdvertiseAddrWAN"] = c.Addrs.Advertise.String(), c.Addrs.AdvertiseWAN.String()
	m["SerfAdvertiseAddrLAN"] = "tcp://" + netip.AddrPortFrom(c.Addrs.Advertise, uint16(c.Ports.SerfLAN)).String()
	m["SerfAdvertiseAddrWAN"] = "tcp://" + netip.AddrPortFrom(c.Addrs.AdvertiseWAN, uint16(c.Ports.SerfWAN)).String()
	m["Bootstrap"], m["BootstrapExpect"], m["ServerMode"] = c.Store.BootstrapExpect == 1, c.Store.BootstrapExpect, c.Store.Server
	m["NodeName"], m["Datacenter"], m["DataDir"], m["DevMode"] = c.Node.Name, c.Node.Datacenter, c.Node.DataDir, c.Dev
	m["DNSDomain"], m["EnableDebug"] = c.DNS.Zone.Domain, c.HTTP.Debug
	m["ConnectEnabled"], m["GRPCPort"], m["GRPCTLSPort"] = false, -1, -1 // clients look here for a service mesh
	return redact.Config(m)
}
