package recovery

import (
	"context"
	"time"

	"berth/internal/backoff"
	"berth/store/command"
	"berth/store/internal/membership"
	"berth/store/state"
)

// FollowPrimary precedes a leader's duties. In a datacenter that has copied its ACLs from a lost primary datacenter, it lets those
// of the new one replace them. The former primary has originals, so it waits for `berth acl adopt -replace`.
func FollowPrimary(ctx context.Context, c *membership.Cluster, current func() *state.Store,
	propose func(context.Context, command.Command) (command.Result, error)) {
	if r := c.Credentials.Roster(); r == nil || r.Primary != c.Primary {
		return
	}
	for {
		source := current().Read().ACLSettings().Source
		if source == "" || source == c.Datacenter || source == c.Primary {
			return
		}
		if _, err := propose(ctx, &command.ACL{Source: c.Primary}); err == nil || backoff.Sleep(ctx, time.Second) != nil {
			return
		}
	}
}
