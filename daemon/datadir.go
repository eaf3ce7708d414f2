package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"time"

	"berth/daemon/options"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
)

// resolveDataDir points every component at the directory in which berth may write. Loading the
// configuration does not do this, because `berth validate` may run on another host.
func resolveDataDir(cfg *options.Config) error {
	dir, err := datadir.Resolve(cfg.Node.DataDir, cfg.Store.Server)
	if err != nil {
		return err
	}
	cfg.Node.DataDir, cfg.Store.DataDir = dir, dir
	cfg.Checks.DataDir, cfg.Registrator.DataDir = dir, dir
	return nil
}

// lacksNodeID is true for an emptied data directory, and for one whose node ID `berth init` has moved aside.
func lacksNodeID(dir string) bool {
	_, err := os.Stat(datadir.NodeID.In(dir).Path)
	return err != nil
}

// withRecoveryHint adds the remedy to the error of an agent whose files `berth recover` has changed only in part.
func withRecoveryHint(err error, dataDir string) error {
	if _, unmarked := os.Stat(datadir.RecoveryBegun.In(datadir.Current(dataDir)).Path); err == nil || unmarked != nil {
		return err
	}
	return fmt.Errorf("`berth recover` was interrupted on this host: run it again, with the same FILE if it had one. "+
		"Until then the agent cannot start: %w", err)
}

// awaitRoom answers DNS without a catalog until the data directory has space for the files of a first start. Then it opens the
// store.
func (d *daemon) awaitRoom(ctx context.Context, why error) error {
	d.log.Error("the data directory cannot be written: names are forwarded, but services have to wait until it has free space", "dir", d.cfg.Node.DataDir, "err", why)
	stop, err := d.listeners.Forward(ctx, dnsConfig(d.cfg, d.part("dns")))
	if err != nil {
		return dnsFailure(err)
	}
	ctx, cancel := signal.NotifyContext(ctx, restartSignal) // nothing else acts on it until the start has ended
	defer cancel()
	// A full disk must not hold up the boot. Without a status an upgrade sends SIGTERM or SIGKILL,
	// which also end this wait.
	logNotify(d.log, d.systemd.Ready())
	pause := backoff.Backoff{Min: time.Second, Max: 10 * time.Second}
	for err = why; disk.Full(err) && pause.Wait(ctx) == nil; {
		err = d.openStore()
	}
	return errors.Join(err, stop())
}
