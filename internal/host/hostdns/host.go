// Package hostdns describes the host whose resolver berth becomes: its paths, its addresses and its programs. The packages
// below it do the work, as DESIGN.md explains.
//
// They need nothing from the agent's code, and query the agent by DNS. All paths are below Host.Root, and other programs run
// through Runner, so that tests can replace both.
package hostdns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/host/runner"
	"berth/internal/host/sockets"
)

var (
	// ErrUsage: an option is wrong, or options contradict one another.
	ErrUsage = errors.New("wrong options")
	// ErrRolledBack: the changes did not work and were undone.
	ErrRolledBack = errors.New("rolled back")
	// ErrNotInstalled: there is no record of an installation.
	ErrNotInstalled = errors.New("berth is not installed as this host's resolver")
	// ErrReassertLimit: a file was restored too often within the last hour.
	ErrReassertLimit = errors.New("written again 3 times within an hour, giving up until the hour is over")
)

// Host is the machine that is changed: with only Out set, the one that this process runs on.
type Host struct {
	Root string        // all paths are below it; "" is /
	Run  runner.Runner // runs other programs; nil: programs of this machine
	Out  io.Writer     // for the user

	// Details gets the steps of an installation, and Out then only its result and what is left to do. nil: Out gets all.
	Details io.Writer

	// Ask asks the user a yes-or-no question. nil: the answer is no.
	Ask func(question string) bool
	// Reload makes the agent read its configuration again, by its API. nil: the agent gets a signal instead.
	Reload func(ctx context.Context) error
	Port   uint16           // at which berth answers; 0 is 53
	UID    func() int       // of the user; nil: of this process
	Addrs  func() []Address // of the interfaces; nil: this machine's
	Settle time.Duration    // how long the new resolver may take until it works; 0 is 5 s
	Now    func() time.Time // nil: time.Now

	// OnlyLook keeps examinations from creating a Docker network for their probes.
	OnlyLook bool

	// Warnings asks the agent for the warnings of `berth health` about port 53. It may be nil.
	Warnings func(ctx context.Context) []string
	// DefaultAddrs asks the agent for the addresses on port 53 that it binds unless its options name others. It may be nil.
	DefaultAddrs func(ctx context.Context) []string
	// AddedDomains asks the agent for those of `berth domain`. It may be nil.
	AddedDomains func(ctx context.Context) []string
	// Domain asks the agent for its domain, which is "" if it does not tell. It may be nil.
	Domain func(ctx context.Context) string
	// Recursors asks the agent for the upstreams that its configuration names. It may be nil.
	Recursors func(ctx context.Context) []string
	// Instances asks the agent for its advertised address, and for the addresses of its services. It may be nil.
	Instances func(ctx context.Context) (advertised netip.Addr, instances []netip.AddrPort)
}

// Address is an address of one of the host's interfaces.
type Address struct {
	Interface string
	Addr      netip.Addr
}

// Path is the real path of a file of this host. For resolv.conf it leads to the host's own file, also while Tailscale
// has moved that aside, so that no command reads or replaces Tailscale's in its place.
func (h *Host) Path(name string) string {
	if name == ResolvConfPath && h.TailscaleHasMovedResolvConf() {
		name = TailscaleBackup
	}
	if h.Root == "" {
		return name
	}
	return filepath.Join(h.Root, name)
}

func (h *Host) details() io.Writer { return cmp.Or(h.Details, h.Out) }

// Printf, Println and Detailf drop errors: a closed terminal must not stop a change halfway.
func (h *Host) Printf(format string, args ...any) { _, _ = fmt.Fprintf(h.Out, format, args...) }
func (h *Host) Println(args ...any)               { _, _ = fmt.Fprintln(h.Out, args...) }
func (h *Host) Detailf(format string, args ...any) {
	_, _ = fmt.Fprintf(h.details(), format, args...)
}

// ReportStep prints the outcome of a test. A warning is no detail.
func (h *Host) ReportStep(level, format string, args ...any) {
	out := h.details()
	if level == Warn {
		out = h.Out
	}
	_, _ = fmt.Fprintf(out, "  [%s] %s\n", level, fmt.Sprintf(format, args...))
}

func (h *Host) Runner() runner.Runner {
	return cmp.Or[runner.Runner](h.Run, runner.System{})
}

func (h *Host) EUID() int {
	if h.UID == nil {
		return os.Geteuid()
	}
	return h.UID()
}

func (h *Host) Time() time.Time {
	if h.Now == nil {
		return time.Now()
	}
	return h.Now()
}

func (h *Host) DNSPort() uint16 { return cmp.Or(h.Port, 53) }

func (h *Host) SettleTime() time.Duration { return cmp.Or(h.Settle, 5*time.Second) }

func (h *Host) Addresses() []Address {
	if h.Addrs != nil {
		return h.Addrs()
	}
	return interfaceAddrs()
}

// Modes of installing.
const (
	Auto           = "auto"
	ResolvConfFile = "resolvconf-file"
	Resolved       = "resolved"
	NetworkManager = "networkmanager"
	ResolvConf     = "resolvconf"
	Docker         = "docker"
	Print          = "print"
)

// Modes are all of them, in the order for help texts.
var Modes = [...]string{Auto, ResolvConfFile, Resolved, NetworkManager, ResolvConf, Docker, Print}

// Positions of berth's domain in the search list.
const (
	First = "first"
	Last  = "last"
	None  = "none"
)

// Docker0 returns the address of Docker's default bridge, if there is one. After a rollback it has OwnAddr too.
func (h *Host) Docker0() (ip netip.Addr) {
	for _, a := range h.Addresses() {
		if a.Addr.Is4() && a.Interface == "docker0" && a.Addr != OwnAddr {
			ip = a.Addr
		}
	}
	return ip
}

// Follow resolves a symbolic link below Root, where an absolute target is below Root, too.
func (h *Host) Follow(name string) string {
	for range 8 {
		target, err := os.Readlink(h.Path(name))
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(name), target)
		}
		name = target
	}
	return h.Path(name)
}

// Exists tells whether there is something at name.
func (h *Host) Exists(name string) bool {
	_, err := os.Stat(h.Path(name))
	return err == nil
}

// IsBerth tells whether a process is an agent: it runs this program, or has one of berth's names.
func (h *Host) IsBerth(p sockets.Process) bool {
	self, _ := os.Readlink(h.Path("/proc/self/exe"))
	return self != "" && p.Exe == self || strings.HasPrefix(p.Name, "berth") || p.Name == "registrator"
}

func (h *Host) MakeDir(name string) error { return os.MkdirAll(filepath.Dir(h.Path(name)), 0o755) }

func (h *Host) HasOwnAddr() bool { return slices.Contains(h.Addresses(), Address{"lo", OwnAddr}) }

// StandIn returns ip, or docker0's address for an OwnAddr that has not been added: a query to that would leave the host.
func (h *Host) StandIn(ip netip.Addr) netip.Addr {
	if ip != OwnAddr || h.HasOwnAddr() {
		return ip
	}
	return h.Docker0()
}

// MayHaveAddr reports whether berth could be at ip. Two loopback addresses belong to resolved and to Docker.
func (h *Host) MayHaveAddr(ip netip.Addr) bool {
	return ip.IsLoopback() && ip != StubListener && ip != EmbeddedDNS ||
		slices.ContainsFunc(h.Addresses(), func(a Address) bool { return a.Addr == ip })
}

// interfaceAddrs lists the addresses of interfaces that are up.
func interfaceAddrs() []Address {
	ifs, _ := net.Interfaces() // without them there are no addresses
	var all []Address
	for _, i := range ifs {
		if i.Flags&net.FlagUp == 0 {
			continue
		}
		for _, ip := range sockets.Addrs(i.Addrs()) {
			all = append(all, Address{i.Name, ip})
		}
	}
	return all
}

func InParallel[In, Out any](list []In, f func(In) Out) []Out {
	out := make([]Out, len(list))
	var all sync.WaitGroup
	for i, in := range list {
		all.Go(func() { out[i] = f(in) })
	}
	all.Wait()
	return out
}

func (h *Host) RunAll(ctx context.Context, commands [][]string) error {
	var errs []error
	for _, argv := range commands {
		_, err := h.Runner().Run(ctx, "", argv...)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
