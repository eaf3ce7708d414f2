package leader

import (
	"errors"
	"slices"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/consensus"
	"berth/store/member"
)

// configuration changes as raft's does.
type configuration struct {
	Raft
	servers []consensus.Server
}

func (c *configuration) Servers() ([]consensus.Server, uint64) { return slices.Clone(c.servers), 0 }

func (c *configuration) RemoveServer(id string) error {
	c.servers = slices.DeleteFunc(c.servers, func(s consensus.Server) bool { return s.ID == id })
	return nil
}

func (c *configuration) AddServer(srv consensus.Server) error {
	if slices.ContainsFunc(c.servers, func(s consensus.Server) bool { return s.ID != srv.ID && s.Addr == srv.Addr }) {
		return errors.New("found duplicate address in configuration")
	}
	if i := slices.IndexFunc(c.servers, func(s consensus.Server) bool { return s.ID == srv.ID }); i >= 0 {
		c.servers[i] = srv
	} else {
		c.servers = append(c.servers, srv)
	}
	return nil
}

// With a third server down, the removal of either would leave no quorum.
func TestAddServer_SwappedAddressesCostNoVote(t *testing.T) {
	const first, second = "10.0.0.1:8300", "10.0.0.2:8300"
	raft := &configuration{servers: []consensus.Server{{ID: "a", Addr: first, Voter: true}, {ID: "b", Addr: second, Voter: true}}}
	d := newMembers(&Config{Log: testutil.Logger(t), Raft: raft, Members: func() []berth.Member { return nil }})
	testutil.NoError(t, d.addServer(member.Server{ID: "a", Addr: second}))
	testutil.NoError(t, d.addServer(member.Server{ID: "b", Addr: first}))
	testutil.Equal(t, raft.servers, []consensus.Server{{ID: "a", Addr: second, Voter: true}, {ID: "b", Addr: first, Voter: true}})

	testutil.NoError(t, d.addServer(member.Server{ID: "wiped", Addr: first}))
	testutil.Equal(t, raft.servers, []consensus.Server{{ID: "a", Addr: second, Voter: true}, {ID: "wiped", Addr: first}})
}
