package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"berth/internal/client"
)

// Removed counts the copies that Cleanup removed from one cluster.
type Removed struct {
	Cluster          string
	Nodes, Instances int
}

// Cleanup removes what a mirror wrote to berth, and to Consul unless consul is nil. Without force
// it refuses while that would take healthy instances from a cluster that is still in use.
func Cleanup(ctx context.Context, consul, berth *client.Client, force bool) ([]Removed, error) {
	c := newClusters(consul, berth)
	if err := c.berth.checkBerth(ctx); err != nil {
		return nil, err
	}
	sides := []cluster{c.berth}
	if consul != nil {
		if _, _, err := c.read(ctx); err != nil { // they must be two clusters
			return nil, err
		}
		sides = append(sides, c.consul)
	}
	var removed []Removed
	for _, side := range sides {
		cat, err := side.read(ctx)
		if err == nil && !force {
			err = cat.checkCleanup()
		}
		if err != nil {
			return nil, err
		}
		removed = append(removed, cat.countCopies())
	}
	for _, side := range sides {
		if err := side.removeCopies(ctx); err != nil {
			return nil, err
		}
	}
	return removed, nil
}

// removeCopies tries again after a conflict: a leader deregisters the names of former members too.
func (c cluster) removeCopies(ctx context.Context) error {
	const attempts = 5
	for attempt := 1; ; attempt++ {
		cat, err := c.read(ctx)
		if err != nil {
			return err
		}
		err = errors.Join(c.apply(ctx, cat, copies{})...)
		if !errors.Is(err, errConflict) || attempt == attempts {
			return err
		}
	}
}

func (c *catalog) countCopies() Removed {
	count := Removed{Cluster: title(c.name)}
	for key, n := range c.nodes {
		if c.original(key) == nil {
			count.Nodes++
		}
		for _, s := range n.instances {
			if s.isCopy() && !n.hasAgent() {
				count.Instances++
			}
		}
	}
	return count
}

// checkCleanup takes a cluster to be in use if its agents have instances.
func (c *catalog) checkCleanup() error {
	inUse := false
	own := map[string]bool{}
	for key := range c.nodes {
		for endpoint := range c.registeredOn(key) {
			own[endpoint] = true
			inUse = inUse || c.alive(key)
		}
	}
	var lost []string
	for _, n := range c.nodes {
		for _, s := range n.instances {
			if s.isCopy() && n.healthy(s) && !own[n.endpoint(s)] {
				lost = append(lost, n.endpoint(s))
			}
		}
	}
	if !inUse || len(lost) == 0 {
		return nil
	}
	const maxShown = 5
	slices.Sort(lost)
	if lost = slices.Compact(lost); len(lost) > maxShown {
		lost = append(lost[:maxShown], fmt.Sprintf("%d more", len(lost)-maxShown))
	}
	return fmt.Errorf("the clients of %s would lose %s: move their hosts first, "+
		"register external services there, or add -force", title(c.name), strings.Join(lost, ", "))
}
