package leader

import (
	"context"
	"time"

	"berth/store/command"
)

const tombstonesEvery = 30 * time.Second

// tombstones removes the tombstones of deleted keys after their time. A tombstone has an index and no time, so the duty records
// at what time the state had reached which index.
type tombstones struct{ reached []indexAt }

type indexAt struct {
	at    time.Time
	index uint64
}

func (d *tombstones) remove(ctx context.Context, c *Config) {
	tick := time.NewTicker(tombstonesEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		st, t := c.State(), time.Now()
		d.reached = append(d.reached, indexAt{t, st.Index()})
		upTo := uint64(0)
		for len(d.reached) > 0 && t.Sub(d.reached[0].at) >= c.TombstoneTTL {
			upTo = d.reached[0].index
			d.reached = d.reached[1:]
		}
		if !st.Read().HasTombstones(c.wallClock().UnixNano(), upTo) {
			continue
		}
		if _, err := c.Propose(ctx, &command.Reap{Index: upTo}); err != nil && ctx.Err() == nil {
			c.Log.Warn("remove tombstones, will try again", "err", err)
		}
	}
}
