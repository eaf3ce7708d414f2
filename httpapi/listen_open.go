package httpapi

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/backoff"
	"berth/internal/host/sockets"
	"berth/internal/logs"
	"berth/internal/netaddr"
)

// Open says who gets the API besides the clients of Config.Addrs. Its addresses are bound as they appear, because the
// agent starts before Docker and before a VPN.
type Open struct {
	To []string `key:"open_to" doc:"also serve: containers (the API, on this host's bridges), lan (the API and the web UI, on the advertised address, to private addresses)"`

	LANAddr       netip.Addr
	Port, TLSPort int // 0: off
}

// ToLAN reports whether other hosts get the API and the web UI.
func (o Open) ToLAN() bool { return slices.Contains(o.To, "lan") }

func (o Open) toContainers() bool { return slices.Contains(o.To, "containers") }

func (o Open) validate() error {
	for _, who := range o.To {
		if who != "lan" && who != "containers" {
			return fmt.Errorf("http_config.open_to: %q: write containers, lan or both", who)
		}
	}
	return nil
}

const (
	openPause = 50 * time.Millisecond // bounds the cost while many containers start
	openPoll  = time.Second           // for the engine's list of bridges, and after a failure
)

// openListeners are the listeners of Config.Open. Only followOpen uses the maps.
type openListeners struct {
	s       *Server
	bound   map[netip.AddrPort]net.Listener
	failed  map[netip.AddrPort]bool
	subnets atomic.Pointer[[]netip.Prefix] // in which there are only this host's containers
	refused logs.Every
}

// followOpen serves the addresses of Config.Open until ctx ends.
func (s *Server) followOpen(ctx context.Context, serve func(net.Listener) error) {
	o := &openListeners{s: s, bound: map[netip.AddrPort]net.Listener{}}
	var serving sync.WaitGroup
	defer serving.Wait()
	changed, tick := sockets.Changes(ctx), time.NewTicker(openPoll)
	defer tick.Stop()
	for {
		bridges := o.engineBridges()
		for _, l := range o.bind(o.addresses(bridges)) {
			serving.Go(func() { _ = serve(l) }) // until the address goes, or the server stops
		}
		_ = backoff.Sleep(ctx, openPause)
		for again := false; !again; {
			select {
			case <-ctx.Done():
				return
			case <-changed:
				again = true
			case <-tick.C:
				again = changed == nil || len(o.failed) > 0 || o.engineBridges() != bridges
			}
		}
	}
}

func (o *openListeners) engineBridges() *berth.Bridges {
	if o.s.cfg.Bridges == nil {
		return nil
	}
	return o.s.cfg.Bridges()
}

// addresses returns what to bind now, and updates subnets.
func (o *openListeners) addresses(engine *berth.Bridges) (addrs []netip.Addr) {
	cfg := o.s.cfg.Open
	if cfg.ToLAN() {
		addrs = append(addrs, cfg.LANAddr)
	}
	var subnets []netip.Prefix
	defer o.subnets.Store(&subnets)
	if !cfg.toContainers() {
		return addrs
	}
	interfaces, _ := net.Interfaces() // without them there are no bridges
	for _, iface := range interfaces {
		if !sockets.IsEngineBridge(iface.Name) {
			continue
		}
		for _, p := range sockets.Prefixes(iface.Addrs()) {
			if !p.Addr().IsLinkLocalUnicast() {
				addrs, subnets = append(addrs, p.Addr()), append(subnets, p.Masked())
			}
		}
	}
	if engine == nil {
		return addrs
	}
	// A bridge with another name may have the LAN as a port, so there only known containers are admitted.
	own := sockets.HostAddrs()
	for _, b := range engine.List {
		if slices.Contains(own, b.Gateway) {
			addrs = append(addrs, b.Gateway)
		}
	}
	return addrs
}

// bind releases what is not in addrs, and returns the new listeners.
func (o *openListeners) bind(addrs []netip.Addr) (added []net.Listener) {
	for addr, l := range o.bound {
		if !slices.Contains(addrs, addr.Addr()) {
			_ = l.Close()
			delete(o.bound, addr)
		}
	}
	cfg, failed := o.s.cfg.Open, map[netip.AddrPort]bool{}
	for _, ip := range addrs {
		for _, port := range []int{cfg.Port, cfg.TLSPort} {
			addr := netip.AddrPortFrom(ip, uint16(port))
			if port == 0 || o.bound[addr] != nil || o.s.listensOn(addr) {
				continue
			}
			l, err := net.Listen("tcp", addr.String())
			if err != nil {
				if failed[addr] = true; !o.failed[addr] {
					o.s.log.Warn("an address of http_config.open_to cannot be bound now, trying again", "err", err)
				}
				continue
			}
			o.s.log.Info("serving http", "addr", addr.String())
			o.bound[addr] = l
			added = append(added, o.s.wrap(admittingListener{l, o}, port == cfg.TLSPort))
		}
	}
	o.failed = failed
	return added
}

// listensOn reports whether one of the fixed listeners has addr.
func (s *Server) listensOn(addr netip.AddrPort) bool {
	return slices.ContainsFunc(s.Addrs(), func(a net.Addr) bool {
		tcp, ok := a.(*net.TCPAddr)
		return ok && tcp.Port == int(addr.Port()) && (tcp.IP.IsUnspecified() || tcp.IP.Equal(addr.Addr().AsSlice()))
	})
}

// admits goes by the client's address, because Linux accepts packets for a bridge's address on every interface.
func (o *openListeners) admits(local, client netip.Addr) bool {
	cfg := &o.s.cfg
	if client == local || cfg.Open.ToLAN() && local == cfg.Open.LANAddr && netaddr.IsPrivate(client) {
		return true
	}
	return slices.ContainsFunc(*o.subnets.Load(), func(p netip.Prefix) bool { return p.Contains(client) }) ||
		cfg.Open.toContainers() && cfg.Networks != nil && cfg.Networks(client) != ""
}

// admittingListener closes the connections of clients to which the API is not open.
type admittingListener struct {
	net.Listener
	open *openListeners
}

// Accept implements net.Listener.
func (l admittingListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		client := web.ClientOf(conn.RemoteAddr().String())
		if l.open.admits(web.ClientOf(l.Addr().String()), client) {
			return conn, nil
		}
		_ = conn.Close()
		if l.open.refused.Allow(time.Now(), time.Minute) {
			l.open.s.log.Warn("refused a client that http_config.open_to does not cover; addresses.http serves any",
				"client", client, "addr", l.Addr().String())
		}
	}
}
