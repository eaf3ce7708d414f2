// Package memnet is an IP network in memory, with loss, delay and partitions. Its waits let the clock of
// testing/synctest advance.
//
// Datagrams are lost and reordered. Streams behave as Linux's TCP does for a program: what is lost is sent again after
// pauses that double, a closed port refuses, and a host without power is silent. There is no limit to bandwidth or
// buffers, so a write never blocks.
package memnet

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Latency is the time that a packet takes on a healthy link.
const Latency = 250 * time.Microsecond

// Link is what happens to the packets from one address to another. The zero value is healthy.
type Link struct {
	Loss   float64       // share of lost packets; 1 cuts the link
	Delay  time.Duration // added to Latency
	Jitter time.Duration // each packet takes up to this much longer

	NoConnect bool // no connection begins in this direction, as behind a stateful firewall
	Refuse    bool // likewise, but the caller learns so at once
	Stall     bool // connections open, but their data is lost, as with a wrong MTU
}

// Cut is a link that carries nothing.
var Cut = Link{Loss: 1}

// Stalled is a link that carries datagrams and the opening of connections, and nothing else.
var Stalled = Link{Stall: true}

type route struct{ from, to netip.Addr }

// Net connects hosts. All methods may be called from any goroutine.
type Net struct {
	mu        sync.Mutex // guards the rest, and all processes and sockets
	random    *rand.Rand
	faults    map[route][]*Link
	processes map[netip.Addr]*Process
	powered   map[netip.Addr]bool
	listeners map[netip.AddrPort]*listener
	datagrams map[netip.AddrPort]*packetConn
	lastPort  uint16
}

// New returns a healthy network without hosts. It uses random for loss and jitter, and nobody else may.
func New(random *rand.Rand) *Net {
	return &Net{
		random: random, faults: map[route][]*Link{}, processes: map[netip.Addr]*Process{}, powered: map[netip.Addr]bool{},
		listeners: map[netip.AddrPort]*listener{}, datagrams: map[netip.AddrPort]*packetConn{},
	}
}

// Impair adds a fault to one direction of a link, until mend or Heal is called. Faults that overlap add up.
func (n *Net) Impair(from, to netip.Addr, fault Link) (mend func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r := route{from, to}
	n.faults[r] = append(n.faults[r], &fault)
	return n.locked(func() { fault = Link{} })
}

// Healthy reports whether one direction of a link has no fault.
func (n *Net) Healthy(from, to string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	faults := n.faults[route{netip.MustParseAddr(from), netip.MustParseAddr(to)}]
	return !slices.ContainsFunc(faults, func(l *Link) bool { return *l != Link{} })
}

// Heal mends all links.
func (n *Net) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.faults)
}

func (n *Net) locked(f func()) func() {
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		f()
	}
}

func (n *Net) after(d time.Duration, f func()) *time.Timer { return time.AfterFunc(d, n.locked(f)) }

// transit draws the time of one packet.
func (n *Net) transit(from, to netip.Addr) time.Duration {
	d := Latency
	for _, fault := range n.faults[route{from, to}] {
		d += fault.Delay + time.Duration(n.random.Int64N(int64(fault.Jitter)+1))
	}
	return d
}

// lost draws the fate of one packet.
func (n *Net) lost(from, to netip.Addr) bool {
	for _, fault := range n.faults[route{from, to}] {
		if n.random.Float64() < fault.Loss {
			return true
		}
	}
	return !n.powered[to]
}
