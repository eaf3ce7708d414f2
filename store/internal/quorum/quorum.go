// Package quorum has the rule for the removal of a vote: most of the voters that remain must respond. Raft uses a new
// configuration before it is committed, so after any other removal only a recovery could give the cluster a leader again.
package quorum

import (
	"context"
	"fmt"
	"slices"

	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/store/consensus"
)

// Rule can be applied at any server. The leader applies it to each removal, and commands apply it before their first step.
type Rule struct {
	Peers func() []consensus.Server
	Name  func(id string) string
	// CanVote asks a peer itself, because gossip needs seconds to notice a failure.
	CanVote func(context.Context, consensus.Server) bool
}

// count is what a removal would leave.
type count struct {
	voters int
	silent []string // names; incomplete if the others are a majority
}

func (c count) responding() int { return c.voters - len(c.silent) }

func (c count) err() error {
	if c.voters == 0 || c.responding() > c.voters/2 { // raft itself keeps the last voter
		return nil
	}
	slices.Sort(c.silent)
	return fmt.Errorf("%w, with %d of the %d other voters responding: first start or remove %s",
		removal.ErrQuorum, c.responding(), c.voters, problems.Names(c.silent))
}

// Check refuses to remove the peers with these IDs if the cluster needs their votes.
func (r Rule) Check(ctx context.Context, ids ...string) error { return r.without(ctx, ids).err() }

// CheckLeave is Check for a running server that wants to go. It may go if there is no quorum with it either: no leader can
// then remove its vote, and the last servers of a cluster that is being taken down must be able to end.
func (r Rule) CheckLeave(ctx context.Context, self string) error {
	c := r.without(ctx, []string{self})
	if c.responding()+1 <= (c.voters+1)/2 {
		return nil
	}
	return c.err()
}

// Needs reports whether the other voters lack a quorum if a peer stops voting while it is still in raft.
func (r Rule) Needs(ctx context.Context, id string) bool {
	c := r.without(ctx, []string{id})
	return c.voters > 0 && c.responding() <= (c.voters+1)/2
}

// without returns as soon as a majority has responded. It counts nothing if no vote would end.
func (r Rule) without(ctx context.Context, ids []string) (c count) {
	voters := slices.DeleteFunc(r.Peers(), func(p consensus.Server) bool { return !p.Voter })
	staying := slices.DeleteFunc(slices.Clone(voters), func(p consensus.Server) bool { return slices.Contains(ids, p.ID) })
	if len(staying) == len(voters) {
		return c
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	missing := make(chan string, len(staying)) // "" for a voter that counts
	for _, p := range staying {
		go func() {
			if r.CanVote(ctx, p) {
				missing <- ""
			} else {
				missing <- r.Name(p.ID)
			}
		}()
	}
	c.voters = len(staying)
	for heard := 0; heard < c.voters && heard-len(c.silent) <= c.voters/2; heard++ {
		if name := <-missing; name != "" {
			c.silent = append(c.silent, name)
		}
	}
	return c
}
