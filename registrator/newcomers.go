package registrator

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"berth/registrator/internal/engine"
	"berth/registrator/internal/newcomers"
)

// searchTimeout is less than the 2 s after which some resolvers give up.
const searchTimeout = 1500 * time.Millisecond

// GuessNetwork is for an address of which Networks knows nothing. unsure reports that AwaitContainer may find out more.
// If that has had no response, network is the ID of the bridge that the address is in. It never waits.
func (r *Registrator) GuessNetwork(ip netip.Addr) (network string, unsure bool) {
	if r == nil {
		return "", false
	}
	return r.newcomers.Guess(ip.Unmap())
}

// AwaitContainer waits for the inspect of a container that has just started with this address, for 1.5 s at most. It
// returns at once if Networks knows the address, or if no container can have it.
func (r *Registrator) AwaitContainer(ip netip.Addr) {
	if r != nil && r.Networks(ip) == "" {
		r.newcomers.Await(ip.Unmap())
	}
}

// search asks the engine which container has an address, and has the loop inspect it.
func (r *Registrator) search(ip netip.Addr) newcomers.Result {
	ctx, cancel := context.WithTimeout(context.Background(), searchTimeout)
	defer cancel()
	for asked := false; ; {
		news := r.worked.Wait()
		var eng *engine.Client
		var lost error
		r.locked(func() { eng, lost = r.state.eng, r.state.lostErr })
		connecting := lost == nil && time.Since(r.created) < searchTimeout // at boot, it takes far longer
		switch {
		case r.Networks(ip) != "":
			return newcomers.Found
		case eng == nil && !connecting:
			return newcomers.Unanswered
		case eng != nil && !asked:
			asked = true
			r.networksStale.Store(true)
			r.news.fire()
			id, err := eng.ContainerAt(ctx, ip)
			if errors.Is(err, engine.ErrGone) {
				return newcomers.Absent
			}
			if id != "" { // else the event may still come in time
				r.dirty.add(id, change{fast: true, inspect: true, evenUnknown: true}, time.Now())
			}
		}
		select {
		case <-news:
		case <-ctx.Done():
			return newcomers.Unanswered
		}
	}
}
