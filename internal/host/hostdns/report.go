package hostdns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/host/sockets"
	plaintext "berth/internal/text/plain"
	"berth/internal/text/textfile"
)

// report is what Status prints.
type report struct {
	h       *Host
	f       *hostFacts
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
func (h *Host) Status(ctx context.Context, name string) (*State, error) {
	name = cmp.Or(name, "web")
	if !validDomain(name) {
		return nil, fmt.Errorf("%w: %q is not a name", ErrUsage, name)
	}
	f, err := h.look()
	if err != nil {
		return nil, err
	}
	r, err := h.Installation()
	if err != nil {
		return nil, err
	}
	s := &report{h: h, f: f, sockets: sockets.Listening(h.Root, h.port())}
	s.state = State{
		Installation: r, Owner: f.owner, Nameservers: append([]netip.Addr{}, f.stub.servers...),
		Search: append([]string{}, f.stub.search...), Options: append([]string{}, f.stub.options...),
		Listeners: []Listener{}, Upstreams: []string{},
		Lookups: map[string]string{"glibc": f.stub.glibc(name), "musl": f.stub.musl(name), "docker": s.inDocker(name)},
	}
	s.record(r)
	s.resolvConf()
	s.listeners()
	s.upstreams(ctx)
	fmt.Fprintf(h.Out, "A question for %s:\n", name)
	for _, client := range []string{"glibc", "musl", "docker"} {
		fmt.Fprintf(h.Out, "  %-7s %s\n", client+":", s.state.Lookups[client])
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

// Installation reads the record, and compares it with the host's files.
func (h *Host) Installation() (*Installation, error) {
	r, err := h.loadRecord()
	if errors.Is(err, errNotInstalled) {
		return new(Installation), nil
	}
	if err != nil {
		return nil, err
	}
	in := &Installation{Installed: true, Mode: r.Mode, Address: r.Address, Since: r.Installed}
	switch {
	case r.Phase == phaseApplying:
		in.Notes = []string{"the installation did not finish: run `berth host uninstall`"}
	case r.Phase == phaseWaiting && h.now().After(r.ConfirmBy):
		in.Notes = []string{"it was not confirmed in time and not undone: run `berth host uninstall`"}
	case r.Phase == phaseWaiting:
		in.Notes = []string{"waits for `berth host confirm` until " + r.ConfirmBy.Local().Format(time.DateTime)}
	}
	in.Notes = append(in.Notes, h.differences(r)...)
	return in, nil
}

func (s *report) record(in *Installation) {
	out := s.h.Out
	if !in.Installed {
		fmt.Fprintln(out, "Installed: no")
		return
	}
	since := in.Since.Local().Format(time.DateTime)
	fmt.Fprintf(out, "Installed: mode %s, berth at %s, since %s\n", in.Mode, in.Address, since)
	for _, note := range in.Notes {
		fmt.Fprintf(out, "  %s\n", note)
	}
}

func (s *report) resolvConf() {
	h, f := s.h, s.f
	fmt.Fprintf(h.Out, "%s: %s\n", resolvConf, f.why)
	for _, ip := range f.stub.servers {
		fmt.Fprintf(h.Out, "  nameserver %s\n", ip)
	}
	if len(f.stub.search) > 0 {
		fmt.Fprintf(h.Out, "  search %s\n", strings.Join(f.stub.search, " "))
	}
	if len(f.stub.options) > 0 {
		fmt.Fprintf(h.Out, "  options %s\n", strings.Join(f.stub.options, " "))
	}
}

func (s *report) listeners() {
	fmt.Fprintf(s.h.Out, "Port %d:\n", s.h.port())
	if len(s.sockets) == 0 {
		fmt.Fprintln(s.h.Out, "  no program listens")
	}
	for _, l := range s.sockets {
		s.state.Listeners = append(s.state.Listeners, Listener{l.Network, l.Addr, l.Owners})
		fmt.Fprintf(s.h.Out, "  %s %-21s %s\n", l.Network, l.Addr, ownersOf(l))
	}
}

// upstreamsNow returns the file from which berth reads its upstreams unless it is configured otherwise, and the servers in
// that file. self are those that are berth itself.
func (h *Host) upstreamsNow(f *hostFacts, list []sockets.Socket) (file string, servers, self []netip.Addr) {
	file, conf := resolvConf, f.stub
	if _, err := os.Lstat(h.path(h.upstreamsPath())); err == nil {
		file = upstreamsFile
		conf = readStub(h.follow(h.upstreamsPath()))
	}
	for _, ip := range conf.servers {
		switch {
		case slices.Contains(servers, ip) || slices.Contains(self, ip):
		case h.berthAt(list, ip):
			self = append(self, ip)
		default:
			servers = append(servers, ip)
		}
	}
	return file, servers, self
}

func (h *Host) recursors(ctx context.Context) string {
	if h.Recursors == nil {
		return ""
	}
	return strings.Join(h.Recursors(ctx), ", ")
}

func (s *report) upstreams(ctx context.Context) {
	h := s.h
	if configured := h.recursors(ctx); configured != "" {
		s.state.Upstreams = strings.Split(configured, ", ")
		fmt.Fprintf(h.Out, "Upstreams of berth, from its configuration:\n  %s\n", configured)
		return
	}
	file, servers, self := h.upstreamsNow(s.f, s.sockets)
	fmt.Fprintf(h.Out, "Upstreams of berth, from %s unless recursors are configured:\n", file)
	for _, ip := range servers {
		s.state.Upstreams = append(s.state.Upstreams, ip.String())
		fmt.Fprintf(h.Out, "  %s\n", ip)
	}
	for _, ip := range self {
		fmt.Fprintf(h.Out, "  %s left out: it is berth\n", ip)
	}
	if len(servers) == 0 {
		fmt.Fprintln(h.Out, "  none: names outside the catalog get SERVFAIL")
	}
}

// glibc lists the names and the servers that glibc asks to resolve a name without dots.
func (s stub) glibc(name string) string {
	names := plaintext.Each(s.search, func(d string) string { return name + "." + d })
	if v, ok := s.option("ndots"); ok && v == "0" {
		names = append([]string{name}, names...)
	} else {
		names = append(names, name)
	}
	return "asks for " + strings.Join(names, ", then ") + ", at " + s.inTurn()
}

func (s stub) inTurn() string {
	if len(s.servers) == 0 {
		return "127.0.0.1, since no nameserver is named"
	}
	list := plaintext.Each(s.servers, netip.Addr.String)
	if _, ok := s.option("rotate"); ok && len(list) > 1 {
		return "one of " + strings.Join(list, ", ") + " in turn (rotate)"
	}
	return strings.Join(list[:min(len(list), maxServers)], ", and when that is dead ")
}

// musl says the same for musl, which asks all servers at once.
func (s stub) musl(name string) string {
	names := []string{}
	if v, ok := s.option("ndots"); !ok || v != "0" {
		names = plaintext.Each(s.search, func(d string) string { return name + "." + d })
	}
	names = append(names, name)
	text := "asks for " + strings.Join(names, ", then ")
	if len(s.servers) > 1 {
		return text + ", at all " + fmt.Sprint(min(len(s.servers), maxServers)) + " servers at once: the first answer wins, even \"no such name\""
	}
	return text + ", at " + s.inTurn()
}

// dockerServers are the servers and options for containers in daemon.json.
func (h *Host) dockerServers() (servers, options []string, err error) {
	data, err := os.ReadFile(h.path(daemonJSON))
	if err != nil {
		return nil, nil, nil // dockerd starts without one
	}
	var d struct {
		DNS     []string `json:"dns"`
		Options []string `json:"dns-opts"`
	}
	err = textfile.DecodeJSON(data, &d)
	return d.DNS, d.Options, err
}

// inDocker lists the names and the servers that containers ask to resolve name.
func (s *report) inDocker(name string) string {
	servers, _, err := s.h.dockerServers()
	if err != nil {
		return fmt.Sprintf("%s: %v", daemonJSON, err)
	}
	if len(servers) > 0 {
		return fmt.Sprintf("user networks: a container called %s, then %s alone, at %s; default bridge: at %s",
			name, name, strings.Join(servers, ", "), strings.Join(servers, ", "))
	}
	var reachable []string
	stub := s.f.stub
	if slices.Contains(stub.servers, stubListener) { // dockerd uses the servers of resolved
		stub = readStub(s.h.path(resolvedReal))
	}
	for _, ip := range stub.servers {
		if !ip.IsLoopback() {
			reachable = append(reachable, ip.String())
		}
	}
	bridge := "at " + strings.Join(reachable, ", ") + ", which is not berth"
	if len(reachable) == 0 {
		bridge = "no server of this host can be reached, so 8.8.8.8 or none (by dockerd's version)"
	}
	return fmt.Sprintf("user networks: a container called %s, then %s alone, at the servers of this host; default bridge: %s", name, name, bridge)
}
