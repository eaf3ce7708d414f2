package gossip

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestStrangers_AreThoseWithWhomAJoinIsNotComplete(t *testing.T) {
	agent, near, far := runPool(t, "agent"), runPool(t, "near"), runPool(t, "far")
	addrs := []string{agent.Address(), near.Address(), far.Address()}
	testutil.Equal(t, agent.Strangers(t.Context(), addrs), addrs[1:])

	_, err := near.Join(t.Context(), addrs[:1])
	testutil.NoError(t, err)
	awaitMembers(t, agent, 2)
	testutil.Equal(t, agent.Strangers(t.Context(), addrs), addrs[2:])
}

func TestStrangers_IncludeAnAgentThatListsAFormerAddress(t *testing.T) {
	server, former, moved := runPool(t, "server"), runPool(t, "agent"), runPool(t, "agent")
	addrs := []string{server.Address()}
	_, err := server.Join(t.Context(), []string{former.Address()})
	testutil.NoError(t, err)
	_, err = moved.Join(t.Context(), addrs)
	testutil.NoError(t, err)
	testutil.Equal(t, moved.Strangers(t.Context(), addrs), addrs)
}
