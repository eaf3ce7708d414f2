package roster

import (
	"cmp"
	"testing"

	"berth/internal/join/hostcert"
	"berth/internal/testkit/testutil"
	"berth/store/consensus"
	"berth/store/internal/featuretest"
)

type withPeers struct {
	loneLeader
	follows bool
}

func (r withPeers) Leads() bool             { return !r.follows }
func (withPeers) Peers() []consensus.Server { return []consensus.Server{{ID: "in-raft"}} }

func TestListClient_TakesOnlyTheNameOfAFormerServer(t *testing.T) {
	for name, tc := range map[string]struct {
		serverID, datacenter, certifiedAs string
		follows, takes                    bool
	}{
		"the server is not in raft":        {serverID: "lost", takes: true},
		"it is in raft":                    {serverID: "in-raft"},
		"it has yet to start":              {},
		"it is of another datacenter":      {serverID: "lost", datacenter: "dc2"},
		"the client asks a follower":       {serverID: "lost", follows: true},
		"the client wants to rename to it": {serverID: "lost", certifiedAs: "other"},
	} {
		t.Run(name, func(t *testing.T) {
			featuretest.Run(t, featuretest.Options{Servers: 1, Certified: true}, func(t *testing.T, agents []*featuretest.Agent) {
				a, datacenter := agents[0], cmp.Or(tc.datacenter, "dc1")
				raft := withPeers{loneLeader{agent: a}, tc.follows}
				follower := NewFollower(FollowerConfig{Logger: a.Logger, Self: a.Self, Directory: a.Directory, Credentials: a.Credentials})
				s := NewServer(follower, ServerConfig{
					Self: a.Self, Directory: a.Directory, Credentials: a.Credentials, State: a.Store.State, Raft: raft, Router: raft,
				})
				server := hostcert.Host{Node: "s2", Datacenter: datacenter, Server: true, Key: "old", NodeID: tc.serverID}
				testutil.NoError(t, s.Edit(t.Context(), Edit{List: &server}))

				client := hostcert.Host{Node: cmp.Or(tc.certifiedAs, "s2"), Datacenter: datacenter, Key: "new"}
				err := s.listClient(t.Context(), a.Credentials.Roster(), client, "s2")
				r := a.Credentials.Roster()
				entry, _ := r.Named(datacenter, "s2")
				testutil.Equal(t, err == nil, tc.takes)
				testutil.Equal(t, entry.Key == client.Key, tc.takes)
				testutil.Equal(t, r.Retired("lost") && r.Exposed, tc.takes) // the server's disk has the authority's key
			})
		})
	}
}
