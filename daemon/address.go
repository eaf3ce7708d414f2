package daemon

import (
	"context"
	"errors"
	"time"

	"berth/daemon/options"
	"berth/internal/backoff"
	"berth/internal/datadir/lastaddr"
	"berth/internal/host/sockets"
)

// errMoved ends a run of the agent because the host has another address now. Listeners, gossip, raft and every entry in
// the catalog have the old one, so the agent starts again, in the same process.
var errMoved = errors.New("this host has another address")

// addressPoll is the pause between looks at the host's addresses, while they change or the kernel does not report changes.
const addressPoll = 3 * time.Second

// watchAddress ends with errMoved when the host no longer has the advertised address and the configuration gives another one,
// twice in a row: DHCP and VPNs remove an address before they set a new one. It does not watch an address that the host never
// had (NAT). It does not watch a dev agent either, because a restart would lose its data.
func (d *daemon) watchAddress(ctx context.Context) error {
	log := d.part("address")
	on, err := d.cfg.AdvertisedOn()
	if d.cfg.Dev || err == nil && on == "" {
		<-ctx.Done()
		return nil
	}
	now := d.cfg.Addrs.Advertise
	holds := func() bool { // a host of many containers has many interfaces: one is asked while it has the address
		if on != "" && options.InterfaceHas(on, now) {
			return true
		}
		on, err = d.cfg.AdvertisedOn()
		return err != nil || on != ""
	}
	candidate, said := now, ""
	changed := sockets.Changes(ctx)
	for backoff.Sleep(ctx, addressPoll) == nil {
		if holds() {
			if changed != nil {
				_ = backoff.SleepOr(ctx, time.Minute, changed)
			}
			candidate, said = now, ""
			continue
		}
		next, err := d.cfg.Reload()
		switch {
		case err != nil:
			if said != err.Error() {
				said = err.Error()
				log.Warn("this host has lost its advertised address, and the agent cannot choose another one", "address", now, "err", err)
			}
		case next.Addrs.Advertise == now:
		case next.Addrs.Advertise == candidate:
			log.Warn("this host's address has changed, starting again with the new one", "from", now, "to", candidate)
			return errMoved
		default:
			candidate = next.Addrs.Advertise
		}
	}
	return nil
}

// saveAddress records the advertised address, for a start at which the host has others.
func (d *daemon) saveAddress() {
	on, err := d.cfg.AdvertisedOn()
	if err != nil || d.cfg.Node.DataDir == "" {
		return
	}
	a := d.cfg.Addrs
	if on == "" && lastaddr.WasOnTunnel(d.cfg.Node.DataDir, a.Bind.String()) {
		d.log.Warn("this host does not have bind_addr: no other agent reaches it until the VPN is up", "address", a.Bind)
	}
	if err := lastaddr.Save(d.cfg.Node.DataDir, a.Advertise, on, a.Chosen); err != nil {
		d.log.Warn("the advertised address cannot be saved for the next start", "err", err)
	}
}
