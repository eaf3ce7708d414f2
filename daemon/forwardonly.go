package daemon

import (
	"context"
	"errors"
	"os"
	"time"

	"berth/daemon/internal/standby"
	"berth/internal/backoff"
	"berth/internal/datadir/disk"
	"berth/internal/host/hostdns"
)

// forward runs DNS without the catalog until stop is called: names are forwarded and hosts files answered.
func (d *daemon) forward(ctx context.Context) (stop func() error, err error) {
	c := dnsConfig(d.cfg, d.part("dns"))
	standby.WithoutCatalog(&c, standbyRules)
	dns, err := d.listenDNS(c)
	if err != nil {
		return nil, dnsFailure(err)
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- d.serveDNS(ctx, dns) }()
	return func() error { cancel(); return <-ended }, nil
}

// awaitRoom answers DNS without a catalog until the data directory has space for the files of a first start. Then it opens the
// store.
func (d *daemon) awaitRoom(ctx context.Context, why error) error {
	d.log.Error("the data directory cannot be written: names are forwarded, but services have to wait until it has free space", "dir", d.cfg.Node.DataDir, "err", why)
	stop, err := d.forward(ctx)
	if err != nil {
		return err
	}
	// A full disk must not hold up the boot. Without a status an upgrade sends SIGTERM or SIGKILL,
	// which also end this wait.
	logNotify(d.log, d.systemd.Ready())
	pause := backoff.Backoff{Min: time.Second, Max: 10 * time.Second}
	for err = why; disk.Full(err) && pause.Wait(ctx) == nil; {
		err = d.openStore()
	}
	return errors.Join(err, stop())
}

// failedHold is how long an agent that cannot start forwards names before it ends.
const failedHold = 5 * time.Second

// forwardBeforeEnd forwards names for a moment after a failed start, if this host and its containers ask only berth:
// systemd starts the agent again and again, and most names resolve meanwhile. A standby does that without gaps.
func (d *daemon) forwardBeforeEnd(ctx context.Context, why error) {
	d.leaveToStandby(false)
	if d.hasStandby() && standby.Yield(hostdns.StandbySocket) {
		d.log.Error("the agent cannot start: the standby forwards outside names", "err", why)
		_ = backoff.Sleep(ctx, failedHold)
		return
	}
	if _, err := os.Stat(hostdns.RecordFile); err != nil || errors.As(why, new(DNSError)) {
		return
	}
	stop, err := d.forward(ctx)
	if err != nil {
		return
	}
	d.log.Error("the agent cannot start: names are forwarded for a moment, then it ends", "err", why)
	_ = backoff.Sleep(ctx, failedHold)
	_ = stop()
}
