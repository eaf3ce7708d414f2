package command

import (
	"slices"
	"time"

	"berth"
)

// minSkew is the least difference between two clocks that Stamp corrects in the times inside a command. A smaller
// one may just be the time that the command took to arrive.
const minSkew = 2 * time.Second

// Stamp returns c with the time now, in Unix nanoseconds, and leaves c as it is. If c has a time already, that is
// its sender's, and the other times that the sender read from its clock move by the same amount.
func Stamp(c Command, now int64) Command {
	switch c := c.(type) {
	case *Catalog:
		return &Catalog{Now: now, Ops: shiftOps(c.Ops, skew(c.Now, now))}
	case *KV:
		return edited(c, func(c *KV) { c.Now = now })
	case *Session:
		return edited(c, func(c *Session) { c.Now = now })
	case *Txn:
		return edited(c, func(c *Txn) { c.Now = now })
	case *Reap:
		return edited(c, func(c *Reap) { c.Now = now })
	case *ACL:
		// A token's Expires stays, because a user may have named that moment. The API computes it from a TTL on the
		// leader.
		return edited(c, func(c *ACL) { c.Now, c.Uses = now, shiftUses(c.Uses, skew(c.Now, now)) })
	}
	return c
}

// edited returns a shallow copy of v with a change.
func edited[T any](v *T, change func(*T)) *T {
	out := *v
	change(&out)
	return &out
}

// skew is in whole seconds, so that a check that an agent sends again gets the same time again.
func skew(sent, now int64) time.Duration {
	d := time.Duration(now - sent)
	if sent == 0 || d.Abs() < minSkew {
		return 0
	}
	return d.Round(time.Second)
}

// shiftOps moves the ends of maintenances.
func shiftOps(ops []berth.CatalogOp, by time.Duration) []berth.CatalogOp {
	if by == 0 {
		return ops
	}
	shift := func(c *berth.Check) *berth.Check {
		if c == nil || c.Until == 0 {
			return c
		}
		return edited(c, func(c *berth.Check) { c.Until += int64(by) })
	}
	ops = slices.Clone(ops)
	for i, op := range ops {
		if op.Register == nil {
			continue
		}
		ops[i].Register = edited(op.Register, func(r *berth.Registration) {
			r.Check, r.Checks = shift(r.Check), slices.Clone(r.Checks)
			for j, c := range r.Checks {
				r.Checks[j] = shift(c)
			}
		})
	}
	return ops
}

func shiftUses(uses []berth.ACLUse, by time.Duration) []berth.ACLUse {
	uses = slices.Clone(uses)
	for i := range uses {
		uses[i].First += int64(by / time.Second)
		uses[i].Last += int64(by / time.Second)
	}
	return uses
}
