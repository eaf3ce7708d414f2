package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"berth"
	"berth/internal/client"
	"berth/internal/host/hostdns"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

var hostSpecs = []spec{{
	name: "host install", synopsis: "Make berth this host's resolver",
	help: "Finds out which program writes /etc/resolv.conf, tests the running agent, and shows the\n" +
		"changes. If you agree, it makes them. If names then do not resolve, it undoes everything\n" +
		"within seconds. docs/host-dns.md lists what each mode writes.",
	make: func() action { return new(hostInstall) },
}, {
	name: "host uninstall", synopsis: "Restore this host's former resolver",
	help: "Needs neither the agent nor a network. Does not touch files that somebody else has changed\n" +
		"since, and shows the difference.",
	make: func() action { return new(hostUninstall) },
}, {
	name: "host status", args: "[NAME]", synopsis: "Show which programs answer DNS on this host",
	help: "Shows the installation, /etc/resolv.conf, the owner of each socket on port 53, berth's\n" +
		"upstreams, and what glibc, musl and containers do with NAME (web).",
	make: func() action { return new(hostStatus) },
}, {
	name: "host doctor", synopsis: "Diagnose this host's name resolution",
	help: "The exit status is 1 if something is wrong.",
	make: func() action { return new(hostDoctor) },
}, {
	name: "host confirm", synopsis: "Keep an installation that waits for confirmation",
	help: "For `berth host install -confirm SECONDS`.",
	make: func() action { return new(hostConfirm) },
}, {
	name: "host lookup", args: "NAME", synopsis: "Resolve a name as this host does",
	help: "`berth host install` uses this command for its test if getent is missing.",
	make: func() action { return new(hostLookup) },
}}

// hostUsage is embedded in all host commands. They have the flag -dry-run, and a status of their own for
// wrong usage.
type hostUsage struct{ dryRun bool }

func (hostUsage) usageStatus() {}

func (c *hostUsage) dry(f *flagSet, usage string) { f.BoolVar(&c.dryRun, "dry-run", false, usage) }

// onHost runs a command that takes no further arguments, and returns the exit status.
func (e *env) onHost(args []string, do func(context.Context, *hostdns.Host) error) int {
	if len(args) > 0 {
		return e.wrongUsage("Error: unexpected argument %q", args[0])
	}
	h, ctx, stop := e.host()
	defer stop()
	return e.hostExit(do(ctx, h))
}

// reportOnHost is onHost for a command whose output may be wrapped, since it has no diff and no prompt.
func (e *env) reportOnHost(args []string, do func(context.Context, *hostdns.Host) error) int {
	return e.onHost(args, func(ctx context.Context, h *hostdns.Host) error {
		var report strings.Builder
		h.Out = &report
		defer e.sayLines(e.stdout, &report)
		return do(ctx, h)
	})
}

// host returns this machine, and a context that ends when the user interrupts the command or closes the
// terminal.
func (e *env) host() (h *hostdns.Host, ctx context.Context, stop func()) {
	ctx, stop = signal.NotifyContext(e.ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	h = &hostdns.Host{Out: plain.NewWriter(e.stdout), Ask: func(q string) bool { return e.ask(ctx, q) }}
	if e.agent != nil {
		h.Reload = func(ctx context.Context) error { return e.agent.Put(ctx, "/v1/agent/reload", nil, nil, nil) }
		h.Warnings = func(ctx context.Context) []string {
			var health struct{ Warnings []string }
			only := client.Query("kind", string(problems.KindPort53))
			_ = e.agent.Get(ctx, "/v1/status/health", only, &health) // no agent: no warnings
			return health.Warnings
		}
		h.Recursors = func(ctx context.Context) []string {
			self, _ := e.self(ctx) // no agent or no token: the files tell
			return self.DebugConfig.DNSRecursors
		}
		h.Instances = e.localInstances
	}
	return h, ctx, stop
}

// ask asks a question at the terminal. It returns false when the user interrupts the command or there is no
// input.
func (e *env) ask(ctx context.Context, question string) bool {
	fmt.Fprintf(e.stdout, "%s ", fitText(question+" [y/N]", e.width()))
	answer := make(chan string, 1)
	go func() { // without an answer, it ends with the process
		line, _ := bufio.NewReader(e.stdin).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case text := <-answer:
		return text == "y" || text == "yes"
	case <-ctx.Done():
		fmt.Fprintln(e.stdout)
		return false
	}
}

// hostExit prints an error and returns the exit status.
func (e *env) hostExit(err error) int {
	if err == nil {
		return 0
	}
	e.errorf("Error: %v", err)
	if errors.Is(err, hostdns.ErrUsage) {
		return exitWrongUsage
	}
	return exitFailed
}

type hostInstall struct {
	hostUsage
	o       hostdns.Options
	confirm int
}

// address adds the flag for the address of berth's DNS.
func (hostUsage) address(f *flagSet, to *netip.AddrPort, usage string) {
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

func (c *hostInstall) flags(f *flagSet) {
	f.http()
	f.StringVar(&c.o.Mode, "mode", hostdns.Auto, strings.Join(hostdns.Modes[:], ", "))
	f.BoolVar(&c.o.Docker, "docker", false, "make berth the resolver of containers too; the default if the host has a Docker engine")
	f.BoolVar(&c.o.NoDocker, "no-docker", false, "leave containers as they are")
	c.address(f, &c.o.Address, "berth's DNS address, ip or ip:port; empty is 127.0.0.1")
	f.TextVar(&c.o.Bridge, "docker-address", netip.Addr{}, "IP where containers reach berth; empty is the address of docker0")
	f.StringVar(&c.o.Search, "search", hostdns.First, "place of short.DOMAIN in the search list: first, last, none")
	f.BoolVar(&c.o.Fallback, "fallback", false, "keep the host's name servers as fallbacks; the default unless programs use musl")
	f.BoolVar(&c.o.Alone, "no-fallback", false, "keep no fallback name servers")
	f.BoolVar(&c.o.Link, "link", false, "mode resolved: give berth a network interface of its own; the default with DNSOverTLS")
	f.StringVar(&c.o.Domain, "domain", "", "berth's domain; empty: the agent's domain, or consul")
	f.StringVar(&c.o.TestName, "test-name", "", "a name outside the catalog that must resolve; empty is example.com")
	f.Var((*words)(&c.o.Compare), "compare", "a name or IP address that must resolve afterwards; may be repeated")
	f.IntVar(&c.confirm, "confirm", 0, "undo after this many seconds unless `berth host confirm` is run")
	f.BoolVar(&c.o.Yes, "yes", false, "do not prompt for confirmation")
	c.dry(f, "show the plan only")
}

func (c *hostInstall) run(e *env, args []string) int {
	status := c.install(e, args)
	if status == 0 && !c.dryRun && c.o.Mode != hostdns.Print {
		e.finishDocker(false)
	}
	return status
}

// install leaves Docker's restart to the caller.
func (c *hostInstall) install(e *env, args []string) int {
	if len(args) == 0 {
		c.askAgent(e)
	}
	c.o.Confirm, c.o.DryRun = time.Duration(c.confirm)*time.Second, c.dryRun
	return e.onHost(args, func(ctx context.Context, h *hostdns.Host) error { return h.Install(ctx, c.o) })
}

// askAgent asks the agent for its domain and for names to test. The installation also works without them.
func (c *hostInstall) askAgent(e *env) {
	ctx, cancel := context.WithTimeout(e.ctx, 2*time.Second)
	defer cancel()
	self, err := e.self(ctx)
	if err != nil {
		return
	}
	c.o.Domain = cmp.Or(c.o.Domain, self.DebugConfig.DNSDomain)
	var services map[string][]string
	if e.agent.Get(ctx, "/v1/catalog/services", nil, &services) == nil {
		for _, name := range slices.Sorted(maps.Keys(services)) {
			if name != berth.ConsulServiceName {
				c.o.Services = append(c.o.Services, name)
			}
		}
	}
}

type hostUninstall struct {
	hostUsage
	force bool
}

func (c *hostUninstall) flags(f *flagSet) {
	f.http()
	f.BoolVar(&c.force, "force", false, "also restore files that were changed since")
	f.Bool("yes", false, "accepted; uninstall does not prompt")
	c.dry(f, "show what would be restored")
}

func (c *hostUninstall) run(e *env, args []string) int {
	return e.onHost(args, func(ctx context.Context, h *hostdns.Host) error { return h.Uninstall(ctx, c.dryRun, c.force) })
}

type hostStatus struct{ hostUsage }

func (c *hostStatus) flags(f *flagSet) {
	f.http()
	f.formats()
	c.dry(f, "accepted; status changes nothing")
}

func (c *hostStatus) run(e *env, args []string) int {
	name := ""
	if len(args) > 0 {
		name, args = args[0], args[1:]
	}
	return e.reportOnHost(args, func(ctx context.Context, h *hostdns.Host) error {
		state, err := h.Status(ctx, name)
		if err == nil {
			e.result(state)
		}
		return err
	})
}

type hostDoctor struct {
	hostUsage
	o hostdns.Options
}

func (c *hostDoctor) flags(f *flagSet) {
	f.http()
	f.formats()
	c.address(f, &c.o.Address, "berth's DNS address; empty is the installed address, else 127.0.0.1")
	f.StringVar(&c.o.Domain, "domain", "", "berth's domain; empty: the installed domain, or consul")
	f.StringVar(&c.o.TestName, "test-name", "", "a name outside the catalog that must resolve; empty is example.com")
	c.dry(f, "accepted; doctor changes nothing")
}

func (c *hostDoctor) run(e *env, args []string) int {
	return e.reportOnHost(args, func(ctx context.Context, h *hostdns.Host) error {
		findings, err := h.Doctor(ctx, c.o)
		if findings != nil {
			e.result(findings)
		}
		return err
	})
}

type hostConfirm struct{ hostUsage }

func (c *hostConfirm) flags(f *flagSet) { c.dry(f, "show what would be confirmed") }

func (c *hostConfirm) run(e *env, args []string) int {
	return e.onHost(args, func(_ context.Context, h *hostdns.Host) error { return h.Confirm(c.dryRun) })
}

// hostLookup resolves a name with Go's resolver, which reads resolv.conf when the process starts.
type hostLookup struct {
	hostUsage
	reverse bool
}

func (c *hostLookup) flags(f *flagSet) {
	f.formats()
	f.BoolVar(&c.reverse, "reverse", false, "NAME is an IP address: print its names")
}

func (c *hostLookup) run(e *env, args []string) int {
	if len(args) != 1 {
		return e.wrongUsage("Error: lookup needs one NAME")
	}
	ctx, cancel := context.WithTimeout(e.ctx, 5*time.Second)
	defer cancel()
	resolver := &net.Resolver{PreferGo: true}
	lookup := resolver.LookupHost
	if c.reverse {
		lookup = resolver.LookupAddr
	}
	list, err := lookup(ctx, args[0])
	if err != nil {
		return e.hostExit(err)
	}
	e.result(list)
	for _, a := range list {
		fmt.Fprintln(e.stdout, a)
	}
	return 0
}

// warnDependents warns if the agent, which is about to stop, is the DNS server of containers.
func (e *env) warnDependents() {
	ctx, cancel := context.WithTimeout(e.ctx, 15*time.Second)
	defer cancel()
	api, local := e.agent.LocalPort()
	if !local {
		return
	}
	if text := new(hostdns.Host).StopWarning(ctx, api); text != "" {
		e.errorf("Warning: %s", text)
	}
}
