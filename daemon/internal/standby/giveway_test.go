package standby

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth/dnsproxy"
	"berth/internal/datadir"
	"berth/internal/domains"
	"berth/internal/host/sdnotify"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

type syncedView struct{ dnsproxy.View }

func (syncedView) Synced() bool { return true }

func TestGiveWay_ALostNameLeavesTheStandbysRules(t *testing.T) {
	for name, end := range map[string]func(domainsChanged chan struct{}, stop func()){
		"it stays away":     func(chan struct{}, func()) { time.Sleep(lossWait) },
		"the agent stops":   func(_ chan struct{}, stop func()) { stop() },
		"a domain's change": func(domainsChanged chan struct{}, _ func()) { signal.Wake(domainsChanged) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var lost atomic.Bool
				dir, domainsChanged := t.TempDir(), make(chan struct{}, 1)
				r := &Recorder{
					Log: quiet, File: datadir.Standby.In(dir), Link: Open(filepath.Join(dir, "none"), new(sdnotify.FDStore), quiet),
					Rules: func() Rules { return NewRules(dnsproxy.Config{}, DnsmasqRules{}) },
					Catalog: func() (dnsproxy.View, uint64, func() []string) {
						return syncedView{Rules{}.View()}, 1, func() []string { return nil }
					},
					Hosts: func() (all, _ []string) {
						if !lost.Load() {
							all = []string{"web.lan."}
						}
						return all, nil
					},
					Domains: func() []domains.Domain { return nil }, DomainsChanged: domainsChanged,
				}
				saved := func() int {
					synctest.Wait()
					all, _ := SavedHosts(r.File)
					return len(all)
				}
				signal.Wake(r.Link.connected)
				stop := signal.Start(t.Context(), func(ctx context.Context) { _ = r.Run(ctx) })
				defer stop()
				testutil.Equal(t, saved(), 1)
				lost.Store(true)
				time.Sleep(2 * recordEvery)
				testutil.Equal(t, saved(), 1)
				end(domainsChanged, stop)
				testutil.Equal(t, saved(), 0)
			})
		})
	}
}
