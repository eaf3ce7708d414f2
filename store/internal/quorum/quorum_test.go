package quorum

import (
	"context"
	"errors"
	"strings"
	"testing"

	"berth/internal/join/removal"
	"berth/internal/testkit/testutil"
	"berth/store/consensus"
)

// ruleOf has a peer for each word. Its first letter says how it is: up, dead, hanging, or without a vote.
func ruleOf(peers string) Rule {
	return Rule{
		Peers: func() (all []consensus.Server) {
			for _, id := range strings.Fields(peers) {
				all = append(all, consensus.Server{ID: id, Voter: id[0] != 'n'})
			}
			return all
		},
		Name: strings.ToUpper,
		CanVote: func(ctx context.Context, p consensus.Server) bool {
			if p.ID[0] == 'h' {
				<-ctx.Done()
			}
			return p.ID[0] == 'u' || p.ID[0] == 'n'
		},
	}
}

func TestRule(t *testing.T) {
	for _, tc := range []struct {
		peers, goes      string
		mayEnd, mayLeave bool
	}{
		{"u1 u2 u3", "u1", true, true},
		{"u1 u2", "u1", true, true},
		{"u1", "u1", true, true},
		{"u1 u2 d3", "u1", false, false},
		{"u1 u2 d3 n4", "u1", false, false},
		{"u1 u2 u3 d4 d5", "u1", false, false},
		{"u1 u2 u3 h4", "u1", true, true},
		{"u1 u2 d3", "d3", true, true},
		{"u1 h2 h3 n4", "n4", true, true},
		{"u1 h2 h3", "unknown", true, true},
		{"u1 d2", "u1", false, true},
		{"u1 d2 d3", "u1", false, true},
		{"u1 u2 d3 d4", "u1", false, true},
	} {
		rule := ruleOf(tc.peers)
		ends, leaves := rule.Check(t.Context(), tc.goes), rule.CheckLeave(t.Context(), tc.goes)
		if errors.Is(ends, removal.ErrQuorum) == tc.mayEnd || errors.Is(leaves, removal.ErrQuorum) == tc.mayLeave {
			t.Errorf("%+v: got %v, and for a leave %v", tc, ends, leaves)
		}
	}
}

func TestRule_NamesWhoIsMissing(t *testing.T) {
	testutil.Equal(t, ruleOf("u1 u2 d5 u3 d4").Check(t.Context(), "u1").Error(),
		"that would break the quorum, with 2 of the 4 other voters responding: first start or remove D4, D5")
}
