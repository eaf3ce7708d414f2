package migrate

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"berth"
)

// catalog is one cluster's nodes at about one moment. All keys are in lower case, because both
// products ignore the case of node names and IDs.
type catalog struct {
	name       string // consulName or berthName
	datacenter string
	identity   string // equal for two agents of one cluster
	nodes      map[string]*node
	members    map[string]berth.MemberStatus
	mesh       []string // proxies and gateways, which are not in nodes
	skipped    []string // services that are not in nodes, see fitsInPath
	dropped    []string // "service: field" for each field that copies lack

	dropsAddresses bool   // see cluster
	silentVersion  string // see filtersSilently
}

// nodeRow, instance and check have the fields that both products return in reads and accept in
// transactions.
type nodeRow struct {
	ID              string            `json:",omitempty"`
	Name            string            `json:"Node"`
	Address         string            `json:",omitempty"`
	Datacenter      string            `json:",omitempty"`
	TaggedAddresses map[string]string `json:",omitempty"`
	Meta            map[string]string `json:",omitempty"`
	ModifyIndex     uint64
}

type instance struct {
	Kind              string `json:",omitempty"`
	ID                string
	Name              string `json:"Service"`
	Tags              []string
	Address           string
	TaggedAddresses   map[string]berth.ServiceAddress `json:",omitempty"`
	Meta              map[string]string
	Port              int
	Weights           berth.Weights
	EnableTagOverride bool
	ModifyIndex       uint64

	checks map[string]check
}

type check struct {
	Node        string
	CheckID     string
	Name        string
	Status      string
	Notes       string
	Output      string
	Type        string
	ServiceID   string
	ServiceName string
}

type node struct {
	nodeRow
	checks    map[string]check // of the node itself
	instances map[string]*instance
	server    bool // it has the service consul, which is not in instances
}

func newNode(row nodeRow) *node {
	return &node{nodeRow: row, checks: map[string]check{}, instances: map[string]*instance{}}
}

func fold(name string) string { return strings.ToLower(name) }

// inOrder returns the values of m in the order of their keys.
func inOrder[T any](m map[string]T) []T {
	values := make([]T, 0, len(m))
	for _, key := range slices.Sorted(maps.Keys(m)) {
		values = append(values, m[key])
	}
	return values
}

// hasAgent reports whether the cluster's leader tracks an agent for the node, dead or alive.
func (n *node) hasAgent() bool {
	_, ok := n.checks[fold(berth.NodeHealthCheckID)]
	return ok
}

func (n *node) agentFailed() bool {
	return n.checks[fold(berth.NodeHealthCheckID)].Status == berth.StatusCritical
}

// healthy reports whether DNS returns the instance.
func (n *node) healthy(s *instance) bool {
	return !anyCritical(n.checks) && !anyCritical(s.checks)
}

func anyCritical(checks map[string]check) bool {
	for _, c := range checks {
		if c.Status == berth.StatusCritical {
			return true
		}
	}
	return false
}

// endpoint identifies an instance as its clients see it, whatever its ID and its node's name.
func (n *node) endpoint(s *instance) string {
	return fold(s.Name) + " at " + net.JoinHostPort(cmp.Or(s.Address, n.Address), strconv.Itoa(s.Port))
}

// alive reports whether an agent of this cluster runs on the named node. A passing serfHealth alone
// does not tell: a restored snapshot brings that check without the agent.
func (c *catalog) alive(key string) bool {
	n := c.nodes[key]
	return n != nil && n.hasAgent() && !n.agentFailed() && c.members[key] == berth.MemberAlive
}

func (s *instance) same(o *instance) bool {
	return s.ID == o.ID && s.Name == o.Name && s.Address == o.Address && s.Port == o.Port &&
		s.Weights == o.Weights && s.EnableTagOverride == o.EnableTagOverride &&
		slices.Equal(s.Tags, o.Tags) && maps.Equal(s.Meta, o.Meta) &&
		maps.Equal(s.TaggedAddresses, o.TaggedAddresses)
}

// matches reports whether a stored check needs no write. Transactions of Consul up to 1.20 drop Type.
func (c check) matches(want check) bool {
	c.Type = cmp.Or(c.Type, want.Type)
	return c == want
}

func (r nodeRow) same(o nodeRow) bool {
	return r.Name == o.Name && r.Address == o.Address &&
		maps.Equal(r.Meta, o.Meta) && maps.Equal(r.TaggedAddresses, o.TaggedAddresses)
}
