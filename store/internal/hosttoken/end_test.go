package hosttoken

import (
	"context"
	"errors"
	"testing"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/internal/featuretest"
)

// watchedStore calls a function after each write.
type watchedStore struct {
	*featuretest.Store
	written func()
}

func (s watchedStore) Propose(ctx context.Context, c command.Command) (command.Result, error) {
	defer s.written()
	return s.Store.Propose(ctx, c)
}

func tokenOf(a *featuretest.Agent, node string, server bool) *berth.ACLToken {
	_, token := a.Store.State().Read().ACLToken(nil, ID(node, server), 0)
	return token
}

// An agent keeps a valid token even if that grants nothing.
func TestRevoke_NeverLeavesATokenWithoutItsPolicy(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 1}, func(t *testing.T, agents []*featuretest.Agent) {
		a := agents[0]
		issuer := NewIssuer(IssuerConfig{Logger: a.Logger, Self: a.Self, Store: watchedStore{a.Store, func() {
			if token := tokenOf(a, "gone", false); token != nil {
				testutil.Equal(t, len(token.Grants.Policies), 1)
			}
		}}})
		_, err := issuer.Issue(t.Context(), "gone", false)
		testutil.NoError(t, err)
		testutil.NoError(t, issuer.Revoke(t.Context(), "gone"))
		testutil.Equal(t, tokenOf(a, "gone", false) == nil, true)
	})
}

// A client leaves gossip at each shutdown, and a server only for good.
func TestRun_EndsTheTokenOfAServerThatLeavesButNotOfAClient(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 2, Clients: 1}, func(t *testing.T, agents []*featuretest.Agent) {
		a := agents[0]
		issuer := NewIssuer(IssuerConfig{Logger: a.Logger, Self: a.Self, Directory: a.Directory, Store: a.Store})
		defer signal.Start(t.Context(), issuer.Run)()
		for _, host := range agents[1:] {
			_, err := issuer.Issue(t.Context(), host.Self.NodeName, host.Self.Server)
			testutil.NoError(t, errors.Join(err, host.Directory.Leave()))
			time.Sleep(5 * time.Second)
			testutil.Equal(t, tokenOf(a, host.Self.NodeName, host.Self.Server) == nil, host.Self.Server)
		}
	})
}
