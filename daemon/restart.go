package daemon

import (
	"context"
	"syscall"
	"time"

	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store"
)

// restartSignal stops an agent that is about to be started again: the unit's RestartKillSignal.
const restartSignal = syscall.SIGUSR2

// catalogWait is how long queries wait in their sockets for the stored catalog. It is well below
// the 5 s after which resolvers give up.
const catalogWait = 2 * time.Second

// peersWait is the part of that for a leader, or else the other hosts, to correct the stored catalog.
const peersWait = time.Second

// runDNS answers queries from the moment at which the stored catalog can be used. Earlier ones
// would get SERVFAIL.
func (d *daemon) runDNS(ctx context.Context) error {
	d.awaitCatalog(ctx)
	return d.listeners.Serve(ctx, d.dns)
}

func (d *daemon) awaitCatalog(ctx context.Context) {
	began := time.Now()
	wait, cancel := context.WithTimeout(ctx, catalogWait)
	defer cancel()
	signal.Await(wait, d.view.Known())
	// The age of a stored catalog is unknown until a leader is heard of.
	tooOld := func() bool {
		v, limit := d.store.View(), d.cfg.DNS.Zone.MaxStale
		return d.sockets != nil && v.Synced() && limit > 0 && v.Lag() > limit
	}
	// It may also lack what other hosts have done during an outage.
	uninformed := func() bool { return time.Since(began) < peersWait && !store.LiveOf(d.store).Informed() }
	for (tooOld() || uninformed()) && backoff.Sleep(wait, 5*time.Millisecond) == nil {
	}
}
