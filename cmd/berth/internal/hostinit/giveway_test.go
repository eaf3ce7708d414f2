package hostinit

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/host/runner"
	"berth/internal/testkit/testutil"
)

// stuck is a unit that stays in its state, whatever it is told.
type stuck struct {
	supervisor.Systemd
	active, changing, failing bool
	told                      []string
}

func (s *stuck) Active(context.Context) bool       { return s.active }
func (s *stuck) Changing(context.Context) bool     { return s.changing }
func (s *stuck) KeepsFailing(context.Context) bool { return s.failing }
func (s *stuck) Log(context.Context) string        { return "" }

func (s *stuck) Do(_ context.Context, verb string) error {
	s.told = append(s.told, verb)
	return nil
}

func (s *stuck) under(c command) command {
	return func(ctx context.Context, o Options) error {
		o.machine.findService = func(context.Context, runner.Runner) supervisor.Service { return s }
		return c(ctx, o)
	}
}

func TestGiveWay_TheWaitForAJob(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		unit        stuck
		ctrlC, ends time.Duration
		err         string
	}{
		"a crash loop":   {stuck{changing: true, failing: true}, time.Hour, 0, "<nil>"},
		"an endless job": {stuck{changing: true}, time.Hour, startupLimit, "<nil>"},
		"a silent agent": {stuck{changing: true, active: true}, time.Hour, startupLimit, "restart or stop it first"},
		"Ctrl-C":         {stuck{changing: true}, 10 * time.Second, 10 * time.Second, context.DeadlineExceeded.Error()},
	} {
		t.Run(name, func(t *testing.T) {
			newSite(t).simulate(t, func(a, _ *simHost) {
				began := time.Now()
				r := a.install().run(c.unit.under(func(_ context.Context, o Options) error {
					ctx, cancel := context.WithTimeout(a.t.Context(), c.ctrlC)
					defer cancel()
					_, release, err := open(ctx, o)
					if err == nil {
						release()
					}
					return err
				}), nil)
				testutil.Equal(a.t, time.Since(began).Truncate(5*time.Second), c.ends)
				testutil.Equal(a.t, strings.Contains(fmt.Sprint(r.err), c.err), true)
			})
		})
	}
}

func TestGiveWay_TheUndoStopsAUnitUnlessItWasStillTrying(t *testing.T) {
	t.Parallel()
	for trying, last := range map[bool]string{true: "start", false: "stop"} {
		newSite(t).simulate(t, func(a, _ *simHost) {
			a.install().up().stop()
			unit := &stuck{changing: trying, failing: true}
			out := a.run(unit.under(initFirst), nil).out.String()
			testutil.Equal(a.t, strings.Contains(out, "does not stay up\nAll changes were undone"), true)
			testutil.Equal(a.t, unit.told[len(unit.told)-1], last)
		})
	}
}

func TestGiveWay_TheSurveyOfAnAgentThatStaysAwayEnds(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, _ *simHost) {
		gone := client.InProcess(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
		r := recoverer{host: &host{running: true, agent: localagent.Agent{Admin: gone}}}
		ctx, cancel := context.WithTimeout(a.t.Context(), 10*time.Minute)
		defer cancel()
		began := time.Now()
		_, err := r.survey(ctx)
		testutil.Equal(a.t, err != nil, true)
		testutil.Equal(a.t, time.Since(began).Truncate(5*time.Second), startupLimit)
	})
}

// With the marks of a killed run, the package's server does not count as a cluster. That must end with its first data.
func TestGiveWay_TheMarksOfARecoveryCoverNoUserData(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, b *simHost) {
		b.install().up().must(initFirst)
		backup := b.saveBackup()
		b.stop()
		a.install().up().put("later")
		a.write("data/"+datadir.RecoveryBegun.Name, "")
		a.write("data/"+datadir.Recovering.Name, "")
		testutil.Equal(a.t, strings.Contains(a.run(recoverFrom(backup), nil).out.String(), "add -replace"), true)
		testutil.Equal(a.t, a.keys(), []string{"later"})
	})
}

func TestGiveWay_AFirstServersFileTakesTheBackupsDatacenter(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, b *simHost) {
		b.install().write("etc/dc.yaml", "datacenter: east")
		b.up().must(initFirst)
		b.put("old")
		backup := b.saveBackup()
		b.stop()
		a.install().up().must(initFirst)
		a.stop()
		a.must(recoverFrom(backup))
		testutil.Equal(a.t, strings.Contains(a.config(), "east"), true)
		testutil.Equal(a.t, slices.Contains(a.keys(), "old"), true)
	})
}

// A server that has left without a leader keeps its vote. A new join would take its log away, in either role.
func TestGiveWay_AJoinDropsOnlyAVoteThatCanBeSpared(t *testing.T) {
	for name, tc := range map[string]struct{ third, dead, left, server, refused bool }{
		"beside a dead server":        {third: true, dead: true, left: true, refused: true},
		"of two servers":              {left: true, refused: true},
		"of two, as a server":         {left: true, server: true, refused: true},
		"beside two, as a server":     {third: true, left: true, server: true},
		"beside two servers":          {third: true, left: true},
		"a member, beside a dead one": {third: true, dead: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newSite(t).simulate(t, func(a, b *simHost) {
				pair(b, a, true)
				token := b.joinToken()
				c := &simHost{t: b.t, name: "c", ip: netip.MustParseAddr(b.ip).Next().String(), root: filepath.Join(filepath.Dir(b.root), "c"), other: b}
				defer c.stop()
				if tc.third {
					c.install().up().must(initJoin(token, true))
				}
				if tc.dead {
					c.stop()
				}
				if a.stop(); tc.left {
					testutil.NoError(a.t, datadir.Left.In(a.dataDir()).Save("left\n"))
				}
				testutil.NoError(a.t, a.start())
				time.Sleep(time.Minute)

				r := a.run(initJoin(token, tc.server), nil)
				if tc.refused {
					testutil.Equal(a.t, strings.Contains(fmt.Sprint(r.err), "`berth join ADDRESS`") && r.unchanged(), true)
				} else {
					testutil.NoError(a.t, r.err)
				}
				b.put("new")
			})
		})
	}
}
