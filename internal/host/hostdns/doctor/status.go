package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
	"berth/internal/host/sockets"
	plaintext "berth/internal/text/plain"
)

// report is what Status prints.
type report struct {
	h       *hostdns.Host
	f       *probe.Facts
	sockets []sockets.Socket // on the port of berth
	state   State
}

// State is what Status prints, as data.
type State struct {
	*Installation
	Owner           string // the mode for the program that writes resolv.conf
	Nameservers     []netip.Addr
	Search, Options []string
	Listeners       []Listener
	Upstreams       []string
	Lookups         map[string]string // how glibc, musl and docker resolve the name
}

// Listener is a socket on the DNS port.
type Listener struct {
	Network string
	Address netip.AddrPort
	Owners  []sockets.Process `json:",omitempty"` // those that this user can see
}

// Status prints the installation, resolv.conf, who listens on port 53, berth's upstreams, and who is asked for name, which
// has no dot.
func Status(ctx context.Context, h *hostdns.Host, name string) (*State, error) {
	name = cmp.Or(name, "web")
	if !resolvconf.ValidDomain(name) {
		return nil, fmt.Errorf("%w: %q is not a name", hostdns.ErrUsage, name)
	}
	f, err := probe.Look(h)
	if err != nil {
		return nil, err
	}
	r, err := Installed(h)
	if err != nil {
		return nil, err
	}
	s := &report{h: h, f: f, sockets: sockets.Listening(h.Root, h.DNSPort())}
	s.state = State{
		Installation: r, Owner: f.Owner, Nameservers: append([]netip.Addr{}, f.Conf.Servers...),
		Search: append([]string{}, f.Conf.Search...), Options: append([]string{}, f.Conf.Options...),
		Listeners: []Listener{}, Upstreams: []string{},
		Lookups: map[string]string{"glibc": inGlibc(f.Conf, name), "musl": inMusl(f.Conf, name), "docker": s.inDocker(name)},
	}
	s.record(r)
	s.resolvConf()
	s.listeners()
	s.upstreams(ctx)
	h.Printf("A question for %s:\n", name)
	for _, client := range []string{"glibc", "musl", "docker"} {
		h.Printf("  %-7s %s\n", client+":", s.state.Lookups[client])
	}
	return &s.state, nil
}

// Installation is what `berth host install` has done on this host.
type Installation struct {
	Installed     bool
	Mode, Address string    `json:",omitempty"`
	Since         time.Time `json:",omitzero"`
	Notes         []string  `json:",omitempty"` // what is unfinished, or has changed since
}

// Installed reads the record, and compares it with the host's files.
func Installed(h *hostdns.Host) (*Installation, error) {
	r, err := record.Load(h)
	if errors.Is(err, hostdns.ErrNotInstalled) {
		return new(Installation), nil
	}
	if err != nil {
		return nil, err
	}
	in := &Installation{Installed: true, Mode: r.Mode, Address: r.Address, Since: r.Installed}
	switch {
	case r.Phase == record.PhaseApplying:
		in.Notes = []string{"the installation did not finish: run `berth host uninstall`"}
	case r.Phase == record.PhaseWaiting && h.Time().After(r.ConfirmBy):
		in.Notes = []string{"it was not confirmed in time and not undone: run `berth host uninstall`"}
	case r.Phase == record.PhaseWaiting:
		in.Notes = []string{"waits for `berth host confirm` until " + r.ConfirmBy.Local().Format(time.DateTime)}
	}
	in.Notes = append(in.Notes, record.Differences(h, r)...)
	return in, nil
}

func (s *report) record(in *Installation) {
	if !in.Installed {
		s.h.Println("Installed: no")
		return
	}
	since := in.Since.Local().Format(time.DateTime)
	s.h.Printf("Installed: mode %s, berth at %s, since %s\n", in.Mode, in.Address, since)
	for _, note := range in.Notes {
		s.h.Printf("  %s\n", note)
	}
}

func (s *report) resolvConf() {
	h, f := s.h, s.f
	h.Printf("%s: %s\n", hostdns.ResolvConfPath, f.Why)
	for _, ip := range f.Conf.Servers {
		h.Printf("  nameserver %s\n", ip)
	}
	if len(f.Conf.Search) > 0 {
		h.Printf("  search %s\n", strings.Join(f.Conf.Search, " "))
	}
	if len(f.Conf.Options) > 0 {
		h.Printf("  options %s\n", strings.Join(f.Conf.Options, " "))
	}
}

func (s *report) listeners() {
	s.h.Printf("Port %d:\n", s.h.DNSPort())
	if len(s.sockets) == 0 {
		s.h.Println("  no program listens")
	}
	for _, l := range s.sockets {
		s.state.Listeners = append(s.state.Listeners, Listener{l.Network, l.Addr, l.Owners})
		s.h.Printf("  %s %-21s %s\n", l.Network, l.Addr, probe.OwnersOf(l))
	}
}

func (s *report) upstreams(ctx context.Context) {
	h := s.h
	if configured := probe.Recursors(ctx, h); configured != "" {
		s.state.Upstreams = strings.Split(configured, ", ")
		h.Printf("Upstreams of berth, from its configuration:\n  %s\n", configured)
		return
	}
	file, servers, self := record.UpstreamsNow(h, s.f, s.sockets)
	h.Printf("Upstreams of berth, from %s unless recursors are configured:\n", file)
	for _, ip := range servers {
		s.state.Upstreams = append(s.state.Upstreams, ip.String())
		h.Printf("  %s\n", ip)
	}
	for _, ip := range self {
		h.Printf("  %s left out: it is berth\n", ip)
	}
	if len(servers) == 0 {
		h.Println("  none: names outside the catalog get SERVFAIL")
	}
}

// inGlibc lists the names and the servers that glibc asks to resolve a name without dots.
func inGlibc(s resolvconf.File, name string) string {
	names := plaintext.Each(s.Search, func(d string) string { return name + "." + d })
	if v, ok := s.Option("ndots"); ok && v == "0" {
		names = append([]string{name}, names...)
	} else {
		names = append(names, name)
	}
	return "asks for " + strings.Join(names, ", then ") + ", at " + inTurn(s)
}

func inTurn(s resolvconf.File) string {
	if len(s.Servers) == 0 {
		return "127.0.0.1, since no nameserver is named"
	}
	list := plaintext.Each(s.Servers, netip.Addr.String)
	if _, ok := s.Option("rotate"); ok && len(list) > 1 {
		return "one of " + strings.Join(list, ", ") + " in turn (rotate)"
	}
	return strings.Join(list[:min(len(list), resolvconf.MaxServers)], ", and when that is dead ")
}

// inMusl says the same for musl, which asks all servers at once.
func inMusl(s resolvconf.File, name string) string {
	names := []string{}
	if v, ok := s.Option("ndots"); !ok || v != "0" {
		names = plaintext.Each(s.Search, func(d string) string { return name + "." + d })
	}
	names = append(names, name)
	text := "asks for " + strings.Join(names, ", then ")
	if len(s.Servers) > 1 {
		return text + ", at all " + fmt.Sprint(min(len(s.Servers), resolvconf.MaxServers)) + " servers at once: the first answer wins, even \"no such name\""
	}
	return text + ", at " + inTurn(s)
}

// inDocker lists the names and the servers that containers ask to resolve name.
func (s *report) inDocker(name string) string {
	servers, _, err := probe.DockerServers(s.h)
	if err != nil {
		return fmt.Sprintf("%s: %v", probe.DaemonJSON(s.h), err)
	}
	if len(servers) > 0 {
		return fmt.Sprintf("user networks: a container called %s, then %s alone, at %s; default bridge: at %s",
			name, name, strings.Join(servers, ", "), strings.Join(servers, ", "))
	}
	var reachable []string
	stub := s.f.Conf
	if slices.Contains(stub.Servers, hostdns.StubListener) { // dockerd uses the servers of resolved
		stub = resolvconf.Read(s.h.Path(hostdns.ResolvedReal))
	}
	for _, ip := range stub.Servers {
		if !ip.IsLoopback() {
			reachable = append(reachable, ip.String())
		}
	}
	bridge := "at " + strings.Join(reachable, ", ") + ", which is not berth"
	if len(reachable) > 0 && reachable[0] == hostdns.OwnAddr.String() {
		bridge = "at " + strings.Join(reachable, ", ")
	} else if len(reachable) == 0 {
		bridge = "no server of this host can be reached, so 8.8.8.8 or none (by dockerd's version)"
	}
	return fmt.Sprintf("user networks: a container called %s, then %s alone, at the servers of this host; default bridge: %s", name, name, bridge)
}
