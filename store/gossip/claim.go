package gossip

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
)

const (
	// probation is how long an agent at a new address yields to one at the former address. A host
	// is often shut down to be copied, and the copy may boot first.
	probation = 10 * time.Minute
	twinPoll  = 2 * time.Second

	// twinGrace is the time that a twin on probation has to yield.
	twinGrace = 3 * twinPoll

	// listedLimit is how long others may still list an agent as alive after its end.
	listedLimit = 30 * time.Second
	listedPoll  = 500 * time.Millisecond
)

// Claim keeps a copy of a host from running beside the original. Both have the same name, ID and
// files, so only the address tells them apart: the data directory records it, and an agent that
// starts at another one has either moved or is a clone.
type Claim struct {
	Pool  *Pool
	Dir   string   // the data directory; "": none
	Join  []string // members that may know this node
	NewID bool     // the node ID was generated at this start, so no other agent has it

	former string // the recorded address, while this agent is on probation
}

// Check returns an error with the remedy if this agent is a clone. Call it before the agent
// contacts the cluster. At the recorded address it returns at once.
func (c *Claim) Check(ctx context.Context) error {
	p := c.Pool
	if c.NewID {
		c.record(p.Address())
		return nil
	}
	// A refusal lasts. Else a clone in a restart loop would get in when the original restarts.
	id, original, refused := lastaddr.ReadNode(datadir.Cloned.In(c.Dir), p.log)
	if refused && id == p.cfg.NodeID && original != p.Address() {
		return c.cloneError(original)
	}
	home := c.home()
	if home == p.Address() {
		c.record(home)
		return nil
	}
	if !isLoopback(home) || isLoopback(p.Address()) { // else it names no host
		c.former = home
	}
	if err := c.findOriginal(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	if c.former == "" {
		c.record(p.Address())
		return nil
	}
	p.log.Info("this node has a new address", "from", c.former, "to", p.Address())
	c.record(c.former) // serf is about to overwrite its own record
	return nil
}

// findOriginal returns nil as soon as neither the former address nor the cluster shows a twin.
func (c *Claim) findOriginal(ctx context.Context) error {
	p := c.Pool
	if p.twinRunsAt(c.former) {
		return c.refuse(c.former)
	}
	for began := time.Now(); ; {
		addr := p.listedAt(ctx, c.Join)
		switch {
		case addr == "":
			return nil
		case p.twinRunsAt(addr):
			return c.refuse(addr)
		case time.Since(began) > listedLimit: // hearsay, so the next start asks again
			return fmt.Errorf("this host seems to be a clone: the cluster sees node %q alive at %s "+
				"with the same node ID: stop that agent, or give this host a node_name of its own "+
				"and an empty data directory", p.cfg.Name, addr)
		case backoff.Sleep(ctx, listedPoll) != nil:
			return nil
		}
	}
}

// Watch finds an original that was down or out of reach during Check, and then returns the same
// error. Otherwise it runs until ctx ends.
func (c *Claim) Watch(ctx context.Context) error {
	p := c.Pool
	for began := time.Now(); ; {
		var poll <-chan time.Time
		if c.former != "" && time.Since(began) < probation {
			poll = time.After(twinPoll)
		} else if c.former != "" {
			c.former = ""
			c.record(p.Address())
		}
		sighted := ""
		select {
		case <-ctx.Done():
			return nil
		case <-poll:
		case sighted = <-p.twins:
		}
		if p.twinRunsAt(c.former) {
			return c.refuse(c.former)
		}
		if sighted != c.former && c.losesTo(ctx, sighted) {
			return c.refuse(sighted)
		}
	}
}

// losesTo decides between two agents that are both established at their addresses: the one that
// the cluster knows stays.
func (c *Claim) losesTo(ctx context.Context, addr string) bool {
	p := c.Pool
	return p.twinRunsAt(addr) && backoff.Sleep(ctx, twinGrace) == nil &&
		p.listedAt(ctx, c.Join) == addr && p.twinRunsAt(addr)
}

func (c *Claim) refuse(original string) error {
	if err := c.save(datadir.Cloned, original); err != nil {
		c.Pool.log.Warn("the refusal of this clone cannot be saved", "err", err)
	}
	return c.cloneError(original)
}

func (c *Claim) cloneError(original string) error {
	remedy := "give this host a node_name of its own, and remove node_id if the configuration has it"
	if c.Dir != "" {
		remedy = fmt.Sprintf("empty the data directory %s, %s; "+
			"or, if the original is gone for good and this host replaces it, delete %s",
			c.Dir, remedy, datadir.Cloned.In(c.Dir).Path)
	}
	return fmt.Errorf("this host is a clone: node %q was found running at %s with the same "+
		"node ID %s: %s", c.Pool.cfg.Name, original, c.Pool.cfg.NodeID, remedy)
}

// home is the recorded address, or "". Data directories of 0.1.0 have it in serf's file only.
func (c *Claim) home() string {
	switch id, addr, ok := lastaddr.ReadNode(datadir.NodeAddress.In(c.Dir), c.Pool.log); {
	case !ok:
		return lastaddr.Members(c.Pool.snapshot)[c.Pool.cfg.Name]
	case id == c.Pool.cfg.NodeID:
		return addr
	}
	return ""
}

// record may fail, as on a full disk: the next start then asks the cluster.
func (c *Claim) record(addr string) {
	if err := c.save(datadir.NodeAddress, addr); err != nil {
		c.Pool.log.Warn("this node's address cannot be saved for the next start", "err", err)
	}
}

func (c *Claim) save(file *datadir.Spec, addr string) error {
	return file.In(c.Dir).Save(fmt.Sprintln(c.Pool.cfg.NodeID, addr))
}

func isLoopback(addr string) bool {
	a, err := netip.ParseAddrPort(addr)
	return err == nil && a.Addr().IsLoopback()
}
