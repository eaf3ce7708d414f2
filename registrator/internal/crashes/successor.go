package crashes

import (
	"slices"

	"berth/internal/limits"
	"berth/internal/problems"
	"berth/registrator/internal/engine"
)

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
