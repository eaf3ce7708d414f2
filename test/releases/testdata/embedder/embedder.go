// Package embedder uses, from a module of its own, the internal types that berth's exported names expose.
package embedder

import (
	"context"
	"net/netip"
	"time"

	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/dnsproxy/forward"
	"berth/store"
)

// are compiles if the values have type T.
func are[T any](...T) {}

func Options(c *options.Config) {
	are[string](c.Backup.Directory, c.Notify.Webhook, c.Notify.Format)
	are[time.Duration](c.Backup.Interval, c.Notify.Delay)
	are[int](c.Backup.Keep)
	are[map[string]string](c.Notify.Headers)
	are[[]string](c.Notify.Command)
	are[bool](c.Notify.Enabled())
	are[error](c.Backup.Validate(), c.Notify.Validate())
}

func DNS(c dnsproxy.Config, ip netip.Addr) {
	d := c.Dnsmasq
	f := forward.Route{Filter: &d.Filter}.Filter
	are[[]string](d.Files, d.Warnings, d.Servers, d.HostsFiles, d.Groups[0].Servers, d.Listen.Addrs(nil))
	are[string](d.ResolvFile, d.Records(nil, nil)[0].Name)
	are[bool](d.DomainNeeded, d.BogusPriv, d.UsesInterfaces(), f.StopRebind, f.Empty(), f.Bogus(ip), f.Rebinds("", ip))
	are[int](d.Listen.Port, d.Tuning.CacheSize, d.Domains.Match("", d.FilterTypes[0]).Group)
	are[uint32](d.LocalTTL)
	are[netip.Addr](f.Rewrite(ip))
	_, _ = d.SynthAddress("")
	_, _ = d.SynthPointer(ip)
}

func Status(ctx context.Context, c store.Config, e *store.Enrollment) {
	s, err := store.Inspect(ctx, c)
	are[error](err)
	are(s, e.Status())
	are[string](s.Cluster, s.Addr, s.ACLMode)
	are[int](s.Peers, s.Servers)
	are[[]string](s.UserData, s.Members, s.Clusters)
	are[bool](s.Server, s.Starting, s.HasLeader, s.Registered, s.Voter, s.Encrypted, s.RootCLI)
}
