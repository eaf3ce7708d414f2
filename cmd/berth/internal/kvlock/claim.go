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
		if _, lease := readNote(entries[0].Value); lease > 0 {
			return false, c.block(ctx, key, flags, lease-maxDelay)
		}
	}
	var note []byte
	if c.lease() > maxDelay {
		note = fmt.Appendf(nil, leaseNote, session, c.lease())
	}
	return c.Agent.KV().Put(ctx, key, note, client.PutOptions{Flags: flags, Acquire: session})
}

// block gives a key to a session that nobody renews. So the servers keep the time, even if this contender gives up.
func (c Config) block(ctx context.Context, key string, flags uint64, rest time.Duration) error {
	session, err := c.Agent.Session().Create(ctx, client.SessionOptions{
		Name: "berth lock: the rest of a former holder's lease", TTL: ttl(max(rest, maxDelay)), LockDelay: "0s",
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

// ttl is that of a session which lasts at least for d. Beyond the servers' limit, it never expires.
func ttl(d time.Duration) string {
	if d > 24*time.Hour {
		return ""
	}
	return d.String()
}
