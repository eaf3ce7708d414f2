package hostreport

import (
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/daemon/internal/dnslisten"
	"berth/daemon/internal/reload"
	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/lookups"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

// host stands in for all components.
type host struct {
	DNS
	Docker
	findings                     []problems.Finding
	backup                       error
	crashes                      []problems.Crash
	table                        lookups.Table
	leader, services, containers signal.Broadcast
}

func (h *host) Findings() []problems.Finding    { return h.findings }
func (h *host) Failure() error                  { return h.backup }
func (h *host) Catalog() state.View             { return state.View{} }
func (h *host) FailedUDPProbes() map[string]int { return nil }
func (h *host) Unreachable() []string           { return []string{"n2"} }
func (h *host) LeaderChanged() <-chan struct{}  { return h.leader.Wait() }
func (h *host) Overdue(string) bool             { return false }
func (h *host) WatchEntries() <-chan struct{}   { return h.services.Wait() }
func (h *host) Addrs() []string                 { return nil }
func (h *host) Lookups() *lookups.Table         { return &h.table }
func (h *host) Bridges() *berth.Bridges         { return nil }
func (h *host) Crashes() []problems.Crash       { return h.crashes }
func (h *host) DismissCrash(string)             { h.crashes = nil }
func (h *host) Watch() <-chan struct{}          { return h.containers.Wait() }

func (h *host) ServicesWithID(string) []*berth.ServiceInstance { return nil }
func (h *host) KnowsService(string) bool                       { return false }

func (h *host) Explain(string) []berth.ContainerReport {
	return []berth.ContainerReport{{Name: "shop-1", Named: []string{"shop", "cart", "shop"}}}
}

// newReporter returns a Reporter whose reloads fail, because the text of its configuration has become invalid.
func newReporter(t *testing.T) (*Reporter, *host) {
	text := []string{"{node_name: n1, recursors: [127.0.0.2], ports: {dns: 8600}}"}
	cfg, err := options.Load(options.Sources{Dev: true, Sources: config.Sources{Inline: text}})
	testutil.NoError(t, err)
	text[0] = "services: ["
	h, log := new(host), testutil.Logger(t)
	dismissals, err := problems.LoadDismissals("", log)
	testutil.NoError(t, err)
	return &Reporter{
		Warnings: func() problems.DismissedWarnings { return nil },
		Options:  cfg, Sources: []problems.Source{h}, Store: h, Agent: h, DNS: h, Docker: h, Explainer: h, Backups: h,
		Listeners: &dnslisten.Listeners{Options: cfg}, Reloader: reload.New(reload.Config{Log: log, AtStart: cfg}),
		Dismissals: dismissals, Lost: problems.LoadLostServices("", false, log),
	}, h
}

func TestReport_DatesEachFindingFromItsFirstReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, h := newReporter(t)
		r.Docker, r.Explainer = nil, nil
		testutil.Start(t, r.Run)
		testutil.Equal(t, len(r.Findings()), 0)
		h.backup = errors.New("no directory")
		testutil.Equal(t, r.Report().Unreachable, []string{"n2"})
		time.Sleep(time.Hour)
		_, _ = r.Reloader.Reload()
		ages := map[problems.Kind]time.Duration{}
		for _, p := range r.Report().Problems {
			ages[p.Kind] = time.Since(p.Since)
		}
		testutil.Equal(t, ages, map[problems.Kind]time.Duration{problems.KindBackupFailed: time.Hour, problems.KindReloadFailed: 0})
	})
}

func TestDismiss_ClosesOnlyTheNamedProblem(t *testing.T) {
	r, h := newReporter(t)
	h.findings = problems.KindOpenAPI.If(errors.New("open"))
	h.crashes = []problems.Crash{{ContainerID: "c1", Container: "shop-1"}}
	testutil.NoError(t, r.Dismiss(r.Report().Problems[0].ID))
	testutil.Equal(t, []int{len(r.Findings()), len(r.Report().Crashes)}, []int{0, 1})
	testutil.NoError(t, r.Dismiss(h.crashes[0].ID("n1")))
	testutil.Equal(t, len(r.Report().Crashes), 0)
}

func TestRun_SignalsEachChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, h := newReporter(t)
		testutil.Start(t, r.Run)
		for name, event := range map[string]func(){
			"leader": h.leader.Fire, "services": h.services.Fire, "containers": h.containers.Fire,
			"reload": func() { _, _ = r.Reloader.Reload() },
		} {
			synctest.Wait()
			changed := r.Changed()
			event()
			select {
			case <-changed:
			case <-time.After(time.Second):
				t.Errorf("%s: no signal", name)
			}
		}
	})
}

func TestLookups_NameTheServicesOfTheClient(t *testing.T) {
	r, h := newReporter(t)
	now, client := time.Now(), netip.MustParseAddr("172.17.0.2")
	db := lookups.Subject{Services: []string{"db"}, Exists: true}
	h.table.Switch(true, now)
	h.table.SetOwner(client, lookups.Container{ID: "c1", Name: "shop-1", Started: now}, now)
	h.table.Note(client, []byte("\x02db\x00"), db.Mark(lookups.Answered), now, func() lookups.Subject { return db })
	testutil.Equal(t, r.Lookups("db").Lookups[0].ClientServices, []string{"cart", "shop"})
}
