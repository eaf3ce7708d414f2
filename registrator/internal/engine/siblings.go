package engine

import (
	"context"
	"errors"
)

// AddSiblings adds the other containers on which the settings of c depend.
func (e *Client) AddSiblings(ctx context.Context, c *Container) error {
	if !c.State.Up() {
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

// KeepSiblings remembers the siblings that were removed since the last inspect, so that a one-off
// or sidecar does not take the service's place in the middle of a redeploy.
func (c *Container) KeepSiblings(last *Container) {
	if last == nil || last.Started != c.Started {
		return
	}
	c.LeftOut = last.LeftOut
	c.keepTask(last)
	if last.Regular != nil { // a later one may be from a changed Compose file
		c.Regular = last.Regular
	}
	if len(c.Pod) < len(last.Pod) {
		c.Pod, c.Infra, c.PodID = last.Pod, last.Infra, last.PodID
	}
}

// SiblingOf reports whether the settings of c depend on other: c is a one-off of its service, or
// in its pod.
func (c *Container) SiblingOf(other *Container) bool {
	same := func(name string) bool {
		return c.Labels[composePrefix+name] == other.Labels[composePrefix+name]
	}
	return c.ID != other.ID && (c.PodID != "" && c.PodID == other.PodID ||
		c.OneOff() && !other.OneOff() && same("project") && same("service"))
}
