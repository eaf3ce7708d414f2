// Package hostnet opens the sockets between agents: the kernel's, unless a test simulates the network of their address.
// Choosing by address keeps simulation out of the components' Config types, whose fields are promised to stay.
package hostnet

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"berth/internal/host/sockets"
)

// Network opens the sockets of one process. Its methods are those of net.ListenConfig and net.Dialer.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	ListenPacket(ctx context.Context, network, addr string) (net.PacketConn, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

type kernel struct {
	*net.ListenConfig
	*net.Dialer
}

// SubnetBits is the prefix length of a simulated network.
const SubnetBits = 24

// simulated maps a subnet to the func(netip.Addr) Network that returns its hosts. It is empty outside tests.
var simulated sync.Map

// Simulate takes a subnet from the kernel until undo is called.
func Simulate(subnet netip.Prefix, host func(netip.Addr) Network) (undo func()) {
	simulated.Store(subnet, host)
	return func() { simulated.Delete(subnet) }
}

// At returns the network of a process that binds ip. With freebind, the host need not have that address yet.
func At(ip string, freebind bool) Network {
	addr, _ := netip.ParseAddr(ip) // anything else is in no subnet
	if host, ok := simulated.Load(subnetOf(addr)); ok {
		return host.(func(netip.Addr) Network)(addr)
	}
	return kernel{sockets.ListenConfig(freebind), new(net.Dialer)}
}

// Toward returns the network of a process that binds nothing, and calls peer. In a simulation, it has the first
// address of the peer's subnet.
func Toward(peer netip.Addr) Network { return At(subnetOf(peer).Addr().Next().String(), false) }

// DialTimeout opens a TCP connection. A timeout of 0 is none.
func DialTimeout(ctx context.Context, n Network, addr string, timeout time.Duration) (net.Conn, error) {
	if timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	return n.DialContext(ctx, "tcp", addr)
}

func subnetOf(addr netip.Addr) netip.Prefix { return netip.PrefixFrom(addr, SubnetBits).Masked() }
