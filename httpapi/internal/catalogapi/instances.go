package catalogapi

import (
	"cmp"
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
	nodes := web.Visible(c, all.Nodes, func(n *berth.NodeServices) bool { return c.Reads(acl.Node, n.Node.Name) })
	out := apitypes.FleetOf[web.InPieces]{Whole: all.Whole, Nodes: make([]web.InPieces, len(nodes))}
	for i, n := range nodes {
		n := *n
		n.Services = web.Visible(c, n.Services, func(s *berth.ServiceInstance) bool {
			return s.Name == berth.ConsulServiceName || c.Reads(acl.Service, s.Name) // who may read a node may know that it is a server
		})
		out.Nodes[i] = web.InPieces{Value: newFleetNode(&n)}
	}
	return web.InPieces{Value: out}, nil
}

func newFleetNode(n *berth.NodeServices) apitypes.FleetNode {
	out := apitypes.FleetNode{Node: n.Node.Name, Address: n.Node.Address, Datacenter: n.Node.Datacenter, Version: n.Node.Meta[berth.MetaNodeVersion], Instances: []apitypes.FleetInstance{}}
	onService := make(map[string][]*berth.Check)
	for _, check := range n.Checks {
		if check.CheckID == berth.NodeHealthCheckID {
			out.Status, out.Since = check.Status, model.Moment(check.StatusSince)
		}
		if check.Status != berth.StatusPassing {
			onService[strings.ToLower(check.ServiceID)] = append(onService[strings.ToLower(check.ServiceID)], check)
		}
	}
	for _, s := range n.Services {
		if s.Name == berth.ConsulServiceName {
			out.Server = true
			continue
		}
		out.Instances = append(out.Instances, newFleetInstance(n.Node, s, slices.Concat(onService[""], onService[strings.ToLower(s.ID)])))
	}
	return out
}

func newFleetInstance(n *berth.Node, s *berth.ServiceInstance, checks []*berth.Check) apitypes.FleetInstance {
	out := apitypes.FleetInstance{
		ID: s.ID, Service: s.Name, Address: cmp.Or(s.Address, n.Address), Tags: web.List(s.Tags), Source: cmp.Or(s.Meta[berth.MetaSource], berth.SourceAPI),
		Container: s.Meta[berth.MetaContainer], Image: s.Meta[berth.MetaImage], Started: s.Meta[berth.MetaStarted], Status: berth.StatusPassing,
		Version: cmp.Or(s.Meta["version"], imageTag(s.Meta[berth.MetaImage])), Backup: choice.IsBackup(s),
		Proxied: proxied.Is(s.Meta), Unproven: s.Meta[proxied.MetaUnproven],
	}
	if s.Port > 0 {
		out.Address = net.JoinHostPort(out.Address, strconv.Itoa(s.Port))
	}
	for _, check := range checks {
		f := apitypes.FailingCheck{ID: check.CheckID, Name: check.Name, Type: check.Type, Status: check.Status, Notes: check.Notes, Output: check.Output,
			Since: model.Moment(check.StatusSince), Until: model.Moment(check.Until)}
		if check.CheckID == berth.NodeMaintenanceCheckID || strings.HasPrefix(check.CheckID, berth.ServiceMaintenancePrefix) {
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
