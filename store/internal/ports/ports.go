// Package ports binds an agent's server port and gossip ports, and chooses their security. It builds the owners that the
// store's features share. Only the store's root imports it, and gives each feature the owners that it needs.
package ports

import (
	"context"
	"net"
	"strconv"

	"berth/internal/datadir/lastaddr"
	"berth/internal/host/hostnet"
	"berth/internal/host/sockets"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/transport"
)

// Config says who an agent is, and where it listens.
type Config struct {
	membership.Config

	BindAddr   string
	ServerPort int              // 0: any
	Transport  transport.Config // with the limits, and the TLS of the configuration
	Loopback   bool             // only programs on this host reach the ports
	Isolated   bool             // a lone server that has no key in its data directory refuses all other agents
}

// Ports are the bound ports of an agent, with the owners that use them.
type Ports struct {
	Self        *identity.Node
	Directory   *membership.Directory
	Announcer   *membership.Announcer
	RPC         *rpc.Client
	Credentials *credentials.Keeper

	cfg     Config
	derived *transport.KeyTLS // made from the gossip key; nil if the server port does not use that
}

// Open binds the gossip ports, and on a server the server port, whose address it puts into cfg.Self.
func Open(cfg Config) (_ *Ports, err error) {
	self, tc := cfg.Self, cfg.Transport
	network := hostnet.At(cfg.BindAddr, lastaddr.WasOnTunnel(cfg.DataDir.Path, cfg.BindAddr))
	p := &Ports{Self: self, RPC: &rpc.Client{NodeName: self.NodeName, Network: network}, Credentials: cfg.Credentials, cfg: cfg}
	tc.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return network.DialContext(ctx, "tcp", addr) }
	if drop := cfg.LAN.Drop; drop != nil {
		tc.Dial = dropDial(network, drop)
	}
	if self.Server {
		bind, port := cfg.BindAddr, cfg.ServerPort
		if tc.Listener, err = network.Listen(context.Background(), "tcp", net.JoinHostPort(bind, strconv.Itoa(port))); err != nil {
			return nil, sockets.Explain(err, "the server port", "tcp", bind, port)
		}
		defer func() {
			if err != nil {
				_ = tc.Listener.Close()
			}
		}()
		self.Port = tc.Listener.Addr().(*net.TCPAddr).Port
		self.Addr = membership.JoinHostPort(self.AdvertiseAddr, strconv.Itoa(self.Port))
	}
	if p.Directory, p.Announcer, err = membership.Open(cfg.Config); err != nil {
		return nil, err
	}
	if err := p.openTLS(); err != nil {
		p.Directory.Close()
		return nil, err
	}
	tc.TLS = p.RPC.TLS
	if cfg.Transport.TLS == nil && !p.Directory.Isolated() {
		tc.TakeClear, tc.SendClear = cfg.LAN.TakeClear, cfg.LAN.SendClear
	}
	p.RPC.Transport = transport.New(tc)
	return p, nil
}

// Close frees the ports of an agent that was never run.
func (p *Ports) Close() {
	p.RPC.Transport.Close()
	p.Directory.Close()
}

// DropGone closes the connections to servers that have failed or left, until ctx ends.
func (p *Ports) DropGone(ctx context.Context) error {
	return p.Directory.WatchGone(ctx, p.RPC.Transport.Forget)
}
