package dnsview

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/daemon/internal/agenttoken"
	"berth/daemon/options"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

func TestGiveWay_OnlyAServerCanCallTheTokenInvalid(t *testing.T) {
	testcluster.Simulate(t, func(t *testing.T) {
		deny := func(_ int, c *store.Config) { c.ACL.Mode = berth.ACLDeny }
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1, Configure: deny})
		var cfg options.Config
		cfg.ACL.Tokens.DNS = berth.NewUUID()
		tokens, err := agenttoken.Load(&cfg, nil)
		testutil.NoError(t, err)
		var log strings.Builder
		a := New(Config{Logger: slog.New(slog.NewTextHandler(&log, nil)), Store: c.Nodes[1].Store, Tokens: tokens}).access
		testutil.Eventually(t, time.Minute, time.Second, func() error {
			if !a.view().Synced() || a.store.ACLMode() != berth.ACLDeny {
				return errors.New("the client lacks the catalog")
			}
			return nil
		})
		c.Isolate(1)
		a.now.Store(a.find(t.Context()))
		testutil.Equal(t, log.String(), "")

		c.Heal()
		testutil.Eventually(t, time.Minute, time.Second, func() error {
			if a.now.Store(a.find(t.Context())); !strings.Contains(log.String(), "set another one") {
				return errors.New("the unknown token is not logged")
			}
			return nil
		})
	})
}
