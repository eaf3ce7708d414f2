package labels

import (
	"maps"
	"slices"
	"strings"
)

const oneOffDetail = "started by docker compose run; " +
	"-l SERVICE_ONEOFF=true registers it, as does --service-ports beside a regular container"

// oneOff is the builder's state for a container of `docker compose run`. Such a container inherits
// its service's labels and variables, but mostly runs another program.
type oneOff struct {
	regular      *settings // of Container.Regular; nil: there is none
	ownNamesOnly bool      // only ports with a name from the command line are registered
}

// OneOff reports whether `docker compose run` started c.
func (c *Container) OneOff() bool { return strings.EqualFold(c.Labels[labelComposeOneOff], "true") }

// oneOffExcluded reports whether the container is a one-off that is not meant to be registered,
// and fills in b.oneOff.
func (b *builder) oneOffExcluded() bool {
	c := b.c
	if !c.OneOff() {
		return false
	}
	if c.Regular != nil {
		b.regular = b.opts.settingsOf(c.Regular, nil)
	}
	if yes, ok := b.keys.yesNo("oneoff", b.keys.general("oneoff")); ok {
		return !yes
	}
	// Compose does not record --service-ports. Without it a one-off has only the ports of -p.
	names := b.keys.byField["name"]
	switch {
	case c.Regular != nil && len(c.Wanted) > 0 &&
		maps.EqualFunc(c.Wanted, c.Regular.Wanted, slices.Equal):
		return false
	case c.LeftOut: // what it was compared with may be gone
		return true
	case c.Regular == nil:
		bound := func(p Port) bool { return len(c.Ports[p]) > 0 }
		return len(names) == 0 || len(c.Wanted) == 0 && !slices.ContainsFunc(c.Exposed, bound)
	}
	b.ownNamesOnly = slices.ContainsFunc(names, func(st setting) bool {
		return !slices.Contains(b.regular.byField["name"], st)
	})
	return !b.ownNamesOnly
}

// inherited reports whether a one-off has the same value of field as its service.
func (b *builder) inherited(p Port, field string) bool {
	return b.regular != nil && b.regular.value(p, field) == b.keys.value(p, field)
}
