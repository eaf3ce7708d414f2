package leader

import (
	"context"
	"math"
	"slices"
	"time"

	"berth/store/command"
	"berth/store/state"
)

const (
	expiredEvery = 2 * time.Second
	expiredIdle  = time.Minute // between looks, since the wall clock may be set
	expiredChunk = 500         // tokens in one command
)

// removeExpired removes tokens whose time is over, until ctx ends. Agents refuse them already.
func (c *Config) removeExpired(ctx context.Context) {
	tick := time.NewTicker(expiredEvery)
	defer tick.Stop()
	var seen uint64    // index of access control at the last look
	var next time.Time // of the next look without a change; zero: never
	var timers expiries
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		st := c.State()
		r := st.Read()
		if r.ACLIndex() == seen && next.IsZero() { // no token will expire
			select {
			case <-ctx.Done():
			case <-r.ACLChanged():
			case <-st.AbandonCh():
			}
			continue
		}
		if r.ACLIndex() == seen && time.Now().Before(next) {
			continue
		}
		seen = r.ACLIndex()
		var over []string
		over, next = c.expiredTokens(r, &timers)
		for some := range slices.Chunk(over, expiredChunk) {
			if _, err := c.Propose(ctx, &command.ACL{Expired: some}); err != nil {
				if seen = 0; ctx.Err() == nil {
					c.Log.Warn("remove expired tokens, will try again", "err", err)
				}
				break
			}
		}
	}
}

// expiredTokens returns the tokens to remove now, and when to look again. That is zero if no token has an end.
func (c *Config) expiredTokens(r *state.Reader, timers *expiries) (over []string, next time.Time) {
	timers.begin(c.wallClock())
	expiring, _ := r.ExpiredTokens(math.MaxInt64)
	if len(expiring) == 0 {
		return nil, time.Time{}
	}
	wait := expiredIdle
	for _, id := range expiring {
		_, t := r.ACLToken(nil, id, 0)
		at := time.Unix(0, t.Expires)
		if left := timers.left(expiry{id: id, at: at, life: at.Sub(time.Unix(0, t.Created))}); left > 0 {
			wait = min(wait, left)
		} else {
			over = append(over, id)
		}
	}
	return over, time.Now().Add(wait)
}
