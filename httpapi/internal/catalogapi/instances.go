package catalogapi

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"net"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
	"berth/internal/choice"
	"berth/internal/proxied"
)

// Instances answers GET /v1/catalog/instances: the instances of all services, by node. With index= the answer has only the
// nodes with changes after that.
func (h *Handlers) Instances(c *web.Call) (any, error) {
	all, err := web.Read(c, h.cfg.Store.Fleet)
	if err != nil {
		return nil, err
	}
	rules := h.situation("").Rules
	if c.Form.Has("only-passing") { // of the client's own agent, which may have forwarded the request
		if rules.OnlyPassing, err = c.Form.Flag("only-passing"); err != nil {
			return nil, berth.Invalid("Invalid value for ?only-passing")
		}
	}
	instances := h.assess(rules, all)
	nodes := web.Visible(c, all.Nodes, func(n *berth.NodeServices) bool { return c.Reads(acl.Node, n.Node.Name) })
	out := apitypes.FleetOf[web.InPieces]{Whole: all.Whole, Nodes: make([]web.InPieces, len(nodes))}
	if rules.OnlyPassing || rules.Failed != nil {
		out.Rules = crc32.ChecksumIEEE(fmt.Append(nil, rules.OnlyPassing, rules.Failed))
	}
	for i, n := range nodes {
		n := *n
		n.Services = web.Visible(c, n.Services, func(s *berth.ServiceInstance) bool {
			return s.Name == berth.ConsulServiceName || c.Reads(acl.Service, s.Name) // who may read a node may know that it is a server
		})
		out.Nodes[i] = web.InPieces{Value: newFleetNode(&n, instances)}
	}
	return web.InPieces{Value: out}, nil
}

// situation is that of the agent's DNS, if it has one. It waits for no other datacenter.
func (h *Handlers) situation(service string) choice.Situation {
	if h.cfg.Situation == nil {
		return choice.Situation{}
	}
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	return h.cfg.Situation(noWait, service)
}

type fleetInstances map[*berth.ServiceInstance]apitypes.FleetInstance

// assess includes the instances that the token may not read, since the others' verdicts depend on them.
func (h *Handlers) assess(rules choice.Rules, fleet berth.Fleet) fleetInstances {
	out := fleetInstances{}
	for service, entries := range choice.ByService(fleet.Nodes) {
		var dns choice.Situation
		mayFailOver := !rules.AnyHealthy(choice.Claiming(entries))
		if fleet.Whole && (mayFailOver || proxied.Is(entries[0].Service.Meta)) {
			dns = h.situation(service)
		}
		site := dns.Site()
		for i, a := range rules.Assess(entries) {
			e, a := entries[i], a.Beside(site).Yielding(dns.Yields)
			in := newFleetInstance(e.Node, e.Service, e.Checks)
			if in.State = a.State; fleet.Whole {
				in.Verdict, in.Reason = a.Verdict.Name(), a.Reason
			}
			out[e.Service] = in
		}
	}
	return out
}

func newFleetNode(n *berth.NodeServices, instances fleetInstances) apitypes.FleetNode {
	out := apitypes.FleetNode{Node: n.Node.Name, Address: n.Node.Address, Datacenter: n.Node.Datacenter, Version: n.Node.Meta[berth.MetaNodeVersion], Instances: []apitypes.FleetInstance{}}
	for _, check := range n.Checks {
		if check.CheckID == berth.NodeHealthCheckID {
			out.Status, out.Since = check.Status, model.Moment(check.StatusSince)
		}
	}
	for _, s := range n.Services {
		if s.Name == berth.ConsulServiceName {
			out.Server = true
			continue
		}
		out.Instances = append(out.Instances, instances[s])
	}
	return out
}

func newFleetInstance(n *berth.Node, s *berth.ServiceInstance, checks []*berth.Check) apitypes.FleetInstance {
	out := apitypes.FleetInstance{
		ID: s.ID, Service: s.Name, Address: cmp.Or(s.Address, n.Address), Tags: web.List(s.Tags), Source: cmp.Or(s.Meta[berth.MetaSource], berth.SourceAPI),
		Container: s.Meta[berth.MetaContainer], Image: s.Meta[berth.MetaImage], Started: s.Meta[berth.MetaStarted], Status: berth.StatusPassing,
		Version: cmp.Or(s.Meta["version"], imageTag(s.Meta[berth.MetaImage])), Backup: choice.IsBackup(s),
		Proxied: proxied.Is(s.Meta), Unproven: s.Meta[proxied.MetaUnproven], ContainerName: s.ContainerName(),
	}
	if s.Port > 0 {
		out.Address = net.JoinHostPort(out.Address, strconv.Itoa(s.Port))
	}
	for _, check := range checks {
		f := apitypes.FailingCheck{ID: check.CheckID, Name: check.Name, Type: check.Type, Status: check.Status, Notes: check.Notes, Output: check.Output,
			Since: model.Moment(check.StatusSince), Until: model.Moment(check.Until)}
		if choice.IsMaintenance(check) {
			f.Status = berth.StatusMaint
		}
		out.Checks = append(out.Checks, f)
	}
	slices.SortStableFunc(out.Checks, func(a, b apitypes.FailingCheck) int { return model.Severity[b.Status] - model.Severity[a.Status] })
	if len(out.Checks) > 0 {
		out.Status, out.Since = out.Checks[0].Status, out.Checks[0].Since
	}
	return out
}

// imageTag returns v2 of registry:5000/shop/web:v2, and "" for an image that is named by its hash.
func imageTag(image string) string {
	name, _, _ := strings.Cut(image, "@")
	_, tag, _ := strings.Cut(name[strings.LastIndexByte(name, '/')+1:], ":")
	return tag
}
