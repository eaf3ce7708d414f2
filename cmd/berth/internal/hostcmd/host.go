package hostcmd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/thishost"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/platform"
)

var hostSpecs = []cli.Spec{{
	Name: "host install", Synopsis: "Make berth this host's resolver",
	Help: "Finds out which program writes /etc/resolv.conf, tests the running agent, and shows the\n" +
		"changes. If you agree, it makes them. If names then do not resolve, it undoes everything\n" +
		"within seconds. Run again, it repairs and upgrades the installation, and keeps its options\n" +
		"unless you give others. docs/reference/host-dns.md lists what each mode writes.",
	New: func() cli.Action { return new(hostInstall) },
}, {
	Name: "host uninstall", Synopsis: "Restore this host's former resolver",
	Help: "Needs neither the agent nor a network. Keeps what somebody else has changed since, and\n" +
		"shows the difference.",
	New: func() cli.Action { return new(hostUninstall) },
}, {
	Name: "host status", Args: "[NAME]", Synopsis: "Show which programs answer DNS on this host",
	Help: "Shows the installation, /etc/resolv.conf, the owner of each socket on port 53, berth's\n" +
		"upstreams, and what glibc, musl and containers do with NAME (web).",
	New: func() cli.Action { return new(hostStatus) },
}, {
	Name: "host doctor", Synopsis: "Diagnose this host's name resolution",
	Help: "The exit status is 1 if something is wrong.",
	New:  func() cli.Action { return new(hostDoctor) },
}, {
	Name: "host confirm", Synopsis: "Keep an installation that waits for confirmation",
	Help: "For `berth host install -confirm SECONDS`.",
	New:  func() cli.Action { return new(hostConfirm) },
}, {
	Name: "host lookup", Args: "NAME", Synopsis: "Resolve a name as this host does",
	Help: "`berth host install` uses this command for its test if getent is missing.",
	New:  func() cli.Action { return new(hostLookup) },
}}

// hostUsage is embedded in the host commands that have the flag -dry-run.
type hostUsage struct{ dryRun bool }

func (c *hostUsage) dry(f *cli.FlagSet, usage string) { f.BoolVar(&c.dryRun, "dry-run", false, usage) }

// onHost runs a command that takes no further arguments, and returns the exit status.
func onHost(e *cli.Env, args []string, do func(context.Context, *hostdns.Host) error) int {
	if len(args) > 0 {
		return e.WrongUsage("Error: unexpected argument %q", args[0])
	}
	if _, err := os.Stat(hostdns.RecordFile); err == nil && e.Image != nil { // the record is of other files than it sees
		return leaveToHost(e)
	}
	h, ctx, stop := thishost.Open(e)
	defer stop()
	return hostExit(e, do(ctx, h))
}

// reportOnHost is onHost for a command whose output may be wrapped, since it has no diff and no prompt.
func reportOnHost(e *cli.Env, args []string, do func(context.Context, *hostdns.Host) error) int {
	return onHost(e, args, func(ctx context.Context, h *hostdns.Host) error {
		var report strings.Builder
		h.Out = &report
		defer func() { e.SayLines(e.Stdout, report.String()) }()
		return do(ctx, h)
	})
}

// hostExit prints an error and returns the exit status.
func hostExit(e *cli.Env, err error) int {
	if err == nil {
		return 0
	}
	e.Errorf("Error: %v", err)
	if errors.Is(err, hostdns.ErrUsage) {
		return cli.ExitWrongUsage
	}
	return cli.ExitFailed
}

type hostInstall struct {
	hostUsage
	o       install.Options
	confirm int
}

// address adds the flag for the address of berth's DNS.
func (hostUsage) address(f *cli.FlagSet, to *netip.AddrPort, usage string) {
	f.Func("address", usage, func(text string) error {
		ip, err := netip.ParseAddr(strings.Trim(text, "[]"))
		*to = netip.AddrPortFrom(ip, 0)
		if err != nil {
			*to, err = netip.ParseAddrPort(text)
		}
		if err != nil {
			return errors.New("use ip or ip:port")
		}
		return nil
	})
}

func (c *hostInstall) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.StringVar(&c.o.Mode, "mode", hostdns.Auto, strings.Join(hostdns.Modes[:], ", "))
	f.BoolVar(&c.o.Docker, "docker", false, "make berth the resolver of containers too; the default if the host has a Docker engine")
	f.BoolVar(&c.o.NoDocker, "no-docker", false, "leave containers as they are")
	c.address(f, &c.o.Address, "berth's DNS address, ip or ip:port; empty is 127.0.0.1")
	f.TextVar(&c.o.Bridge, "docker-address", netip.Addr{}, "IP where containers reach berth; empty is 169.254.53.1 under systemd, else the address of docker0")
	f.StringVar(&c.o.Search, "search", hostdns.First, "place of short.DOMAIN in the search list: first, last, none")
	f.BoolVar(&c.o.Fallback, "fallback", false, "keep the host's name servers as fallbacks; the default without systemd, unless programs use musl")
	f.BoolVar(&c.o.Alone, "no-fallback", false, "keep no fallback name servers")
	f.BoolVar(&c.o.Link, "link", false, "mode resolved: give berth a network interface of its own; the default with DNSOverTLS")
	f.StringVar(&c.o.Domain, "domain", "", "berth's domain; empty: the agent's domain, or consul")
	f.StringVar(&c.o.TestName, "test-name", "", "a name outside the catalog that must resolve; empty is example.com")
	f.Var((*cli.Words)(&c.o.Compare), "compare", "a name or IP address that must resolve afterwards; may be repeated")
	f.IntVar(&c.confirm, "confirm", 0, "undo after this many seconds unless `berth host confirm` is run")
	f.BoolVar(&c.o.Yes, "yes", false, "do not prompt for confirmation")
	c.dry(f, "show the plan only")
	f.Verbose()
}

func (c *hostInstall) Run(e *cli.Env, args []string) int {
	if !platform.Linux && c.o.Mode != hostdns.Print {
		return e.Refuse(needsLinux("host install", thishost.PrintAdvice))
	}
	if e.Image != nil && c.o.Mode != hostdns.Print {
		return leaveToHost(e)
	}
	status := c.install(e, args)
	if status == 0 && !c.dryRun && c.o.Mode != hostdns.Print {
		finishDocker(e, false)
	}
	return status
}

// install leaves Docker's restart to the caller.
func (c *hostInstall) install(e *cli.Env, args []string) int {
	if len(args) == 0 {
		c.askAgent(e)
	}
	if !platform.Linux {
		c.o.Address = cmp.Or(c.o.Address, netip.MustParseAddrPort("127.0.0.1:8600")) // an agent on a Mac leaves port 53 alone
	}
	if e.Flags == nil || !e.Flags.Given("search") { // an earlier installation decides
		c.o.Search = ""
	}
	c.o.NoLink = e.Flags != nil && e.Flags.Given("link") && !c.o.Link
	c.o.Confirm, c.o.DryRun = time.Duration(c.confirm)*time.Second, c.dryRun
	return onHost(e, args, func(ctx context.Context, h *hostdns.Host) error {
		if c.dryRun {
			return install.Install(ctx, h, c.o)
		}
		ctx, stop := catchSignals(ctx)
		defer stop()
		details := e.HoldDetails(h.Out)
		h.Details = details.Writer()
		return details.ShowAfter(install.Install(ctx, h, c.o))
	})
}

// askAgent asks the agent for its domains and for names to test. The installation also works without them.
func (c *hostInstall) askAgent(e *cli.Env) {
	ctx, cancel := context.WithTimeout(e.Ctx, 2*time.Second)
	defer cancel()
	e.Agent.Refused = nil // a token is no remedy for an installation that fails
	self, err := e.Agent.Agent().Self(ctx)
	if client.HasStatus(err, http.StatusForbidden) && c.o.Mode == hostdns.Print {
		e.Errorf("Note: to include domains of your own, run this as root or with a token.")
	}
	if err != nil {
		return
	}
	c.o.Domain = cmp.Or(c.o.Domain, self.DebugConfig.DNSDomain)
	if !platform.Linux {
		_, local := e.Agent.LocalPort()
		c.o.Address = cmp.Or(c.o.Address, dnsAddress(self, local))
	}
	if services, err := e.Agent.Catalog().Services(ctx, client.CatalogQuery{}); err == nil {
		for _, name := range slices.Sorted(maps.Keys(services)) {
			if name != berth.ConsulServiceName && !strings.Contains(name, ".") { // with a dot it has no short name
				c.o.Services = append(c.o.Services, name)
			}
		}
	}
	c.o.UserDomains, err = thishost.UserDomains(ctx, e.Agent, self.DebugConfig)
	c.o.AllUserDomains = err == nil
	if err != nil && c.o.Mode == hostdns.Print {
		e.Errorf("Warning: your own domains may be missing: %v", err)
	}
}

// dnsAddress returns an address at which this host reaches the agent's DNS, or the zero value.
func dnsAddress(self apitypes.AgentSelf, local bool) netip.AddrPort {
	own, _ := netip.ParseAddr(self.Member.Addr)
	if local {
		own = netip.MustParseAddr("127.0.0.1") // a laptop's other addresses change
	}
	for _, text := range self.DebugConfig.DNSAddrs {
		switch at, err := netip.ParseAddrPort(strings.TrimPrefix(text, "udp://")); {
		case err != nil:
		case at.Addr().IsUnspecified():
			return netip.AddrPortFrom(own, at.Port())
		case local || at.Addr() == own:
			return at
		}
	}
	return netip.AddrPort{}
}

type hostUninstall struct {
	hostUsage
	force bool
}

func (c *hostUninstall) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.BoolVar(&c.force, "force", false, "also restore files that were changed since")
	f.Bool("yes", false, "accepted; uninstall does not prompt")
	c.dry(f, "show what would be restored")
}

func (c *hostUninstall) Run(e *cli.Env, args []string) int {
	if e.Image != nil {
		return leaveToHost(e)
	}
	return onHost(e, args, func(ctx context.Context, h *hostdns.Host) error { return install.Uninstall(ctx, h, c.dryRun, c.force) })
}

type hostStatus struct{ hostUsage }

func (c *hostStatus) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	c.dry(f, "accepted; status changes nothing")
}

func (c *hostStatus) Run(e *cli.Env, args []string) int {
	name := ""
	if len(args) > 0 {
		name, args = args[0], args[1:]
	}
	return reportOnHost(e, args, func(ctx context.Context, h *hostdns.Host) error {
		state, err := doctor.Status(ctx, h, name)
		if err == nil {
			e.Result(state)
		}
		return err
	})
}

type hostDoctor struct {
	hostUsage
	o install.Options
}

func (c *hostDoctor) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	c.address(f, &c.o.Address, "berth's DNS address; empty is the installed address, else 127.0.0.1")
	f.StringVar(&c.o.Domain, "domain", "", "berth's domain; empty: the installed domain, or consul")
	f.StringVar(&c.o.TestName, "test-name", "", "a name outside the catalog that must resolve; empty is example.com")
	c.dry(f, "accepted; doctor changes nothing")
}

func (c *hostDoctor) Run(e *cli.Env, args []string) int {
	return reportOnHost(e, args, func(ctx context.Context, h *hostdns.Host) error {
		findings, err := doctor.Run(ctx, h, c.o)
		if findings != nil {
			e.Result(findings)
		}
		return err
	})
}

type hostConfirm struct{ hostUsage }

func (c *hostConfirm) Flags(f *cli.FlagSet) { c.dry(f, "show what would be confirmed") }

func (c *hostConfirm) Run(e *cli.Env, args []string) int {
	return onHost(e, args, func(ctx context.Context, h *hostdns.Host) error { return install.Confirm(ctx, h, c.dryRun) })
}

// hostLookup resolves a name with Go's resolver, which reads resolv.conf when the process starts.
type hostLookup struct {
	reverse bool
}

func (c *hostLookup) Flags(f *cli.FlagSet) {
	f.Formats()
	f.BoolVar(&c.reverse, "reverse", false, "NAME is an IP address: print its names")
}

func (c *hostLookup) Run(e *cli.Env, args []string) int {
	if len(args) != 1 {
		return e.WrongUsage("Error: lookup needs one NAME")
	}
	ctx, cancel := context.WithTimeout(e.Ctx, 5*time.Second)
	defer cancel()
	resolver := &net.Resolver{PreferGo: platform.Linux} // only the resolver of macOS reads /etc/resolver
	lookup := resolver.LookupHost
	if c.reverse {
		lookup = resolver.LookupAddr
	}
	list, err := lookup(ctx, args[0])
	if err != nil {
		return hostExit(e, err)
	}
	return e.Show(list, strings.Join(list, "\n"))
}

var addressSpecs = []cli.Spec{{
	Name: "address", Synopsis: "Print this host's address in the cluster",
	Help: "Prints it as the ports of a Compose file need it, with IPv6 in brackets. It looks up ns.consul, and needs no token.",
	New:  func() cli.Action { return new(hostAddress) },
}}

// hostAddress queries DNS, because ACLs hide the address in the HTTP API from a user without a token.
type hostAddress struct{ env bool }

func (c *hostAddress) Flags(f *cli.FlagSet) {
	f.Formats()
	f.BoolVar(&c.env, "env", false, "print the line PRIVATE_IP=ADDRESS, for Compose's file .env")
}

func (c *hostAddress) Run(e *cli.Env, _ []string) int {
	resolver := &net.Resolver{PreferGo: platform.Linux}
	if e.Image != nil { // a container's resolv.conf may be from before `berth host install`
		resolver.Dial = func(_ context.Context, network, _ string) (net.Conn, error) {
			return net.Dial(network, "127.0.0.1:8600")
		}
	}
	found, err := resolver.LookupHost(e.Ctx, "ns."+record.InstalledDomain(new(hostdns.Host))+".")
	if err != nil {
		return e.Errorf("Error: %v\nStart berth's agent, and make it this host's resolver with `sudo berth host install`.", err)
	}
	text := strings.TrimSuffix(net.JoinHostPort(found[0], ""), ":")
	if c.env {
		text = "PRIVATE_IP=" + text
	}
	return e.Show(struct{ Address string }{found[0]}, text)
}
