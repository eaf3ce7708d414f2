package gossip

import (
	"context"
	"io"
	"log"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	pingTries   = 3
	pingTimeout = time.Second
)

// Ping returns nil if the agent at addr acknowledges a gossip ping over UDP. It leaves no trace
// in that agent's member list. key is in base64.
func Ping(ctx context.Context, addr netip.AddrPort, key string) error {
	secret, err := DecodeKey(key)
	if err != nil {
		return err
	}
	quiet := log.New(io.Discard, "", 0)
	sockets, err := bind(Config{}, quiet)
	if err != nil {
		return err
	}
	defer sockets.Shutdown()
	sockets.receive()
	c := memberlist.DefaultLANConfig()
	c.Name, c.Logger, c.Transport, c.SecretKey = "port check", quiet, sockets, secret
	c.Alive = new(observer) // or the ping would announce this memberlist as a member
	// Without a port in the ping, the ack goes to the packet's source, which also passes NAT.
	c.AdvertiseAddr, c.AdvertisePort = "127.0.0.1", 0
	c.GossipInterval, c.PushPullInterval = 0, 0
	c.ProbeInterval, c.ProbeTimeout = pingTimeout, pingTimeout // both limit the wait for the ack
	list, err := memberlist.Create(c)
	if err != nil {
		return err
	}
	defer list.Shutdown()
	for range pingTries {
		if _, err = list.Ping("", net.UDPAddrFromAddrPort(addr)); err == nil || ctx.Err() != nil {
			break
		}
	}
	return err
}
