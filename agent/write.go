package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"berth"
)

// Limits of one write to the catalog. It becomes one log entry, which raft must be able to send at once.
const (
	maxOps      = 4096
	maxOpsBytes = 4 << 20
)

// plannedOp is an operation for the catalog.
type plannedOp struct {
	op      berth.CatalogOp
	entry   string // what it is about, for log lines
	refusal string // why the catalog refused it, or ""
}

// plan makes operations of what is dirty: the node, services with their checks, other checks, then removals. The caller
// holds the mutex of host. The rows are never changed, so the operations may be used after that.
func (s *syncer) plan(d *dirtySet) []plannedOp {
	ops := make([]plannedOp, 0, len(d.services)+len(d.checks)+len(d.goneServices)+len(d.goneChecks)+1)
	register := func(entry string, reg *berth.Registration, why berth.Origin) {
		ops = append(ops, plannedOp{entry: entry, op: berth.CatalogOp{Register: reg, Origin: why}})
	}
	if d.node {
		reg := s.registration()
		reg.SkipNodeUpdate, reg.TaggedAddresses, reg.NodeMeta = false, s.node.TaggedAddresses, s.node.Meta
		register("node "+reg.Node, reg, berth.Origin{})
	}
	checks := s.checksByService(d)
	for _, id := range slices.Sorted(maps.Keys(d.services)) {
		if svc := s.host.services.get(id); svc != nil && svc.row.ID == id && !svc.hidden {
			reg := s.registration()
			reg.Service, reg.Checks = svc.row, checks[id]
			delete(checks, id)
			register("service "+id, reg, s.withExitCause(d.why[keyService+id], svc.row.Meta[berth.MetaOwner]))
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(checks)) {
		for _, row := range checks[sid] {
			reg := s.registration()
			reg.Check = row
			register("check "+row.CheckID, reg, d.why[keyCheck+row.CheckID])
		}
	}
	return s.planRemovals(d, ops)
}

// withExitCause adds how the container with this owner has last ended, for the history.
func (s *syncer) withExitCause(why berth.Origin, owner string) berth.Origin {
	if cause := s.host.cfg.ExitCause; cause != nil && why.Cause == berth.CauseContainer {
		why.Text = cause(owner)
	}
	return why
}

// checksByService are the rows of dirty checks by the ID of their service.
func (s *syncer) checksByService(d *dirtySet) map[string][]*berth.Check {
	checks := make(map[string][]*berth.Check, len(d.services))
	for id := range d.checks {
		if c := s.host.checks.get(id); c != nil && c.id == id && s.host.isPublished(c) {
			checks[c.def.ServiceID] = append(checks[c.def.ServiceID], c.row)
		}
	}
	for _, rows := range checks {
		slices.SortFunc(rows, func(x, y *berth.Check) int { return cmp.Compare(x.CheckID, y.CheckID) })
	}
	return checks
}

func (s *syncer) planRemovals(d *dirtySet, ops []plannedOp) []plannedOp {
	deregister := func(entry string, dereg berth.Deregistration, why berth.Origin) {
		dereg.Node, dereg.Datacenter = s.node.Name, s.node.Datacenter
		ops = append(ops, plannedOp{entry: entry, op: berth.CatalogOp{Deregister: &dereg, Origin: why}})
	}
	for _, id := range slices.Sorted(maps.Keys(d.goneServices)) {
		if svc := s.host.services.get(id); svc == nil || svc.hidden {
			why := s.withExitCause(d.why[keyService+id], d.goneServices[id])
			deregister("service "+id, berth.Deregistration{ServiceID: id, Owner: d.goneServices[id]}, why)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(d.goneChecks)) {
		if s.host.checks.get(id) == nil {
			deregister("check "+id, berth.Deregistration{CheckID: id}, d.why[keyCheck+id])
		}
	}
	return ops
}

// registration is what all registrations of this node have in common.
func (s *syncer) registration() *berth.Registration {
	return &berth.Registration{
		ID: s.node.ID, Node: s.node.Name, Address: s.node.Address, Datacenter: s.node.Datacenter, SkipNodeUpdate: true,
	}
}

// write sends ops, in one write unless they are too many, and sets their refusals. After an error it is not known which
// of them the catalog has.
func (s *syncer) write(ctx context.Context, ops []plannedOp) error {
	for len(ops) > 0 {
		chunk := ops[:fitting(ops)]
		ops = ops[len(chunk):]
		batch := make([]berth.CatalogOp, len(chunk))
		for i := range chunk {
			batch[i] = chunk[i].op
		}
		wctx, cancel := context.WithTimeout(ctx, callTimeout)
		errs, err := s.host.cfg.Catalog.Write(wctx, batch)
		cancel()
		if err != nil {
			return fmt.Errorf("write %d changes to the catalog: %w", len(batch), err)
		}
		for i, err := range errs {
			if err != nil && i < len(chunk) {
				chunk[i].refusal = err.Error()
			}
		}
	}
	return nil
}

// fitting is how many of ops fit into one write, at least one.
func fitting(ops []plannedOp) int {
	size := 0
	for i := range ops {
		size += opBytes(ops[i].op.Register)
		if i > 0 && (i == maxOps || size > maxOpsBytes) {
			return i
		}
	}
	return len(ops)
}

// opBytes estimates the size of a registration by its parts without a limit.
func opBytes(r *berth.Registration) int {
	if r == nil {
		return 0
	}
	n := 0
	if s := r.Service; s != nil {
		for _, t := range s.Tags {
			n += len(t)
		}
		for k, v := range s.Meta {
			n += len(k) + len(v)
		}
	}
	for _, c := range r.Checks {
		n += checkBytes(c)
	}
	if r.Check != nil {
		n += checkBytes(r.Check)
	}
	return n
}

func checkBytes(c *berth.Check) int { return len(c.Name) + len(c.Notes) + len(c.Output) }
