package install

import (
	"context"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

func TestInstall_StartsAgainAfterAnotherCommand(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	prompts := 0
	b.Ask = func(string) bool {
		if prompts++; prompts == 1 {
			testutil.NoError(t, Uninstall(t.Context(), otherTerminal(b), false, false))
		}
		return true
	}
	testutil.NoError(t, Install(t.Context(), b.Host, Options{Search: hostdns.Last}))
	testutil.Equal(t, prompts, 2)
	hosttest.Contains(t, b.Read(hostdns.ResolvConfPath), "search corp.example short.consul")
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
}

func TestAwaitTurn_OnlyForAnUnfinishedChange(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, Options{}))
	unlock, err := record.Lock(t.Context(), b.Host)
	testutil.NoError(t, err)
	defer unlock()
	ended, cancel := context.WithCancel(t.Context()) // so any wait is an error
	cancel()
	testutil.NoError(t, awaitTurn(ended, b.Host, Options{}))

	r, err := record.Load(b.Host)
	testutil.NoError(t, err)
	r.Phase, r.Rollback = record.PhaseApplying, new(record.Rollback)
	testutil.NoError(t, record.Save(b.Host, r))
	hosttest.WantError(t, awaitTurn(ended, b.Host, Options{}), "another change")
	testutil.NoError(t, awaitTurn(ended, b.Host, Options{DryRun: true}))
}
