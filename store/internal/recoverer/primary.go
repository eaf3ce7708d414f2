package recoverer

import (
	"context"
	"time"

	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/store/command"
	"berth/store/internal/identity"
	"berth/store/state"
)

// Store is the replicated state.
type Store interface {
	State() *state.Store
	Propose(context.Context, command.Command) (command.Result, error)
}

// FollowPrimary precedes a leader's duties. In a datacenter that has copied its ACLs from a lost primary datacenter, it lets those
// of the new one replace them. The former primary has originals, so it waits for `berth acl adopt -replace`.
func FollowPrimary(ctx context.Context, self *identity.Node, r *hostcert.Roster, store Store) {
	if r == nil || r.Primary != self.Primary {
		return
	}
	for {
		source := store.State().Read().ACLSettings().Source
		if source == "" || source == self.Datacenter || source == self.Primary {
			return
		}
		if _, err := store.Propose(ctx, &command.ACL{Source: self.Primary}); err == nil || backoff.Sleep(ctx, time.Second) != nil {
			return
		}
	}
}
