package leader

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/problems"
	"berth/store/consensus"
	"berth/store/member"
)

// Outputs of the serfHealth check. Other tools search for these texts.
const (
	outputAlive  = "Agent alive and reachable"
	outputFailed = "Agent not live or unreachable"
)

// nodeUnknown handles a node that was once in gossip and is not any more. This server may have restarted, and may not have met
// the node again. So the leader first does nothing unless the host is silent, then takes the node for failed, and in the end
// removes it.
func (d *members) nodeUnknown(ctx context.Context, node string) error {
	switch up := time.Since(d.born) - time.Duration(d.awaited.Load()); {
	case up < staleGrace && (d.Silent == nil || !d.Silent(node)):
		return nil
	case up < staleGrace, up < min(forgetAfter, d.ReconnectAfter), up < d.ReconnectAfter && d.Expects != nil && d.Expects(node):
		return d.nodeFailed(ctx, node)
	}
	return d.reap(ctx, node)
}

// reap removes a dead node. Its instances go one by one, so that the history says which services it took along.
// A voter keeps its failed node, which is all that ties its name to its ID in raft.
func (d *members) reap(ctx context.Context, node string) error {
	have := d.State().Read().NodeNamed(node)
	if have == nil {
		return nil
	}
	drained := map[string]bool{} // by instance; "" is the node
	for _, c := range have.Checks {
		drained[c.ServiceID] = drained[c.ServiceID] || choice.IsDrain(c)
	}
	var ops []berth.CatalogOp
	for _, in := range have.Services {
		op := berth.CatalogOp{Deregister: &berth.Deregistration{Node: node, ServiceID: in.ID}}
		if !drained[""] && !drained[in.ID] {
			op.Origin.Text = problems.ReapedText
		}
		if in.ID != berth.ConsulServiceID {
			ops = append(ops, op)
		}
	}
	if peers, _ := d.Raft.Servers(); slices.Contains(consensus.Voters(peers), have.Node.ID) {
		return errors.Join(d.nodeFailed(ctx, node), d.write(ctx, ops...))
	}
	d.Log.Info("deregistering a node that gossip has forgotten", "node", node)
	return d.write(ctx, append(ops, berth.CatalogOp{Deregister: &berth.Deregistration{Node: node}})...)
}

// nodeAlive registers the member's node, its serfHealth check and, for servers, the service consul, if they are missing in the
// catalog or differ.
func (d *members) nodeAlive(ctx context.Context, m berth.Member) error {
	have := d.State().Read().NodeNamed(m.Name)
	r := &berth.Registration{
		ID: m.Tags["id"], Node: m.Name, Address: m.Addr, Datacenter: d.Self.Datacenter,
		TaggedAddresses: d.taggedAddresses(m), NodeMeta: nodeMeta(m),
		Check: healthCheck(m.Name, berth.StatusPassing, outputAlive),
	}
	if m.Name == d.Self.Node {
		maps.Copy(r.TaggedAddresses, d.Self.TaggedAddresses)
		maps.Copy(r.NodeMeta, d.Self.NodeMeta)
	}
	if srv, ok := member.ParseServer(m); ok {
		r.Service = consulService(srv, m)
	}
	if have != nil {
		if failed := healthCheck(m.Name, berth.StatusCritical, outputFailed); !member.Vouches(m) && hasCheck(have, failed) {
			r.Check = failed // or its instances of that time would pass again
		}
		n := have.Node
		moved := n.Address != r.Address || n.Datacenter != "" && n.Datacenter != r.Datacenter
		if !moved && n.ID == r.ID && hasCheck(have, r.Check) && hasService(have, r.Service) {
			return nil
		}
		keepAgentFields(r, n)
		if n.ID != "" && r.ID != "" && n.ID != r.ID {
			return d.nodeReplaced(ctx, n, r)
		}
	}
	return d.write(ctx, berth.CatalogOp{Register: r})
}

// dropConsulService removes the service consul from a client's node, which has it from a former server of that name.
func (d *members) dropConsulService(ctx context.Context, node string) error {
	if have := d.State().Read().Instance(node, berth.ConsulServiceID); have == nil || have.Name != berth.ConsulServiceName {
		return nil
	}
	return d.write(ctx, berth.CatalogOp{Deregister: &berth.Deregistration{Node: node, ServiceID: berth.ConsulServiceID}})
}

// nodeReplaced gives a node name to the agent that now has it in gossip. The former agent, with another ID, is gone, and the
// catalog protects the name of a node only while its agent is alive.
func (d *members) nodeReplaced(ctx context.Context, old *berth.Node, r *berth.Registration) error {
	d.Log.Info("a node came back with another node ID, which has the name now", "node", r.Node, "old_id", old.ID, "new_id", r.ID)
	dead := &berth.Registration{Node: old.Name, Address: old.Address, ID: old.ID, SkipNodeUpdate: true, Check: healthCheck(old.Name, berth.StatusCritical, outputFailed)}
	return d.write(ctx, berth.CatalogOp{Register: dead}, berth.CatalogOp{Register: r})
}

// keepAgentFields keeps the fields that the node's own agent has written. It only renews addresses that are equal to the
// member's address.
func keepAgentFields(r *berth.Registration, n *berth.Node) {
	for k, v := range n.TaggedAddresses {
		if _, ok := r.TaggedAddresses[k]; !ok || n.Address == r.Address {
			r.TaggedAddresses[k] = v
		}
	}
	for k, v := range n.Meta {
		if k != berth.MetaNodeVersion {
			r.NodeMeta[k] = v
		}
	}
}

func (d *members) taggedAddresses(m berth.Member) map[string]string {
	wan := m.Addr
	if m.Name == d.Self.Node {
		wan = d.Self.WANAddr
	}
	family := func(a string) string {
		if ip, err := netip.ParseAddr(a); err == nil && ip.Unmap().Is6() {
			return "_ipv6"
		}
		return "_ipv4"
	}
	return map[string]string{"lan": m.Addr, "lan" + family(m.Addr): m.Addr, "wan": wan, "wan" + family(wan): wan}
}

func nodeMeta(m berth.Member) map[string]string {
	return map[string]string{"consul-network-segment": "", berth.MetaNodeVersion: member.Build(m)}
}

func healthCheck(node, status, output string) *berth.Check {
	return &berth.Check{Node: node, CheckID: berth.NodeHealthCheckID, Name: berth.NodeHealthCheckName, Status: status, Output: output}
}

func consulService(srv member.Server, m berth.Member) *berth.ServiceInstance {
	_, p, _ := net.SplitHostPort(srv.Addr) // was made of both
	port, _ := strconv.Atoi(p)
	return &berth.ServiceInstance{
		Node: m.Name, ID: berth.ConsulServiceID, Name: berth.ConsulServiceName, Port: port, Tags: []string{},
		Meta: map[string]string{
			"version": srv.Build, "raft_version": m.Tags["raft_vsn"], "non_voter": strconv.FormatBool(srv.NonVoter), "read_replica": strconv.FormatBool(srv.NonVoter),
			"serf_protocol_current": strconv.Itoa(int(m.ProtocolCur)), "serf_protocol_min": strconv.Itoa(int(m.ProtocolMin)), "serf_protocol_max": strconv.Itoa(int(m.ProtocolMax)),
		},
		Weights: &berth.Weights{Passing: 1, Warning: 1},
	}
}

func hasCheck(have *berth.NodeServices, c *berth.Check) bool {
	return slices.ContainsFunc(have.Checks, func(x *berth.Check) bool {
		return x.CheckID == c.CheckID && x.Status == c.Status && x.Output == c.Output
	})
}

func hasService(have *berth.NodeServices, i *berth.ServiceInstance) bool {
	return i == nil || slices.ContainsFunc(have.Services, func(x *berth.ServiceInstance) bool {
		return x.ID == i.ID && x.Port == i.Port && maps.Equal(x.Meta, i.Meta)
	})
}

// nodeFailed makes the node's serfHealth check critical. The instances stay registered, but health queries leave them out.
func (d *members) nodeFailed(ctx context.Context, node string) error {
	check := healthCheck(node, berth.StatusCritical, outputFailed)
	have := d.State().Read().NodeNamed(node)
	if have == nil || hasCheck(have, check) {
		return nil
	}
	d.Log.Info("member failed, its instances leave health answers", "member", node)
	dead := &berth.Registration{Node: node, Address: have.Node.Address, ID: have.Node.ID, SkipNodeUpdate: true, Check: check}
	if err := d.write(ctx, berth.CatalogOp{Register: dead}); err != nil {
		return err
	}
	return d.undoRevival(ctx, have.Node)
}

// undoRevival removes a node that the write of nodeFailed has created, because somebody had just deregistered it.
// That write cannot be conditional: servers of earlier releases must apply it in the same way.
func (d *members) undoRevival(ctx context.Context, before *berth.Node) error {
	now := d.State().Whole().NodeNamed(before.Name)
	if now == nil || now.Node.CreateIndex == before.CreateIndex {
		return nil
	}
	onlyFailure := len(now.Services) == 0 && len(now.Checks) == 1 && now.Checks[0].Output == outputFailed
	if !onlyFailure || now.Checks[0].ModifyIndex != now.Node.CreateIndex {
		return nil // somebody else has registered it again
	}
	d.Log.Info("the failed member was removed meanwhile, deregistering its node", "member", before.Name)
	return d.write(ctx, berth.CatalogOp{Deregister: &berth.Deregistration{Node: before.Name}})
}

// nodeLeft removes the node with everything on it.
func (d *members) nodeLeft(ctx context.Context, m berth.Member) error {
	have := d.State().Read().NodeNamed(m.Name)
	if have == nil {
		return nil
	}
	if id := m.Tags["id"]; id != "" && have.Node.ID != "" && have.Node.ID != id {
		return nil // the name belongs to another agent by now
	}
	if m.Status == berth.MemberNone {
		return d.reap(ctx, m.Name)
	}
	d.Log.Info("member left, deregistering its node", "member", m.Name)
	return d.write(ctx, berth.CatalogOp{Deregister: &berth.Deregistration{Node: m.Name}})
}
