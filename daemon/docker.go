package daemon

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"berth"
	"berth/daemon/internal/explainer"
	"berth/daemon/internal/traefikindex"
	"berth/internal/dropin/image"
	"berth/internal/lookups"
	"berth/registrator"
	"berth/store"
)

// openRegistrator makes the registrator, whose services reach the agent through the arbiter of
// host names.
func (d *daemon) openRegistrator() (err error) {
	rc := d.cfg.Registrator.Config
	d.traefik = traefikindex.New(func() traefikindex.Catalog { return d.store.View() })
	d.store.OnChange(d.traefik.CatalogChanged)
	rc.TraefikDefines = d.traefik.Defines
	rc.AddressChanged = func(addr netip.Addr, owner lookups.Container) {
		d.dns.Lookups().SetOwner(addr, owner, time.Now()) // DNS is made after the registrator, but before that runs
	}
	rc.ServedElsewhere = func(ctx context.Context, name string) (bool, error) { return d.dns.ServedElsewhere(ctx, name) }
	rc.Logger, rc.Sink, rc.Container = d.log, d.claims, image.ContainerID()
	rc.Checker, rc.Domains = d.agent, store.NewQueries(d.store).Domains
	if d.docker, err = registrator.New(rc); err != nil {
		return err
	}
	d.store.OnChange(func(changes []berth.Change) {
		if slices.ContainsFunc(changes, func(c berth.Change) bool { return c.All || c.Domains }) {
			d.docker.Refresh()
		}
	})
	return nil
}

// exitCause is for the agent, which is made before the registrator.
func (d *daemon) exitCause(owner string) string {
	if d.docker == nil {
		return ""
	}
	return d.docker.ExitCause(owner)
}

// explainer needs the registrator.
func (d *daemon) explainer() explainer.Explainer {
	return explainer.Explainer{
		Wanted: d.docker, Local: d.agent, Domain: d.cfg.DNS.Zone.Domain,
		Named: func(name string) []string { return d.store.View().Named(name) },
		Owner: d.claims.Owner,
		Known: func(service string) bool { return len(d.store.View().Service(service)) > 0 },
		Hides: func(name string) string { return d.dns.Hidden(name) }, // made after the API
	}
}
