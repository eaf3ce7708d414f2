package leader

import (
	"context"
	"slices"
	"time"

	"berth/store/command"
)

const (
	expiredEvery = 2 * time.Second
	expiredChunk = 500 // tokens in one command
)

// removeExpired removes tokens whose time is over, until ctx ends. Agents refuse them already.
func (c *Config) removeExpired(ctx context.Context) {
	tick := time.NewTicker(expiredEvery)
	defer tick.Stop()
	var seen uint64 // index of access control at the last look
	var next int64  // when the next token's time is over; 0: never
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		st := c.State()
		r, now := st.Read(), c.wallClock().UnixNano()
		if r.ACLIndex() == seen && next == 0 { // no token will expire
			select {
			case <-ctx.Done():
			case <-r.ACLChanged():
			case <-st.AbandonCh():
			}
			continue
		}
		if r.ACLIndex() == seen && now < next {
			continue
		}
		seen = r.ACLIndex()
		var over []string
		over, next = r.ExpiredTokens(now)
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
