package leader

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	autopilot "github.com/hashicorp/raft-autopilot"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/consensus"
	"berth/store/member"
)

type fixedPeers struct {
	Raft
	peers []consensus.Server
}

func (f fixedPeers) Servers() ([]consensus.Server, uint64) { return f.peers, 1 }

// A dead voter beside a single live one would cost the cluster its quorum for good.
func TestPromoter_SkipsServersThatLeftSinceAutopilotsLastUpdate(t *testing.T) {
	statuses := map[string]berth.MemberStatus{
		"stays": berth.MemberAlive, "removed": berth.MemberAlive, "departing": berth.MemberAlive,
		"left": berth.MemberLeft, "failed": berth.MemberFailed,
	}
	state := &autopilot.State{Servers: map[raft.ServerID]*autopilot.ServerState{}}
	var members []berth.Member
	var peers fixedPeers
	for id, status := range statuses {
		state.Servers[raft.ServerID(id)] = &autopilot.ServerState{
			State: autopilot.RaftNonVoter, Health: autopilot.ServerHealth{Healthy: true},
		}
		tags := map[string]string{"role": member.RoleServer, "id": id, "port": "8300", "dc": "dc1"}
		members = append(members, berth.Member{Name: id, Addr: "192.0.2.1", Status: status, Tags: tags})
		if id != "removed" {
			peers.peers = append(peers.peers, consensus.Server{ID: id})
		}
	}
	p := promoter{
		Config:    &Config{Raft: peers, Members: func() []berth.Member { return members }},
		departing: new(departures), Promoter: autopilot.DefaultPromoter(),
	}
	p.departing.add("departing")
	changes := p.CalculatePromotionsAndDemotions(&autopilot.Config{}, state)
	testutil.Equal(t, changes.Promotions, []raft.ServerID{"stays"})
}

func TestPromoter_RemovesDeadVotersOnlyIfTheQuorumShrinks(t *testing.T) {
	for voters, removed := range map[int]int{3: 0, 4: 1} {
		peers := fixedPeers{peers: slices.Repeat([]consensus.Server{{Voter: true}}, voters)}
		p := promoter{Config: &Config{Raft: peers}, Promoter: autopilot.DefaultPromoter()}
		failed := &autopilot.FailedServers{FailedVoters: []*autopilot.Server{{ID: "dead"}}}
		testutil.Equal(t, len(p.FilterFailedServerRemovals(&autopilot.Config{}, &autopilot.State{}, failed).FailedVoters), removed)
	}
}
