package registrator

import (
	"context"
	"errors"
)

// addSiblings adds the other containers on which the settings of c depend.
func (e *engine) addSiblings(ctx context.Context, c *inspected) error {
	if !c.state.up() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	if e.podman.Load() {
		err := e.addPod(ctx, c)
		if e.transient(ctx, c.ID, err) || err != nil && !errors.Is(err, errStatus) {
			return err
		}
	}
	if c.OneOff() {
		return e.addRegular(ctx, c)
	}
	return nil
}

// keepSiblings remembers the siblings that were removed since the last inspect, so that a one-off
// or sidecar does not take the service's place in the middle of a redeploy.
func (c *inspected) keepSiblings(last *inspected) {
	if last == nil || last.Started != c.Started {
		return
	}
	c.LeftOut = last.LeftOut
	c.keepTask(last)
	if last.Regular != nil { // a later one may be from a changed Compose file
		c.Regular = last.Regular
	}
	if len(c.Pod) < len(last.Pod) {
		c.Pod, c.Infra, c.pod = last.Pod, last.Infra, last.pod
	}
}

// siblingOf reports whether the settings of c depend on other: c is a one-off of its service, or
// in its pod.
func (c *inspected) siblingOf(other *inspected) bool {
	same := func(name string) bool {
		return c.Labels[composePrefix+name] == other.Labels[composePrefix+name]
	}
	return c.ID != other.ID && (c.pod != "" && c.pod == other.pod ||
		c.OneOff() && !other.OneOff() && same("project") && same("service"))
}
