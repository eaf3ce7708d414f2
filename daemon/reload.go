package daemon

import (
	"fmt"

	"berth/daemon/options"
	"berth/internal/apitypes"

	"github.com/hashicorp/go-metrics"
)

// Reloaded lists the options that have changed.
type Reloaded struct {
	Applied      []string // keys that have changed and are in force now
	NeedsRestart []string // keys that have changed and are not
}

var _ = apitypes.Reloaded(Reloaded{}) // as clients decode it

// prepareComponents is the reload.Step that passes the next options to the store, the metrics, DNS and the agent's tokens.
func (d *daemon) prepareComponents(next *options.Config) (func(), error) {
	applyStore, err := d.store.PrepareReload(next.Store.Limits, next.Store.Raft)
	if err != nil {
		return nil, err
	}
	c := dnsConfig(next, d.part("dns"))
	c.View, c.Remote = d.view.Readable, d.view.Remote()
	applyDNS, err := d.dns.PrepareReload(c)
	if err != nil {
		return nil, fmt.Errorf("dns: %w", err)
	}
	return func() {
		applyStore()
		metrics.Default().UpdateFilter(next.Telemetry.Allowed(), next.Telemetry.Blocked())
		applyDNS()
		d.store.WantACLMode(next.ACL.Mode())
		d.view.SetPolicy(next.ACL.DNS)
		d.tokens.Configure(next.ACL.Tokens) // also wakes what follows the policy
		d.store.AnnounceOnlyPassing(next.DNS.Zone.OnlyPassing)
	}, nil
}

// prepareLoops is the reload.Step for the backups, the notifications and the registrator.
func (d *daemon) prepareLoops(next *options.Config) (func(), error) {
	return func() {
		if d.cfg.Store.Server {
			d.backups.Configure(next.Backup)
		}
		d.notifier.Configure(next.Notify)
		if d.docker != nil {
			d.docker.Refresh()
		}
	}, nil
}
