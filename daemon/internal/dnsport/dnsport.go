// Package dnsport keeps the agent's default listeners off port 53 where another program has held it.
//
// A free port proves nothing: its program may be restarting, or start later in this boot. So what
// was seen is recorded in the data directory, and holds until the operator gives the port to berth.
package dnsport

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/host/hostdns"
	"berth/internal/host/sockets"
	"berth/internal/problems"
	"berth/internal/signal"
)

const (
	port = 53

	// poll is how soon a handover takes effect. The files may be on a bind mount, or in a
	// directory that does not exist yet.
	poll = 500 * time.Millisecond

	// rescan bounds the search through all processes while the same addresses fail to bind.
	rescan = 10 * time.Second
)

// Config is what a Guard needs to know of its host.
type Config struct {
	Log      *slog.Logger
	Dir      string                // the data directory; "": nothing is saved
	OnBridge func(netip.Addr) bool // reports whether docker0 has the address
	Granted  func(netip.Addr) bool // reports whether the operator gave the address to berth
}

// Guard decides which default addresses the agent binds. It is safe for concurrent use.
type Guard struct {
	cfg       Config
	file      datadir.File
	listening func() []sockets.Socket
	changed   chan struct{}
	recorded  chan struct{} // gets a value when another program has held the port

	mu        sync.Mutex // guards what follows
	held      holders
	unsaved   bool
	scopes    map[netip.Addr]scope // of the addresses that the agent wants
	left      holders              // the part of held that is in force
	permitted []netip.Addr
	scanned   []netip.Addr // the unbound addresses at the last scan
	scannedAt time.Time
}

// New reads the record, and starts nothing.
func New(cfg Config) *Guard {
	g := &Guard{cfg: cfg, changed: make(chan struct{}, 1), recorded: make(chan struct{}, 1)}
	if cfg.Dir != "" {
		g.file = datadir.PortHolders.In(cfg.Dir)
	}
	g.listening = func() []sockets.Socket { return sockets.Listening("", port) }
	g.held = load(g.file)
	return g
}

// Filter returns those of wanted that the agent may have. It has bound already. Both are ip:port.
func (g *Guard) Filter(wanted, bound []string) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.scopes = map[netip.Addr]scope{}
	for _, addr := range wanted {
		if ip, ok := onPort(addr); ok {
			g.scopes[ip] = g.scopeOf(ip)
		}
	}
	g.decide()
	isBound := func(ip netip.Addr) bool {
		return slices.Contains(bound, netip.AddrPortFrom(ip, port).String())
	}
	unbound := slices.DeleteFunc(slices.Clone(g.permitted), isBound)
	if len(unbound) > 0 && (!slices.Equal(unbound, g.scanned) || time.Since(g.scannedAt) > rescan) {
		own := func(s sockets.Socket) bool { return isBound(s.Addr.Addr()) }
		g.record(classify(slices.DeleteFunc(g.listening(), own), g.scopes))
		g.decide()
		g.scannedAt = time.Now()
	}
	g.scanned = slices.DeleteFunc(slices.Clone(g.permitted), isBound)
	return slices.DeleteFunc(slices.Clone(wanted), func(addr string) bool {
		ip, ok := onPort(addr)
		return ok && !slices.Contains(g.permitted, ip)
	})
}

func onPort(addr string) (netip.Addr, bool) {
	ap, err := netip.ParseAddrPort(addr)
	return ap.Addr(), err == nil && ap.Port() == port && ap.Addr() != hostdns.OwnAddr && ap.Addr() != hostdns.LinkAddr // berth's alone
}

func (g *Guard) scopeOf(ip netip.Addr) scope {
	switch {
	case ip == netip.IPv6Loopback() || ip == netip.AddrFrom4([4]byte{127, 0, 0, 1}):
		return loopback
	case g.cfg.OnBridge(ip):
		return bridge
	}
	return advertised
}

func (g *Guard) record(seen holders) {
	before := len(g.held)
	maps.Copy(g.held, seen)
	if len(g.held) == before || g.file.Path == "" {
		return
	}
	err := g.file.Save(g.held.text())
	if g.unsaved = err != nil; g.unsaved {
		g.cfg.Log.Warn("who holds port 53 cannot be saved for the next start, trying again", "err", err)
	}
}

// decide derives left and permitted from the record and the operator's grants, and logs what is new.
func (g *Guard) decide() {
	if len(g.held) > 0 {
		signal.Wake(g.recorded)
	}
	granted := map[scope]bool{}
	for ip, s := range g.scopes {
		granted[s] = granted[s] || len(g.held) > 0 && g.cfg.Granted(ip)
	}
	granted[everywhere] = granted[loopback] // berth has replaced the host's resolver
	left := holders{}
	g.permitted = nil
	for _, ip := range slices.SortedFunc(maps.Keys(g.scopes), netip.Addr.Compare) {
		switch s := g.scopes[ip]; {
		case !granted[s] && !granted[everywhere] && g.held[everywhere] != "":
			left[everywhere] = g.held[everywhere]
		case !granted[s] && g.held[s] != "":
			left[s] = g.held[s]
		default:
			g.permitted = append(g.permitted, ip)
		}
	}
	for s, program := range left {
		if g.left[s] == "" {
			g.cfg.Log.Warn(g.finding(holders{s: program}).String())
		}
	}
	g.left = left
}

// finding says where the port is left to whom, with the remedy.
func (g *Guard) finding(left holders) problems.Finding {
	var causes []string
	install := ""
	for _, s := range slices.Sorted(maps.Keys(left)) {
		causes = append(causes, fmt.Sprintf("port 53 of %s is left to %s, which has held it", scopeNames[s], left[s]))
		if s != advertised { // which the installation does not need
			install = "run `berth host install`, "
		}
	}
	return problems.Finding{
		Kind: problems.KindPort53, Why: strings.Join(causes, "; ") + "; berth answers on port 8600",
		Remedy: fmt.Sprintf("To hand it over, stop that program and %sdelete %s or set `ports: {dns: 53}`. "+
			"If port 8600 is enough, set `ports: {dns: 8600}` and restart berth.", install, g.file.Path),
	}
}

// Findings implements problems.Source.
func (g *Guard) Findings() []problems.Finding {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.left) == 0 {
		return nil
	}
	return []problems.Finding{g.finding(g.left)}
}

// Changed gets a value when Filter would return something else.
func (g *Guard) Changed() <-chan struct{} { return g.changed }

// Run follows the record and the grants, once there is a record, until ctx ends.
func (g *Guard) Run(ctx context.Context) error {
	signal.Await(ctx, g.recorded)
	for backoff.Sleep(ctx, poll) == nil {
		if g.refresh() {
			signal.Wake(g.changed)
		}
	}
	return nil
}

func (g *Guard) refresh() (changed bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case len(g.held) == 0, g.file.Path == "":
		return false
	case g.unsaved:
		g.unsaved = g.file.Save(g.held.text()) != nil
	default:
		g.held = load(g.file)
	}
	before := g.permitted
	g.decide()
	return !slices.Equal(before, g.permitted)
}
