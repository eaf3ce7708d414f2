package install

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
)

// Options of installing.
type Options struct {
	Mode     string         // one of Modes; "" is Auto
	Docker   bool           // point containers at berth, even if no engine was found
	NoDocker bool           // leave containers as they are
	Address  netip.AddrPort // where the host asks berth; zero is 127.0.0.1 at Host.Port
	Bridge   netip.Addr     // where containers ask; zero is OwnAddr under systemd, else the address of docker0
	Search   string         // First, Last or None; "" is First
	Fallback bool           // keep the former servers behind berth, even with a standby or with musl
	Alone    bool           // keep no other server behind berth
	Link     bool           // mode resolved: make an interface instead of a drop-in
	NoLink   bool           // do not keep the interface of an earlier installation
	Domain   string         // berth's; "" is consul
	TestName string         // a name outside the catalog that must resolve; "" is example.com
	Services []string       // names in the catalog; the test looks up one of them by its short name
	Compare  []string       // further names and addresses that must resolve afterwards
	Confirm  time.Duration  // undo the installation unless it is confirmed within this time; 0: keep it
	DryRun   bool
	Yes      bool

	MoreRules *string // the caller's firewall commands, or nil; it is emptied if they are printed with the installation's

	UserDomains    []string // of the containers' host names, for the modes that send only some domains to berth
	AllUserDomains bool     // UserDomains is complete; otherwise those of an earlier installation stay

	dockerRequested bool // Docker was the user's choice, not the default
	searchedLater   bool // than other domains, despite First
	olderAgent      bool // see isOlderAgent
	unattended      bool // for Reconcile

	hostAdvice string // why the mode is Docker, and how the host itself gets the names
	heldBehind string // the containers for whose sake Reconcile leaves berth behind Tailscale

	asked record.Choices   // before choose has filled the gaps
	unit  *probe.AgentUnit // nil: nothing supervises the agent, so there is no standby and no OwnAddr
}

// Fill sets the defaults and refuses options that contradict one another.
func (o *Options) Fill(port uint16) error {
	o.Mode = cmp.Or(o.Mode, hostdns.Auto)
	o.Search = cmp.Or(o.Search, hostdns.First)
	o.Domain = cmp.Or(o.Domain, "consul")
	o.TestName = cmp.Or(o.TestName, "example.com")
	o.Domain = strings.Trim(strings.ToLower(o.Domain), ".")
	if !slices.Contains(hostdns.Modes[:], o.Mode) {
		return fmt.Errorf("%w: unknown mode %q; it is one of %s", hostdns.ErrUsage, o.Mode, strings.Join(hostdns.Modes[:], ", "))
	}
	if o.Search != hostdns.First && o.Search != hostdns.Last && o.Search != hostdns.None {
		return fmt.Errorf("%w: --search %q; it is first, last or none", hostdns.ErrUsage, o.Search)
	}
	if !resolvconf.ValidDomain(o.Domain) {
		return fmt.Errorf("%w: --domain %q is not a domain name", hostdns.ErrUsage, o.Domain)
	}
	if !resolvconf.ValidDomain(strings.TrimSuffix(o.TestName, ".")) || !strings.Contains(strings.TrimSuffix(o.TestName, "."), ".") {
		return fmt.Errorf("%w: --test-name %q is not a full domain name", hostdns.ErrUsage, o.TestName)
	}
	for _, name := range o.Compare {
		if !isAddress(name) && !isHostName(name) {
			return fmt.Errorf("%w: --compare %q is neither a name nor an IP address", hostdns.ErrUsage, name)
		}
	}
	if o.Confirm < 0 {
		return fmt.Errorf("%w: --confirm takes a number of seconds", hostdns.ErrUsage)
	}
	if o.Link && o.Mode != hostdns.Resolved && o.Mode != hostdns.Auto {
		return fmt.Errorf("%w: --link belongs to --mode resolved", hostdns.ErrUsage)
	}
	if !o.Address.IsValid() {
		o.Address = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), port)
	}
	if o.Address.Port() == 0 {
		o.Address = netip.AddrPortFrom(o.Address.Addr(), port)
	}
	if o.Address.Addr().IsUnspecified() || o.Address.Addr().IsMulticast() {
		return fmt.Errorf("%w: --address %s is not an address that can be asked", hostdns.ErrUsage, o.Address.Addr())
	}
	if o.Bridge.IsValid() && o.Bridge.IsLoopback() {
		return fmt.Errorf("%w: --docker-address %s: a container's own loopback is not this host's", hostdns.ErrUsage, o.Bridge)
	}
	return nil
}

// choose sets what the user left open. Containers ask berth if there is an engine. Without a standby the former servers stay
// behind berth, for the time in which no agent runs, unless programs would ask them at other times too: musl asks all servers
// at once, and resolvconf does not remove option rotate. They also stay for containers that must not ask berth.
func (o *Options) choose(h *hostdns.Host, f *facts) {
	o.asked = record.Choices{Search: o.Search, Fallback: o.Fallback, Alone: o.Alone, NoDocker: o.NoDocker, Bridge: o.Bridge}
	o.unit = UnitFor(context.Background(), h, o.Address, f.old, &f.Facts)
	o.chooseServers(h, f)
}

// chooseServers is the part of choose that follows once the unit is known.
func (o *Options) chooseServers(h *hostdns.Host, f *facts) {
	engine := o.Bridge.IsValid() || f.Docker0.IsValid() || f.old.Wrote(hostdns.DaemonJSON)
	if o.unit != nil {
		o.Bridge = cmp.Or(o.Bridge, hostdns.OwnAddr)
	}
	o.Bridge = cmp.Or(o.Bridge, f.Docker0)
	_, rotate := f.Conf.Option("rotate")
	o.dockerRequested = o.Docker || o.Mode == hostdns.Docker
	o.Docker = o.Mode == hostdns.Docker || !o.NoDocker && (o.Docker || engine)
	needed := o.unit == nil || o.NoDocker && engine
	o.Fallback = !o.Alone && (o.Fallback || needed && !probe.Musl(h) && !(rotate && o.Mode == hostdns.ResolvConf))
}

// listsOwnAddr reports whether resolv.conf names berth a second time, at OwnAddr. Programs that copy that file for a container
// drop loopback addresses, and Docker would then use 8.8.8.8: until its restart, and wherever daemon.json has no server.
func (o *Options) listsOwnAddr() bool {
	return o.unit != nil && !o.Fallback && o.Address.Addr().IsLoopback() && !o.Link && o.Mode != hostdns.Docker
}

// checkPort refuses a port that the mode cannot express.
func (o *Options) checkPort(port uint16) error {
	if o.Address.Port() == port || o.Mode == hostdns.Resolved || o.Mode == hostdns.Print {
		return nil
	}
	return fmt.Errorf("%w: --address %s: mode %s has no room for a port, berth must answer on %d; modes resolved and print can name one",
		hostdns.ErrUsage, o.Address, o.Mode, port)
}

// Target is what the tests of the agent need.
func (o *Options) Target() probe.Target {
	return probe.Target{Address: o.Address, Domain: o.Domain, TestName: o.TestName}
}
