package store

import (
	"context"
	"time"

	"berth/internal/backoff"
	"berth/store/internal/lag"
	"berth/store/replica"
)

// Pauses between surveys. They grow while no server is current, as in a cluster without a leader.
const (
	minSurveyPause = 500 * time.Millisecond
	maxSurveyPause = 2 * time.Second
	oldServerPause = 1500 * time.Millisecond
	currentPause   = 10 * time.Second // the loss of contact ends it
)

// avoidStaleServers moves the replica from a stale or silent server to a current one. While there
// is none the stream stays open, so that the loss of the leader causes no reconnects.
func (c *client) avoidStaleServers(ctx context.Context) error {
	servers := lag.NewSurveyor(c.rpc)
	defer servers.Wait()
	pause := backoff.Backoff{Min: minSurveyPause, Max: maxSurveyPause}
	var previous map[string]lag.Status
	var lost <-chan struct{}
	for wait := minSurveyPause; backoff.SleepOr(ctx, wait, lost) == nil; {
		lost = nil
		changed := c.contactChanged.Wait()
		source, exact := c.replica.Source()
		if c.replica.Lag() < replica.StaleAfter && source != "" {
			c.preferred.Store(&source) // for stale reads of what the replica lacks
			pause.Reset()
			if exact {
				wait, lost, previous = currentPause, changed, nil
				continue
			}
			wait = oldServerPause // a server of 0.1.0 does not notice that it lacks entries
		} else {
			wait = pause.Next()
		}
		alive := c.directory.AliveServers()
		if source == "" || len(alive) < 2 {
			continue
		}
		latest := servers.Survey(ctx, nil, alive...)
		if better := lag.BetterServer(source, latest, previous); better != "" {
			c.preferred.Store(&better)
			c.replica.Abandon(source)
			pause.Reset()
		}
		previous = latest
	}
	return nil
}
