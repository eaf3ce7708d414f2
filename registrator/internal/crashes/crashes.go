// Package crashes decides whether the end or the failed start of a container is a crash, and keeps each crash until the
// container is started by hand, replaced, removed or dismissed.
package crashes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"berth/internal/host/boot"
	"berth/internal/limits"
	"berth/internal/problems"
	"berth/registrator/internal/engine"
)

const (
	// recovery is how long a container must stay up after its restart policy has started it.
	// Then the new process counts as its replacement.
	recovery = 10 * time.Minute
	// maxCrashes bounds the crashes of removed containers, which only a successor ends.
	maxCrashes = 256
)

// Book has the open crashes of one host. Only Cause may be called from several goroutines at once.
type Book struct {
	clock   *engine.Clock
	changed func()

	open    map[string]*problems.Crash // by container ID; they may outlive the container
	endings map[string]*ending         // by container ID, until Forget
	causes  exitCauses

	dates       map[time.Time]time.Time // the timestamps of crashes of unknown age, by their converted times
	booted      time.Time               // from Restore
	connectedAt time.Time               // zero: the restored crashes still have timestamps
}

// New returns an empty Book. It calls changed when the result of Saved has to be stored again.
func New(clock *engine.Clock, changed func()) *Book {
	return &Book{clock: clock, changed: changed,
		open: map[string]*problems.Crash{}, endings: map[string]*ending{}, dates: map[time.Time]time.Time{}}
}

// Restore takes what Saved has returned in an earlier run of the agent. booted is zero if the host has booted since.
func (b *Book) Restore(saved []problems.Crash, booted time.Time) {
	b.booted = booted
	for _, crash := range saved {
		b.open[crash.ContainerID] = &crash
	}
}

// Connected notes that the engine's events arrive from now on. Only then is its clock known, which restored times need.
func (b *Book) Connected(now time.Time) {
	if b.connectedAt.IsZero() {
		for _, crash := range b.open {
			crash.Since, crash.Last = b.convertSaved(crash.Since), b.convertSaved(crash.Last)
		}
	}
	b.connectedAt = now
}

func (b *Book) convertSaved(stamp time.Time) time.Time {
	t, thisBoot := b.clock.Saved(stamp, b.booted)
	if !thisBoot {
		b.dates[t] = stamp
	}
	return t
}

// Saved returns all crashes and the time of the boot, with times that have a meaning outside this process.
func (b *Book) Saved() (all []problems.Crash, booted time.Time) {
	all = b.sorted()
	if b.connectedAt.IsZero() {
		return all, b.booted
	}
	for i := range all {
		c := &all[i]
		c.Since = cmp.Or(b.dates[c.Since], b.clock.Stamp(c.Since))
		c.Last = cmp.Or(b.dates[c.Last], b.clock.Stamp(c.Last))
	}
	return all, b.clock.Stamp(boot.Began)
}

// List returns the crashes that users should see, the oldest first. It closes those whose container has recovered.
// uptime says how long a container has been running, or is zero.
func (b *Book) List(uptime func(id string) time.Duration) []problems.Crash {
	for id, crash := range b.open {
		if crash.Running && uptime(id) > recovery {
			b.close(id)
		}
	}
	all, _ := b.Saved()
	return slices.DeleteFunc(all, func(crash problems.Crash) bool { return crash.Dismissed })
}

// Dismiss takes the crash of a container out of List.
func (b *Book) Dismiss(id string) {
	if crash := b.open[id]; crash != nil && crash.StartError != "" {
		crash.Dismissed = true // or the agent's next start would find it again
		b.changed()
		return
	}
	b.close(id)
}

func (b *Book) add(crash *problems.Crash, c *engine.Container) {
	if b.clock.InFuture(c.Stamps.Finished) {
		b.dates[c.State.Finished] = c.Stamps.Finished
	}
	b.open[crash.ContainerID] = crash
	b.CloseReplaced(c, crash.Services)
	if len(b.open) > maxCrashes {
		b.close(b.sorted()[0].ContainerID)
	}
	b.changed()
}

func (b *Book) close(id string) {
	if b.open[id] != nil {
		delete(b.open, id)
		b.changed()
	}
}

func (b *Book) sorted() (all []problems.Crash) {
	for _, crash := range b.open {
		all = append(all, *crash)
	}
	slices.SortFunc(all, func(a, b problems.Crash) int {
		return cmp.Or(a.Last.Compare(b.Last), strings.Compare(a.ContainerID, b.ContainerID))
	})
	return all
}

// CloseReplaced closes the crash of the one container that c has replaced: that of its name, or
// else the oldest.
func (b *Book) CloseReplaced(c *engine.Container, services []string) {
	open := slices.DeleteFunc(b.sorted(), func(crash problems.Crash) bool {
		return !b.replaces(c, services, &crash)
	})
	if len(open) == 0 {
		return
	}
	for _, crash := range open {
		b.open[crash.ContainerID].NotReplacedBy = limits.Remember(crash.NotReplacedBy, c.ID)
	}
	namesake := slices.IndexFunc(open, func(crash problems.Crash) bool { return crash.Container == c.Name })
	b.close(open[max(namesake, 0)].ContainerID)
}

// reserveName keeps the next container with a removed one's name from replacing another replica.
func (b *Book) reserveName(removed *problems.Crash) {
	for _, other := range b.open {
		if hasService(other, removed.Services) {
			other.NotReplacedBy = limits.Remember(other.NotReplacedBy, removed.Container)
		}
	}
}

func hasService(crash *problems.Crash, oneOf []string) bool {
	return slices.ContainsFunc(oneOf, func(name string) bool { return slices.Contains(crash.Services, name) })
}

// replaces reports whether c was created after a crash, and has the name or a service of its container.
func (b *Book) replaces(c *engine.Container, services []string, crash *problems.Crash) bool {
	shared := hasService(crash, services) && !slices.Contains(crash.NotReplacedBy, c.Name)
	later := c.Created.After(crash.Last)
	if date, ok := b.dates[crash.Last]; ok { // the clock may have been set since that was converted
		later = b.clock.Steady(c.Stamps.Created).After(b.clock.Steady(date))
	}
	successor := c.ID != crash.ContainerID && later && !c.OneOff() &&
		!slices.Contains(crash.NotReplacedBy, c.ID)
	return successor && (shared || c.Name == crash.Container)
}
