package migrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/client"
)

// holdTimeout is how long Hold waits for the mirror.
const holdTimeout = 30 * time.Second

// Held describes a hold that is in place.
type Held struct {
	From      string // the cluster that the host may leave now
	Instances int
	Skipped   string // services of that cluster that no hold covers
}

// Hold asks the running mirror to keep a host's healthy instances in both clusters until an agent
// of the other cluster serves them, or until a deadline. It returns when the host may be stopped.
func Hold(ctx context.Context, api *client.Client, host string, until time.Time) (Held, error) {
	c := newCluster(berthName, api)
	cat, err := c.readBerth(ctx)
	if err != nil {
		return Held{}, err
	}
	row, err := holdRequest(cat, host, until)
	if err != nil {
		return Held{}, err
	}
	if _, err := c.txn(ctx, berth.KVCAS, row); err != nil {
		return Held{}, fmt.Errorf("register node %s: %w", row.Name, err)
	}
	held, err := c.awaitHold(ctx, host)
	if err != nil && row.ModifyIndex == 0 { // an earlier hold stays
		err = errors.Join(err, Release(context.WithoutCancel(ctx), api, host))
	}
	return held, err
}

func (c cluster) readBerth(ctx context.Context) (*catalog, error) {
	if err := c.checkBerth(ctx); err != nil {
		return nil, err
	}
	return c.read(ctx)
}

// holdRequest returns the row of a stand-in that the mirror has yet to fill.
func holdRequest(cat *catalog, host string, until time.Time) (nodeRow, error) {
	var row nodeRow
	if standIn := cat.standInOf(host); standIn != nil {
		row = standIn.nodeRow
		delete(row.Meta, metaHoldReady)
		delete(row.Meta, metaHoldSkipped)
	} else if n := cat.nodes[fold(host)]; n != nil {
		row = n.bareCopy(copies{}.freeName(cat, n.Name+standInSuffix), berthName).nodeRow
		row.Meta[metaHoldNode] = n.Name
	} else if !cat.hasCopies() {
		return row, fmt.Errorf("berth has no node %q and no copy of Consul's nodes: "+
			"start `berth migrate consul ADDRESS` first", host)
	} else {
		return row, fmt.Errorf("there is no node %q: `berth catalog nodes` lists them", host)
	}
	row.Meta[metaHoldUntil] = until.UTC().Format(time.RFC3339)
	return row, nil
}

func (c *catalog) standInOf(host string) *node {
	for _, n := range c.standIns() {
		if fold(n.Meta[metaHoldNode]) == fold(host) {
			return n
		}
	}
	return nil
}

func (c cluster) awaitHold(ctx context.Context, host string) (Held, error) {
	deadline := time.Now().Add(holdTimeout)
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
	for {
		if err := pause.Wait(ctx); err != nil {
			return Held{}, err
		}
		cat, err := c.read(ctx)
		if err != nil {
			return Held{}, err
		}
		switch standIn := cat.standInOf(host); {
		case standIn == nil:
			return Held{}, errors.New("the hold ended before it was in place: give -for more time")
		case standIn.holdReady():
			return Held{title(standIn.Meta[metaHoldFrom]), len(standIn.instances), standIn.Meta[metaHoldSkipped]}, nil
		case time.Now().After(deadline) && standIn.Meta[metaHoldFrom] != "":
			return Held{}, fmt.Errorf("the mirror has not copied every instance of %s in %v, and its log says why. "+
				"If a cluster refuses one, correct or deregister it, and hold again", host, holdTimeout)
		case time.Now().After(deadline):
			return Held{}, fmt.Errorf("no mirror has confirmed the hold in %v: `berth migrate consul` "+
				"must be running without errors, and so must the agent on %s", holdTimeout, host)
		}
	}
}

// Release ends the hold of a host. The mirror then removes the stand-in from Consul.
func Release(ctx context.Context, api *client.Client, host string) error {
	c := newCluster(berthName, api)
	cat, err := c.readBerth(ctx)
	if err != nil {
		return err
	}
	standIn := cat.standInOf(host)
	if standIn == nil {
		return fmt.Errorf("%q is not held: `berth migrate status` shows the holds", host)
	}
	if _, err := c.txn(ctx, berth.KVDeleteCAS, standIn.nodeRow); err != nil {
		return fmt.Errorf("remove node %s: %w", standIn.Name, err)
	}
	return nil
}
