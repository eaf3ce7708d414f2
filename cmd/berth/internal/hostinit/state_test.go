package hostinit

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/internal/datadir"
	"berth/internal/host/runner"
	"berth/internal/join/enroll"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
	"berth/store/gossip"
)

// TestInit_WaitsForAJob has a unit whose start is queued, as behind a network that is not online yet.
func TestInit_WaitsForAJob(t *testing.T) {
	t.Parallel()
	for name, lasts := range map[string]time.Duration{"that ends": 5 * time.Second, "that does not": time.Hour} {
		t.Run(name, func(t *testing.T) {
			newSite(t).simulate(t, func(a, _ *simHost) {
				a.install().up().must(initFirst)
				a.stop()
				a.queued.Store(true)
				defer time.AfterFunc(lasts, func() { _ = a.start(); a.queued.Store(false) }).Stop()
				out := a.must(initFirst).out.String()
				testutil.Equal(a.t, strings.Contains(out, "There is nothing to change."), lasts < startupLimit)
			})
		})
	}
}

// TestInit_WithoutAUnit has a server of 0.3.0, which lacks only its backups, and whose agent was started by hand.
func TestInit_WithoutAUnit(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, b *simHost) {
		pair(a, b, true)
		b.stop()
		a.await(func(s enroll.Status) bool { return !s.HasLeader })
		text, err := os.ReadFile(filepath.Join(a.confDir(), FileName))
		testutil.NoError(a.t, err)
		a.write("etc/"+FileName, string(conffile.Text(text).Without("backup")))
		before := a.config()
		r := a.run(func(ctx context.Context, o Options) error {
			o.machine.findService = func(context.Context, runner.Runner) supervisor.Service { return nil }
			return initFirst(ctx, o)
		}, nil)
		if out := r.out.String(); !strings.Contains(out, "no leader") || !strings.Contains(out, "All changes were undone") {
			a.t.Errorf("the output is\n%s", out)
		}
		testutil.Equal(a.t, a.config(), before)
	})
}

// TestJoin_WarnsWithoutTheServersWord has a stopped member, which cannot know whether it is on the token's side of a fork.
func TestJoin_WarnsWithoutTheServersWord(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, b *simHost) {
		pair(b, a, false)
		a.stop()
		r := a.run(initJoin(b.joinToken(), false), map[step]fault{{kind: request, name: "request to the cluster", after: start}: failure})
		testutil.NoError(a.t, r.err)
		testutil.Equal(a.t, strings.Contains(r.out.String(), "servers have not confirmed"), true)
	})
}

// TestRecover_RightAfterTheInstallation has a backup that does not show which servers are its own, since it has no roster.
func TestRecover_RightAfterTheInstallation(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, b *simHost) {
		key := "encrypt: " + gossip.NewKey()
		a.install().write("etc/key.yaml", key)
		b.install().write("etc/key.yaml", key)
		b.up().must(initFirst)
		b.put("old")
		backup := b.saveBackup()
		b.stop()
		a.must(func(ctx context.Context, o Options) error {
			testutil.NoError(a.t, a.start())
			return recoverFrom(backup)(ctx, o)
		})
		testutil.Equal(a.t, a.keys(), []string{"old"})
	})
}

func TestRecover_RefusesAfterAnAbandonedOne(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, _ *simHost) {
		a.install().up().must(initFirst)
		backup := a.saveBackup()
		a.write("data/"+datadir.RecoveryBegun.Name, "")
		a.put("later")
		testutil.Equal(a.t, errors.Is(a.run(recoverFrom(backup), nil).err, recovery.ErrHasLeader), true)
		testutil.Equal(a.t, a.keys(), []string{"later"})
	})
}

func TestRecover_NamesTheAgentsCopy(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, b *simHost) {
		pair(a, b, true)
		b.stop()
		a.write("data/before-recover-19990101T000000.000/raft/record", "of an earlier recovery")
		out := a.must(recoverFrom("")).out.String()
		dirs := a.asides()
		testutil.Equal(a.t, len(dirs), 2)
		if _, after, _ := strings.Cut(out, dirs[0]); !strings.Contains(after, dirs[1]) {
			a.t.Errorf("want %v, the newest last, in\n%s", dirs, out)
		}
	})
}

func TestJoin_SaysThatTheHostWasAServer(t *testing.T) {
	t.Parallel()
	newSite(t).simulate(t, func(a, b *simHost) {
		pair(b, a, true)
		token := b.joinToken()
		a.stop()
		testutil.NoError(a.t, os.RemoveAll(a.root))
		a.install().up()
		for server, warns := range map[bool]bool{false: true, true: false} {
			r := a.run(func(ctx context.Context, o Options) error {
				o.DryRun = true
				return initJoin(token, server)(ctx, o)
			}, nil)
			testutil.NoError(a.t, r.err)
			testutil.Equal(a.t, strings.Contains(r.out.String(), "a was a server"), warns)
		}
	})
}
