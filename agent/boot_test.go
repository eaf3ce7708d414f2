package agent

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/agent/check"
	"berth/internal/host/boot"
	"berth/internal/testkit/testutil"
)

func statusesOf(a *Agent) (list []string) {
	for _, c := range a.Checks() {
		list = append(list, c.CheckID+"="+c.Status)
	}
	return list
}

// saveStatusesAt leaves the files of an agent that has run during that boot, with a passing check of each sort.
func saveStatusesAt(t *testing.T, cfg Config, id boot.ID) {
	a := newAgent(t, cfg)
	a.host.boot = id
	tcp := berth.CheckTarget{TCP: "127.0.0.1:1", Interval: berth.Duration(time.Hour)}
	for _, def := range []*berth.CheckDefinition{
		{Name: "initial", CheckTarget: tcp, Status: berth.StatusPassing},
		{Name: "result", CheckTarget: tcp, SuccessBeforePassing: 3},
		{Name: "ttl", CheckTarget: ttlCheck(time.Hour).CheckTarget},
	} {
		testutil.NoError(t, a.RegisterCheck(t.Context(), def))
	}
	a.host.checks["result"].report(check.Result{Status: berth.StatusPassing})
	testutil.NoError(t, a.UpdateTTL("ttl", berth.StatusPassing, ""))
	a.shutdown()
	testutil.NoError(t, a.host.statuses.Close())
	testutil.NoError(t, a.host.registrations.Close())
}

func TestAgent_Start_TrustsOnlyResultsOfThisBoot(t *testing.T) {
	for before, want := range map[boot.ID]string{boot.Current(): "passing", {}: "passing", {Kernel: "another"}: "critical"} {
		synctest.Test(t, func(t *testing.T) {
			cfg := testConfig(newFake())
			cfg.DataDir = t.TempDir()
			saveStatusesAt(t, cfg, before)
			a := newAgent(t, cfg)
			defer a.shutdown()
			testutil.Equal(t, statusesOf(a), []string{"initial=" + want, "result=" + want, "ttl=passing"})
		})
	}
}

func TestAgent_Boot_FirstResultCountsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig(newFake())
		cfg.DataDir = t.TempDir()
		saveStatusesAt(t, cfg, boot.ID{Kernel: "another"})
		a := newAgent(t, cfg)
		defer a.shutdown()
		a.host.checks["result"].report(check.Result{Status: berth.StatusPassing})
		testutil.Equal(t, statusesOf(a)[1], "result=passing")
	})
}

func TestAgent_TTL_FailureIsSyncedToDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig(newFake())
		cfg.DataDir = t.TempDir()
		a := newAgent(t, cfg)
		syncs, fsync := new(atomic.Int32), a.host.syncStatuses
		a.host.syncStatuses = func() error {
			syncs.Add(1)
			testutil.NoError(t, fsync())
			return nil
		}
		defer start(t, a)()
		testutil.NoError(t, a.RegisterCheck(t.Context(), &berth.CheckDefinition{Name: "ttl", CheckTarget: ttlCheck(time.Hour).CheckTarget}))
		var got []int32
		for _, status := range []string{"passing", "passing", "critical", "critical", "passing"} {
			testutil.NoError(t, a.UpdateTTL("ttl", status, ""))
			advance(time.Second)
			got = append(got, syncs.Load())
		}
		testutil.Equal(t, got, []int32{0, 0, 1, 1, 1})
	})
}

func TestAgent_Boot_StoredFormatOpens(t *testing.T) {
	cfg := testConfig(newFake())
	cfg.DataDir = copyDir(t, "../internal/datadir/testdata/dddd50d")
	testutil.Equal(t, newAgent(t, cfg).host.restored["service:slow"].Boot,
		boot.ID{Kernel: "752bc71b-1eb7-4acf-97ba-4241237e62cc", Systemd: "f63c4b6406474dcdad785b8fcbedda39"})
}
