package registrator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"berth/internal/problems"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

const (
	inspectWorkers = 8
	ownerDepth     = 8 // longest chain of container:X
	retryMin       = 200 * time.Millisecond
	retryMax       = time.Minute
)

// result is the result of an inspect.
type result struct {
	id    string
	seq   uint64 // number of the inspect, for record.validFrom
	eng   *engine.Client
	c     *engine.Container
	owner *engine.Container // the container whose network it uses; nil: it has its own
	chain []string          // IDs of the owners on the way, the last one is owner
	// trouble says why the network of owner cannot be used.
	trouble string
	err     error
	took    time.Duration
}

// dispatch starts as many inspects as may run at once. Each has a goroutine that ends after the timeout at the latest, and
// never waits to deliver its result. The loop waits for all of them before it ends.
func (r *Registrator) dispatch(ctx context.Context) {
	for eng := r.state.eng; eng != nil; {
		id, seq, ok := r.state.inspects.next()
		if !ok {
			return
		}
		go func() {
			began := time.Now()
			res := r.examine(ctx, eng, id)
			res.id, res.seq, res.eng, res.took = id, seq, eng, time.Since(began)
			r.results <- res
		}()
	}
}

// examine inspects container id and the owners of its network, and runs the -tags template, which may fetch URLs. A panic
// makes only this inspect fail.
func (r *Registrator) examine(ctx context.Context, eng *engine.Client, id string) (res result) {
	defer func() {
		if p := recover(); p != nil {
			res = result{err: fmt.Errorf("reading the container failed: %v", p)}
		}
	}()
	c, err := eng.Inspect(ctx, id)
	if err != nil {
		return result{err: err}
	}
	if err := eng.AddSiblings(ctx, c); err != nil {
		return result{err: err}
	}
	r.convertTimes(c)
	res.c = c
	c.Tags, c.TagsErr = r.labels.Tags(c.Inspect)
	if !r.cfg.AllowTagTemplates {
		c.Inspect = nil
	}
	cur := c
	met := map[string]bool{c.ID: true}
	for range ownerDepth {
		ref, shared := strings.CutPrefix(cur.Mode, "container:")
		if !shared {
			return res
		}
		next, err := eng.Inspect(ctx, ref)
		switch {
		case errors.Is(err, engine.ErrGone):
			res.trouble = problems.NetworkOwner + labels.ShortID(ref) + " is gone"
			return res
		case err != nil:
			return result{err: fmt.Errorf("network owner %s: %w", labels.ShortID(ref), err)}
		case met[next.ID]:
			res.trouble = "the containers use the networks of one another in a circle"
			return res
		}
		r.convertTimes(next)
		met[next.ID] = true
		res.owner, res.chain = next, append(res.chain, next.ID)
		if res.trouble == "" {
			res.trouble = ownerTrouble(cur, next)
		}
		cur = next
	}
	res.trouble = fmt.Sprintf("network owners are nested deeper than %d", ownerDepth)
	return res
}

func (r *Registrator) convertTimes(c *engine.Container) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var last *engine.Container
	if rec := r.state.records[c.ID]; rec != nil {
		last = rec.last
	}
	r.clock.Convert(c, last)
}

// newLifetime describes the run that an inspect shows. last is the one before it, or nil.
func (s *state) newLifetime(res *result, last *lifetime) *lifetime {
	life := &lifetime{c: res.c, network: cmp.Or(res.owner, res.c), trouble: res.trouble}
	if life.trouble == "" && life.network.Disconnected(s.info.DockerMajor()) {
		life.trouble = "the container" + labels.InNoNetwork
		if res.owner != nil {
			life.trouble = problems.NetworkOwner + res.owner.Name + labels.InNoNetwork
		}
	}
	switch {
	case life.trouble == "":
		life.usable = life.network
	case last != nil && (res.trouble != "" || len(last.settings.Named) > 0): // a disconnected one without labels just leaves
		life.usable = last.usable
	}
	return life
}

// ownerTrouble says why c cannot be reached by the network of owner, or "". A network ends with its owner: containers
// that had joined it are cut off until they start again.
func ownerTrouble(c, owner *engine.Container) string {
	switch {
	case !owner.State.Up():
		return problems.NetworkOwner + owner.Name + " is not running"
	case c.State.Up() && !owner.State.Finished.IsZero() && owner.State.Started.After(c.State.Started):
		return problems.NetworkOwner + owner.Name + " has restarted, this container has not"
	}
	return ""
}

// retryPause grows from 0.2 s to a minute.
func retryPause(failures int) time.Duration {
	d := retryMin << min(max(failures-1, 0), 12)
	return min(d, retryMax)
}

// inspectSiblings asks for an inspect of the containers that depend on one that has started.
func (s *state) inspectSiblings(started *engine.Container) {
	if started.PodID == "" && started.ComposeLabel("service") == "" {
		return
	}
	for id, rec := range s.records {
		if rec.running() && rec.last.SiblingOf(started) {
			s.inspects.enqueue(id)
		}
	}
}
