// Package portcheck tries the ports between this host and the servers before anything is changed, and advises on firewalls
// and on public addresses.
package portcheck

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"berth/daemon/options"
	"berth/internal/host/firewall"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostnet"
	"berth/internal/host/runner"
	"berth/internal/host/sockets"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/netaddr"
	"berth/internal/problems"
	"berth/store"
	"berth/store/gossip"
)

const datagramWait = 2 * time.Second

// AdvertiseRemedy ends an error about this host's address.
const AdvertiseRemedy = "name the one that other hosts reach with -advertise ADDR"

// Checker checks the ports of a planned configuration.
type Checker struct {
	Current   *options.Config                  // of the agent that the host has now
	Running   bool                             // that agent has its ports
	Programs  runner.Runner                    // lists the firewall's rules
	Say, Step func(format string, args ...any) // print a line, and a detail
}

// port is one that agents use between each other.
type port struct {
	network string // tcp or udp
	number  uint16
	bind    string // on this host
	wan     bool   // a single datacenter works without it
}

func (p port) String() string { return fmt.Sprintf("%d/%s", p.number, p.network) }

func describe(ports []port) string {
	var names []string
	for _, p := range ports {
		if !p.wan {
			names = append(names, p.String())
		}
	}
	return strings.Join(names, ", ")
}

// Needed names the ports at which the other hosts of its datacenter must reach an agent.
func Needed(cfg *options.Config) string { return describe(listeners(cfg)) }

// listeners are the ports that an agent opens for the others.
func listeners(cfg *options.Config) (ports []port) {
	n, numbers := cfg.Store.Net, cfg.Ports
	if cfg.Store.Server {
		ports = append(ports, port{"tcp", uint16(numbers.Server), n.BindAddr, false})
	}
	for _, network := range []string{"tcp", "udp"} {
		ports = append(ports, port{network, uint16(numbers.SerfLAN), n.BindLAN, false})
		if cfg.Store.Server && numbers.SerfWAN > 0 {
			ports = append(ports, port{network, uint16(numbers.SerfWAN), n.BindWAN, true})
		}
	}
	return ports
}

// betweenDatacenters are the ports that a server needs open to those of other datacenters.
func betweenDatacenters(server, wan uint16, n store.NetConfig) []port {
	return []port{{"tcp", server, n.BindAddr, false}, {"tcp", wan, n.BindWAN, false}, {"udp", wan, n.BindWAN, false}}
}

func (p port) listen() (c io.Closer, err error) {
	addr := net.JoinHostPort(p.bind, strconv.Itoa(int(p.number)))
	if network := hostnet.At(p.bind, false); p.network == "tcp" {
		c, err = network.Listen(context.Background(), "tcp", addr) // the kernel completes the handshakes
	} else {
		c, err = network.ListenPacket(context.Background(), "udp", addr)
	}
	if err != nil {
		return nil, sockets.Explain(err, "other agents", p.network, p.bind, int(p.number))
	}
	return c, nil
}

// Free names a program that has one of the agent's ports.
func Free(cfg *options.Config) error {
	for _, p := range listeners(cfg) {
		c, err := p.listen()
		if err != nil {
			return err
		}
		_ = c.Close()
	}
	return nil
}

// inbox collects the servers' datagrams.
type inbox struct {
	sockets []io.Closer
	readers sync.WaitGroup
	blind   []port // UDP ports that cannot be watched

	received sync.Map // the keys are the datagrams, as strings
}

// openInbox listens on the agent's ports. Where the running agent does that itself, a raw socket
// gets copies of the datagrams that pass the firewall, so that the agent need not be stopped.
func (k Checker) openInbox(ports []port, advertise netip.Addr) (*inbox, error) {
	in := new(inbox)
	for _, p := range ports {
		c, err := p.listen()
		switch {
		case err == nil:
		case !k.Running || !slices.ContainsFunc(listeners(k.Current), p.same):
			in.close()
			return nil, err
		case p.network == "tcp":
			continue
		default:
			network := "ip4:17"
			if advertise.Is6() {
				network = "ip6:17"
			}
			if c, err = net.ListenPacket(network, ""); err != nil {
				in.blind = append(in.blind, p)
				continue
			}
		}
		in.sockets = append(in.sockets, c)
		if packets, ok := c.(net.PacketConn); ok {
			in.readers.Go(func() { in.read(packets) })
		}
	}
	return in, nil
}

func (p port) same(other port) bool { return p.network == other.network && p.number == other.number }

func (in *inbox) read(c net.PacketConn) {
	buf := make([]byte, 256)
	for {
		n, _, err := c.ReadFrom(buf)
		if err != nil {
			return
		}
		if at := bytes.Index(buf[:n], []byte(enroll.DatagramPrefix)); at >= 0 {
			in.received.Store(string(buf[at:n]), true)
		}
	}
}

// gets waits a moment for a datagram.
func (in *inbox) gets(datagram []byte) bool {
	for end := time.Now().Add(datagramWait); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if _, found := in.received.Load(string(datagram)); found {
			return true
		}
	}
	return false
}

func (in *inbox) close() {
	for _, c := range in.sockets {
		_ = c.Close()
	}
	in.readers.Wait()
}

// link is the result of the checks between this host and one server.
type link struct {
	server   enroll.Server
	outbound []port // of the server, which this host does not reach
	inbound  []port // of this host, which the server does not reach
	down     bool   // nothing responds
	unasked  error  // why the server has not checked this host's ports
}

// portCheck has what is the same for all servers.
type portCheck struct {
	token   jointoken.Token
	cluster enroll.Cluster
	addr    netip.Addr // at which the servers reach this host
	cfg     *options.Config
	own     []port
	inbox   *inbox
}

// Check tries TCP and UDP, in both directions, with every living server.
func (k Checker) Check(ctx context.Context, t jointoken.Token, c enroll.Cluster,
	cfg *options.Config) (err error) {
	check := portCheck{token: t, cluster: c, addr: cfg.Addrs.Advertise, cfg: cfg, own: listeners(cfg)}
	servers := slices.DeleteFunc(slices.Clone(c.Servers), func(s enroll.Server) bool { return s.Name == cfg.Node.Name })
	if c.Founding != nil {
		servers, check.addr = c.Founding.Servers, cfg.Addrs.AdvertiseWAN
		check.own = betweenDatacenters(uint16(cfg.Ports.Server), uint16(cfg.Ports.SerfWAN), cfg.Store.Net)
	}
	if check.inbox, err = k.openInbox(listeners(cfg), check.addr); err != nil {
		return err
	}
	defer check.inbox.close()
	for _, p := range check.inbox.blind {
		k.Say("Warning: %s of this host is not checked, since the agent has it.", p)
	}
	// A running agent that is bound to another address cannot accept the servers' connections.
	if bind := k.Current.Addrs.Bind; k.Running && !bind.IsUnspecified() && bind != cfg.Addrs.Bind {
		check.own = slices.DeleteFunc(check.own, func(p port) bool { return p.network == "tcp" })
	}
	var links []*link
	var checks sync.WaitGroup
	for _, server := range servers {
		if server.Alive {
			l := &link{server: server}
			links = append(links, l)
			checks.Go(func() { check.outbound(ctx, l) })
			checks.Go(func() { check.inbound(ctx, l) })
		}
	}
	if checks.Wait(); ctx.Err() != nil {
		return ctx.Err()
	}
	err = k.report(links, check.addr)
	if err == nil && !slices.ContainsFunc(links, func(l *link) bool { return l.unasked == nil }) {
		if rules := k.NoteFirewall(ctx, cfg); rules != "" {
			k.Say("%s", rules)
		}
	}
	if err != nil && slices.ContainsFunc(links, func(l *link) bool { return len(l.inbound) > 0 }) {
		if rules := k.firewallRules(ctx, cfg); rules != "" {
			advice := "\nTo open them in this host's firewall, run\n" + rules
			if more := install.ContainerRules(ctx, cfg.Addrs.Advertise); more != "" {
				advice = "\nThis host's containers need rules too:" + more + advice
			}
			return fmt.Errorf("%w%s", err, firewall.Gather(advice))
		}
	}
	return err
}

func (c *portCheck) outbound(ctx context.Context, l *link) {
	s := l.server
	ports := []port{
		{network: "tcp", number: s.Addr.Port()},
		{network: "tcp", number: s.LANPort},
		{network: "udp", number: s.LANPort},
	}
	if c.cluster.Founding != nil {
		ports = betweenDatacenters(s.Addr.Port(), s.WANPort, store.NetConfig{})
	} else if c.cfg.Store.Server && c.cfg.Ports.SerfWAN > 0 && s.WANPort > 0 {
		ports = append(ports, port{"tcp", s.WANPort, "", true}, port{"udp", s.WANPort, "", true})
	}
	l.outbound = enroll.Failing(ports, func(p port) bool {
		addr := netip.AddrPortFrom(s.Addr.Addr(), p.number)
		switch {
		case p.network == "tcp":
			return enroll.Connects(ctx, addr)
		case c.cluster.HostCertificates:
			return c.cluster.Ping.Reaches(ctx, addr)
		}
		return gossip.Ping(ctx, addr, c.cluster.Keys[0]) == nil
	})
	l.down = len(l.outbound) == len(ports)
}

func (c *portCheck) inbound(ctx context.Context, l *link) {
	probe := enroll.Probe{Addr: c.addr, Nonce: rand.Text()}
	for _, p := range c.own {
		if p.network == "tcp" {
			probe.TCP = append(probe.TCP, p.number)
		} else {
			probe.UDP = append(probe.UDP, p.number)
		}
	}
	result, err := probe.Ask(ctx, c.token, l.server.Addr)
	if l.unasked = err; err != nil {
		return
	}
	l.inbound = enroll.Failing(c.own, func(p port) bool {
		if p.network == "tcp" {
			return !slices.Contains(result.Closed, p.number)
		}
		return slices.ContainsFunc(c.inbox.blind, p.same) || c.inbox.gets(probe.Datagram(p.number))
	})
}

func (k Checker) report(links []*link, own netip.Addr) error {
	var faults, checked []string
	for _, l := range links {
		server := fmt.Sprintf("%s (%s)", l.server.Name, l.server.Addr.Addr())
		if l.down && slices.ContainsFunc(links, func(other *link) bool { return !other.down }) {
			k.Say("Warning: server %s does not respond on any port. If it is up, check the firewalls.",
				server)
			continue
		}
		if closed := describe(l.outbound); closed != "" {
			faults = append(faults, fmt.Sprintf("this host cannot reach %s of %s: "+
				"allow that from %s, in the firewall there and on the way", closed, server, own))
		}
		if closed := describe(l.inbound); closed != "" {
			faults = append(faults, fmt.Sprintf("%s cannot reach %s of this host (%s): "+
				"allow that in the firewall here and on the way; if the address is wrong, %s",
				server, closed, own, AdvertiseRemedy))
		}
		for _, p := range slices.Concat(l.outbound, l.inbound) {
			if p.wan {
				k.Say("Warning: %s is closed between this host and %s. A second datacenter needs it.",
					p, server)
				break
			}
		}
		if l.unasked != nil {
			k.Say("Warning: %s has not checked this host's ports; it may run an older berth, or be restarting.", server)
		} else {
			checked = append(checked, l.server.Name)
		}
	}
	if len(faults) > 0 {
		return errors.New("ports are closed, and nothing was changed:\n  " + strings.Join(faults, "\n  "))
	}
	if len(checked) > 0 {
		k.Step("TCP and UDP pass in both directions between this host and %s.", problems.Names(checked))
	}
	return nil
}

// ExposedOn returns a public address on which the agent would listen, although it advertises only a private one.
func ExposedOn(cfg *options.Config) (_ netip.Addr, exposed bool) {
	a, all := cfg.Addrs, sockets.HostAddrs()
	i := slices.IndexFunc(all, netaddr.IsPublic)
	if i < 0 || !CanBindAdvertised(cfg) || !netaddr.IsPrivate(a.Advertise) {
		return netip.Addr{}, false
	}
	return all[i], true
}

// CanBindAdvertised reports whether the agent listens on all addresses, and other agents use only one of them.
func CanBindAdvertised(cfg *options.Config) bool {
	a := cfg.Addrs
	return a.Bind.IsUnspecified() && a.AdvertiseWAN == a.Advertise && sockets.IsHost(a.Advertise)
}

// NoteExposure names a public address on which the agent listens without need.
func (k Checker) NoteExposure(cfg *options.Config) {
	if public, exposed := ExposedOn(cfg); exposed {
		k.Say("Note: the agent also listens on the public address %s. To listen only on %s, run this command "+
			"with -advertise %[2]s.", public, cfg.Addrs.Advertise)
	}
}

// NoteFirewall is for ports that no other host has tried. It announces firewallRules, and returns them.
func (k Checker) NoteFirewall(ctx context.Context, cfg *options.Config) string {
	rules := k.firewallRules(ctx, cfg)
	if rules != "" {
		k.Say("This host has a firewall. Unless it admits other agents already, run\nthe firewall commands below.")
	}
	return rules
}

// firewallRules returns the commands that open the agent's ports on this host, or "" if it has no firewall.
func (k Checker) firewallRules(ctx context.Context, cfg *options.Config) string {
	var rule firewall.Rule
	if iface, _ := cfg.AdvertisedOn(); iface != "" { // behind NAT, packets arrive for another address
		rule.Interface, rule.To = iface, cfg.Addrs.Advertise
	}
	var rules []firewall.Rule
	for _, p := range listeners(cfg) {
		rule.Protocol, rule.Port = p.network, p.number
		rules = append(rules, rule)
	}
	run := func(argv ...string) (string, error) { return runner.Finish(ctx, k.Programs, argv...) }
	return firewall.Find(run).Allow(rules...)
}
