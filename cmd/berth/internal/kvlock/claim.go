package kvlock

import (
	"context"
	"fmt"
	"time"

	"berth"
	"berth/internal/client"
)

// leaseNote is the value of a key whose holder's lease outlasts the lock delay: the session, and the lease in nanoseconds.
const leaseNote = "berth-lease-1 %s %d"

func readNote(value []byte) (session string, lease time.Duration) {
	_, _ = fmt.Sscanf(string(value), leaseNote, &session, &lease) // any other value has no lease
	return session, lease
}

// claim acquires a key. If a holder's note is left in it, that holder may still work, and claim only extends the lock delay.
func (c Config) claim(ctx context.Context, key string, flags uint64, session string) (bool, error) {
	entries, _, err := c.Agent.KV().Wait(ctx, key, false, 0)
	if err != nil {
		return false, err
	}
	if len(entries) > 0 && entries[0].Session == "" {
		if _, lease := readNote(entries[0].Value); lease > maxDelay {
			return false, c.block(ctx, key, flags, min(lease, maxLease)-maxDelay)
		}
	}
	var note []byte
	if c.lease() > maxDelay {
		note = fmt.Appendf(nil, leaseNote, session, c.lease())
	}
	return c.Agent.KV().Put(ctx, key, note, client.PutOptions{Flags: flags, Acquire: session})
}

// block gives a key to a session that nobody renews. So the servers keep the time, even if this contender gives up.
// The last minute is that session's lock delay, which also outlasts this host.
func (c Config) block(ctx context.Context, key string, flags uint64, rest time.Duration) error {
	ttl := max(rest-maxDelay, min(c.lease(), maxDelay)) // session_ttl_min may refuse less
	session, err := c.Agent.Session().Create(ctx, client.SessionOptions{
		Name: "berth lock: the rest of a former holder's lease", TTL: ttl.String(), LockDelay: min(rest, maxDelay).String(),
		Behavior: berth.SessionDelete, NodeChecks: []string{},
	})
	if err != nil {
		return err
	}
	if held, err := c.Agent.KV().Put(ctx, key, nil, client.PutOptions{Flags: flags, Acquire: session}); held || err != nil {
		return err
	}
	return c.Agent.Session().Destroy(ctx, session) // the lock delay goes on
}
