package leader

import (
	"context"
	"errors"
	"slices"

	"berth"
	"berth/internal/acl"
	"berth/internal/backoff"
	"berth/store/command"
)

// makeInitialToken makes the management token of acl.tokens.initial_management once for each value, until ctx ends. A deleted one does
// not come back, because the state remembers the value's hash.
func (l *Leader) makeInitialToken(ctx context.Context) {
	if l.InitialToken == "" || l.Primary != l.Self.Datacenter {
		return
	}
	hash := acl.Hash(l.InitialToken)
	for ctx.Err() == nil {
		changed := l.changed.Wait()
		s := l.State().Read().ACLSettings()
		if s.Mode == "" || s.Mode == berth.ACLOff || slices.Contains(s.Initial, hash) {
			_ = backoff.SleepOr(ctx, lookEvery, changed) // a restored snapshot may not know the token
			continue
		}
		_, err := l.Propose(ctx, &command.ACL{Initial: hash, Bootstrap: berth.ManagementToken(l.InitialToken, "Initial Management Token")})
		if invalid := new(berth.InvalidError); errors.As(err, &invalid) {
			l.Log.Error("acl.tokens.initial_management gives no token: set it to a UUID", "err", err)
			return
		}
		if err != nil && ctx.Err() == nil {
			l.Log.Warn("make the initial management token, will try again", "err", err)
			_ = backoff.Sleep(ctx, lookRetry)
		}
	}
}
