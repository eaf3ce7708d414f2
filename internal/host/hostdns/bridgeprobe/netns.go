package bridgeprobe

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"berth/internal/host/hostdns"
)

// sandbox is a network namespace on a bridge, like that of a container. It needs no image, and the kernel removes it even
// if this process is killed.
type sandbox struct {
	h      *hostdns.Host
	ns     *os.File
	veth   string
	bridge bridge
}

// attach makes a sandbox with an address that no container has.
func attach(ctx context.Context, h *hostdns.Host, b bridge) (*sandbox, error) {
	iface, err := net.InterfaceByName(b.name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", b.name, err)
	}
	ip, ok := b.freeAddr()
	if !ok {
		return nil, errors.New(b.name + " has no free address")
	}
	s := &sandbox{h: h, bridge: b, veth: fmt.Sprintf("vethberth%x", iface.Index)}
	s.ns, err = newNetns()
	if err != nil {
		return nil, fmt.Errorf("make a network namespace: %w", err)
	}
	// A bridge takes the lowest MTU of its ports, and may take the lowest MAC address.
	add := fmt.Sprintf("link add %s mtu %d address fe:ff:ff:ff:ff:ff type veth peer name eth0 netns %s\n"+
		"link set %[1]s master %[4]s up\n", s.veth, iface.MTU, s.path(), b.name)
	if _, err = h.Runner().Run(ctx, add, "ip", "-batch", "-"); err == nil {
		_, err = s.ip(ctx, fmt.Sprintf("address add %s/%d dev eth0\nlink set eth0 up\nroute add default via %s\n",
			ip, b.gateway.Bits(), b.gateway.Addr()))
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// addIPv6 gives the sandbox an address far above those that Docker assigns, and reports whether that was possible.
func (s *sandbox) addIPv6(ctx context.Context) bool {
	gateway := s.bridge.gateway6
	raw := gateway.Addr().As16()
	raw[14], raw[15] = 0xfe, 0x53
	ip := netip.AddrFrom16(raw)
	if !gateway.Contains(ip) {
		return false
	}
	_, err := s.ip(ctx, fmt.Sprintf("address add %s/%d dev eth0 nodad\nroute add ::/0 via %s\n", ip, gateway.Bits(), gateway.Addr()))
	return err == nil
}

func (s *sandbox) path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), s.ns.Fd()) }

// do runs f in the namespace. Goroutines that f starts are outside it.
func (s *sandbox) do(f func() error) (err error) {
	if enterErr := InNetns(s.path(), func() { err = f() }); enterErr != nil {
		return enterErr
	}
	return err
}

func (s *sandbox) ip(ctx context.Context, commands string) (out string, err error) {
	err = s.do(func() (err error) {
		out, err = s.h.Runner().Run(ctx, commands, "ip", "-batch", "-")
		return err
	})
	return out, err
}

// seesHost reports whether the host has responded to ARP or neighbour discovery. If not, a lost packet for the address to
// says nothing about its firewall.
func (s *sandbox) seesHost(ctx context.Context, to netip.Addr) bool {
	neighbours, _ := s.ip(ctx, "neighbour show "+s.bridge.gatewayFor(to).Addr().String()+"\n")
	return strings.Contains(neighbours, "lladdr")
}

func (s *sandbox) close() {
	// The kernel would delete the interface only after a moment, and the next probe needs its name.
	_, _ = s.h.Runner().Run(context.Background(), "", "ip", "link", "delete", s.veth)
	s.ns.Close()
}

// connect opens and closes a TCP connection.
func connect(ctx context.Context, to netip.AddrPort) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", to.String())
	if err == nil {
		c.Close()
	}
	return err
}
