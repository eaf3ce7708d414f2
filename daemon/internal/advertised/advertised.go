// Package advertised detects that the host has lost its advertised address, and records that address for the next start.
// It reads the host's interfaces and the configuration, and writes one file in the data directory.
package advertised

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"berth/daemon/options"
	"berth/internal/backoff"
	"berth/internal/datadir/lastaddr"
	"berth/internal/host/sockets"
)

// ErrMoved ends a run of the agent because the host has another address now. Listeners, gossip, raft and every entry in
// the catalog have the old one, so the agent starts again, in the same process.
var ErrMoved = errors.New("this host has another address")

// addressPoll is the pause between looks at the host's addresses, while they change or the kernel does not report changes.
const addressPoll = 3 * time.Second

// Watch ends with ErrMoved when the host no longer has the advertised address and the configuration gives another one,
// twice in a row: DHCP and VPNs remove an address before they set a new one. It does not watch an address that the host never
// had (NAT). It does not watch a dev agent either, because a restart would lose its data.
func Watch(ctx context.Context, cfg *options.Config, log *slog.Logger) error {
	return watch(ctx, cfg, log, sockets.Changes)
}

func watch(ctx context.Context, cfg *options.Config, log *slog.Logger, changes func(context.Context, ...int) <-chan struct{}) error {
	on, err := cfg.AdvertisedOn()
	if cfg.Dev || err == nil && on == "" {
		<-ctx.Done()
		return nil
	}
	now := cfg.Addrs.Advertise
	holds := func() bool { // a host of many containers has many interfaces: one is asked while it has the address
		if on != "" && options.InterfaceHas(on, now) {
			return true
		}
		on, err = cfg.AdvertisedOn()
		return err != nil || on != ""
	}
	candidate, said := now, ""
	changed := changes(ctx)
	for backoff.Sleep(ctx, addressPoll) == nil {
		if holds() {
			if changed != nil {
				_ = backoff.SleepOr(ctx, time.Minute, changed)
			}
			candidate, said = now, ""
			continue
		}
		next, err := cfg.Reload()
		switch {
		case err != nil:
			if said != err.Error() {
				said = err.Error()
				log.Warn("this host has lost its advertised address, and the agent cannot choose another one", "address", now, "err", err)
			}
		case next.Addrs.Advertise == now:
		case next.Addrs.Advertise == candidate:
			log.Warn("this host's address has changed, starting again with the new one", "from", now, "to", candidate)
			return ErrMoved
		default:
			candidate = next.Addrs.Advertise
		}
	}
	return nil
}

// Save records the advertised address, for a start at which the host has others.
func Save(cfg *options.Config, log *slog.Logger) {
	on, err := cfg.AdvertisedOn()
	if err != nil || cfg.Node.DataDir == "" {
		return
	}
	a := cfg.Addrs
	if on == "" && lastaddr.WasOnTunnel(cfg.Node.DataDir, a.Bind.String()) {
		log.Warn("this host does not have bind_addr: no other agent reaches it until the VPN is up", "address", a.Bind)
	}
	if err := lastaddr.Save(cfg.Node.DataDir, a.Advertise, on, a.Chosen); err != nil {
		log.Warn("the advertised address cannot be saved for the next start", "err", err)
	}
}
