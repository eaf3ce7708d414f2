package kvlock

import (
	"context"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/client"
)

// claim acquires a key. A note is left in it only if its session was ended early. Then the holder may still work, and
// claim only extends the lock delay to that holder's lease.
func (c Config) claim(ctx context.Context, key string, flags uint64, session string) (bool, error) {
	entries, _, err := c.Agent.KV().Wait(ctx, key, false, 0)
	if err != nil {
		return false, err
	}
	if len(entries) > 0 && entries[0].Session == "" {
		if _, lease := apitypes.ReadLeaseNote(entries[0].Value); lease > maxDelay {
			return false, c.block(ctx, key, flags, min(lease, maxLease)-maxDelay)
		}
	}
	var note []byte
	if c.Retries != nil {
		note = apitypes.LeaseNote(session, c.lease())
	}
	return c.Agent.KV().Put(ctx, key, note, client.PutOptions{Flags: flags, Acquire: session})
}

// block holds a key with a lease that nobody renews. So the servers keep the time, even if this contender gives up.
// Servers that do not end leases get its last minute as a lock delay, and delete its note.
func (c Config) block(ctx context.Context, key string, flags uint64, rest time.Duration) error {
	ttl := max(rest-maxDelay, min(c.lease(), maxDelay)) // session_ttl_min may refuse less
	session, err := c.Agent.Session().Create(ctx, client.SessionOptions{
		Name: "berth lock: the rest of a former holder's lease", TTL: ttl.String(), LockDelay: min(rest, maxDelay).String(),
		Behavior: berth.SessionDelete, NodeChecks: []string{}, Lease: max(rest, ttl).String(),
	})
	if err != nil {
		return err
	}
	held, err := c.Agent.KV().Put(ctx, key, apitypes.LeaseNote(session, rest), client.PutOptions{Flags: flags, Acquire: session})
	if err != nil || (held && rest > maxDelay) {
		return err
	}
	return c.Agent.Session().Destroy(ctx, session) // a lock delay goes on, or is long enough for the rest
}
