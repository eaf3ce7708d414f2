package httpapi

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/choice"
)

// fleet is the answer of /v1/catalog/instances.
type fleet struct {
	Whole bool       // Nodes are all nodes; otherwise they replace those that the client has
	Nodes []inPieces // of fleetNode: each instance repeats the failing checks of its node
}

// fleetNode is a host with all its instances.
type fleetNode struct {
	Node       string
	Address    string
	Datacenter string
	Version    string     `json:",omitempty"` // of the agent
	Server     bool       `json:",omitempty"`
	Status     string     // of the agent: passing or critical; "" is a host without one
	Since      *time.Time `json:",omitempty"`
	Instances  []fleetInstance
}

// fleetInstance is an instance with its worst status and the checks that do not pass.
type fleetInstance struct {
	ID        string
	Service   string
	Address   string // host:port
	Tags      []string
	Source    string     // docker, config or api
	Container string     `json:",omitempty"` // first 12 characters of its ID
	Image     string     `json:",omitempty"`
	Version   string     `json:",omitempty"` // metadata "version", or the tag of the image
	Backup    bool       `json:",omitempty"` // DNS returns it only while no regular instance is healthy
	Started   string     `json:",omitempty"`
	Status    string     // passing, warning, critical or maintenance
	Since     *time.Time `json:",omitempty"`
	Checks    []failing  `json:",omitempty"` // the worst first
}

// failing is a check that does not pass.
type failing struct {
	ID     string
	Name   string
	Type   string
	Status string
	Since  *time.Time `json:",omitempty"`
	Until  *time.Time `json:",omitempty"` // end of a maintenance
	Notes  string     `json:",omitempty"`
	Output string     `json:",omitempty"`
}

// catalogInstances answers GET /v1/catalog/instances: the instances of all services, by node. With index= the answer has only the
// nodes with changes after that.
func catalogInstances(c *call) (any, error) {
	all, err := read(c, c.s.cfg.Store.Fleet)
	if err != nil {
		return nil, err
	}
	nodes := visible(c, all.Nodes, func(n *berth.NodeServices) bool { return c.reads(acl.Node, n.Node.Name) })
	out := fleet{Whole: all.Whole, Nodes: make([]inPieces, len(nodes))}
	for i, n := range nodes {
		n := *n
		n.Services = visible(c, n.Services, func(s *berth.ServiceInstance) bool {
			return s.Name == berth.ConsulServiceName || c.reads(acl.Service, s.Name) // who may read a node may know that it is a server
		})
		out.Nodes[i] = inPieces{newFleetNode(&n)}
	}
	return inPieces{out}, nil
}

func newFleetNode(n *berth.NodeServices) fleetNode {
	out := fleetNode{Node: n.Node.Name, Address: n.Node.Address, Datacenter: n.Node.Datacenter, Version: n.Node.Meta[berth.MetaNodeVersion], Instances: []fleetInstance{}}
	onService := make(map[string][]*berth.Check)
	for _, check := range n.Checks {
		if check.CheckID == berth.NodeHealthCheckID {
			out.Status, out.Since = check.Status, moment(check.StatusSince)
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

func newFleetInstance(n *berth.Node, s *berth.ServiceInstance, checks []*berth.Check) fleetInstance {
	out := fleetInstance{
		ID: s.ID, Service: s.Name, Address: cmp.Or(s.Address, n.Address), Tags: list(s.Tags), Source: cmp.Or(s.Meta[berth.MetaSource], berth.SourceAPI),
		Container: s.Meta[berth.MetaContainer], Image: s.Meta[berth.MetaImage], Started: s.Meta[berth.MetaStarted], Status: berth.StatusPassing,
		Version: cmp.Or(s.Meta["version"], imageTag(s.Meta[berth.MetaImage])), Backup: choice.IsBackup(s),
	}
	if s.Port > 0 {
		out.Address = net.JoinHostPort(out.Address, strconv.Itoa(s.Port))
	}
	for _, check := range checks {
		f := failing{ID: check.CheckID, Name: check.Name, Type: check.Type, Status: check.Status, Notes: check.Notes, Output: check.Output,
			Since: moment(check.StatusSince), Until: moment(check.Until)}
		if check.CheckID == berth.NodeMaintenanceCheckID || strings.HasPrefix(check.CheckID, berth.ServiceMaintenancePrefix) {
			f.Status = berth.StatusMaint
		}
		out.Checks = append(out.Checks, f)
	}
	slices.SortStableFunc(out.Checks, func(a, b failing) int { return severity[b.Status] - severity[a.Status] })
	if len(out.Checks) > 0 {
		out.Status, out.Since = out.Checks[0].Status, out.Checks[0].Since
	}
	return out
}

// severity orders statuses. Maintenance is on purpose and explains what else fails.
var severity = map[string]int{berth.StatusWarning: 1, berth.StatusCritical: 2, berth.StatusMaint: 3}

// imageTag returns v2 of registry:5000/shop/web:v2, and "" for an image that is named by its hash.
func imageTag(image string) string {
	name, _, _ := strings.Cut(image, "@")
	_, tag, _ := strings.Cut(name[strings.LastIndexByte(name, '/')+1:], ":")
	return tag
}

func moment(ns int64) *time.Time {
	if ns == 0 {
		return nil
	}
	t := time.Unix(0, ns).UTC()
	return &t
}
