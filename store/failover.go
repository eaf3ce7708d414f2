package store

import (
	"context"
	"math/rand/v2"
	"time"

	"berth/internal/backoff"
	"berth/store/replica"
)

// Pauses between surveys. They grow while no server is current, as in a cluster without a leader.
const (
	minSurveyPause = 500 * time.Millisecond
	maxSurveyPause = 2 * time.Second
	oldServerPause = 1500 * time.Millisecond
)

// avoidStaleServers moves the replica from a stale or silent server to a current one. While there
// is none the stream stays open, so that the loss of the leader causes no reconnects.
func (c *client) avoidStaleServers(ctx context.Context) error {
	servers := surveyor{cluster: c.cluster}
	defer servers.requests.Wait()
	pause := backoff.Backoff{Min: minSurveyPause, Max: maxSurveyPause}
	var previous map[string]serverStatus
	for wait := minSurveyPause; backoff.Sleep(ctx, wait) == nil; {
		source, exact := c.replica.Source()
		if left := replica.StaleAfter - c.replica.Lag(); left > 0 && source != "" {
			c.preferred.Store(&source) // for stale reads of what the replica lacks
			pause.Reset()
			if exact {
				wait, previous = left, nil
				continue
			}
			wait = oldServerPause // a server of 0.1.0 does not notice that it lacks entries
		} else {
			wait = pause.Next()
		}
		alive := c.aliveServers()
		if source == "" || len(alive) < 2 {
			continue
		}
		latest := servers.survey(ctx, nil, alive...)
		if better := betterServer(source, latest, previous); better != "" {
			c.preferred.Store(&better)
			c.replica.Abandon(source)
			pause.Reset()
		}
		previous = latest
	}
	return nil
}

// betterServer picks a current server by the last two surveys. It returns "" when source is
// current, or no server is.
func betterServer(source string, latest, previous map[string]serverStatus) string {
	var due uint64 // every server has had the time between the surveys to store this
	for _, status := range previous {
		if status.leads() {
			due = status.LastIndex
		}
	}
	var current []string
	for addr, status := range latest {
		ok := status.LastContact >= 0 && status.LastContact < contactLimit && status.LastIndex >= due
		if status.Lag != nil {
			ok = *status.Lag < contactLimit
		}
		if ok && addr == source {
			return ""
		}
		if ok {
			current = append(current, addr)
		}
	}
	if len(current) == 0 {
		return ""
	}
	return current[rand.IntN(len(current))]
}
