package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
)

// catalogRegister answers PUT /v1/catalog/register.
func catalogRegister(c *call) (any, error) {
	var body registrationBody
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	if s := body.Service; s != nil {
		if err := c.setDefaultPort(&s.Port, s.Ports); err != nil {
			return nil, err
		}
	}
	r := body.registration()
	r.Datacenter = c.s.cfg.Self.Datacenter
	if err := completeRegistration(r); err != nil {
		return nil, err
	}
	if err := c.authorizeRegistration(r); err != nil {
		return nil, err
	}
	if err := mayRegister(c, r); err != nil {
		return nil, err
	}
	if err := limitRegistration(c, r); err != nil {
		return nil, err
	}
	return true, c.s.cfg.Store.Register(c.ctx, r)
}

// completeRegistration fills in what clients may leave to the server, and refuses the rest.
func completeRegistration(r *berth.Registration) error {
	if s := r.Service; s != nil {
		if s.ID == "" {
			s.ID = s.Name
		}
		if s.Weights != nil && *s.Weights == (berth.Weights{}) {
			s.Weights = nil // clients send zeros when they have no weights
		}
		if err := s.Validate(); err != nil {
			return err
		}
	}
	checks := r.Checks
	if r.Check != nil {
		checks = append(checks[:len(checks):len(checks)], r.Check)
	}
	for _, check := range checks {
		if check.CheckID == "" {
			check.CheckID = check.Name
		}
		if check.Node == "" {
			check.Node = r.Node
		}
		if check.Status == "" {
			check.Status = berth.StatusCritical
		}
	}
	return r.Validate()
}

// deregistrationBody is a catalog deregistration as clients send it. They cannot set Owner.
type deregistrationBody struct {
	berth.Deregistration
	Owner json.RawMessage
}

// catalogDeregister answers PUT /v1/catalog/deregister.
func catalogDeregister(c *call) (any, error) {
	d, err := decodeDeregistration(c)
	if err != nil {
		return nil, err
	}
	if d.ServiceID != "" && d.CheckID != "" {
		d.ServiceID = "" // Consul removes only the check
	}
	if err := c.authorize("node", Write, d.Node); err != nil {
		return nil, err
	}
	if err := mayDeregister(c, d); err != nil {
		return nil, err
	}
	d.Forget = true // otherwise the node's agent would register it again
	return true, c.s.cfg.Store.Deregister(c.ctx, d)
}

func decodeDeregistration(c *call) (*berth.Deregistration, error) {
	var body deregistrationBody
	if err := c.decodeAnySize(decodeFailed, &body); err != nil { // it may name what was stored before there were limits
		return nil, err
	}
	if body.Owner != nil {
		return nil, berth.Invalid(decodeFailed + `json: unknown field "Owner"`)
	}
	if body.Node == "" {
		return nil, berth.Rejected("Must provide node")
	}
	return &body.Deregistration, nil
}

// placeRegistration sends a registration to the datacenter in its body.
func placeRegistration(c *call, to *berth.Route) error {
	raw, err := c.body()
	if err != nil {
		return err
	}
	defer c.setBody(raw)
	placeByBody(c, raw, to)
	return nil
}

// placeByBody uses the Datacenter in a body, if the query has none. The handler reports a body that
// cannot be parsed.
func placeByBody(c *call, raw []byte, to *berth.Route) {
	if c.dc != "" || !bytes.Contains(raw, []byte("atacenter")) {
		return
	}
	var body struct{ Datacenter string }
	if json.Unmarshal(raw, &body) == nil && body.Datacenter != "" && body.Datacenter != c.s.cfg.Self.Datacenter {
		to.Datacenter = body.Datacenter
	}
}

// placeDeregistration sends a deregistration to the datacenter in its body. When it is about this agent's
// node, the agent removes the service or check first: otherwise its next sync would register it again.
func placeDeregistration(c *call, to *berth.Route) error {
	raw, err := c.body()
	if err != nil {
		return err
	}
	defer c.setBody(raw)
	placeByBody(c, raw, to)
	if c.dc != "" || to.Datacenter != "" || c.s.cfg.Agent == nil {
		return nil
	}
	var d berth.Deregistration
	if json.Unmarshal(raw, &d) != nil || !strings.EqualFold(d.Node, c.s.cfg.Self.NodeName) || d.Owner != "" {
		return nil
	}
	if d.CheckID != "" {
		d.ServiceID = "" // as in catalogDeregister
	}
	if err := c.authorize("node", Write, d.Node); err != nil {
		return err
	}
	if c.resolve() == nil && c.mayForget(&d) && c.s.cfg.Agent.Forget(c.ctx, &d) { // else the leader says why not
		c.r.Header.Set(headerForgotten, "true")
	}
	return nil
}

// catalogDatacenters answers GET /v1/catalog/datacenters.
func catalogDatacenters(c *call) (any, error) { return list(c.s.cfg.Store.Datacenters()), nil }

// catalogNodes answers GET /v1/catalog/nodes.
func catalogNodes(c *call) (any, error) {
	filter, err := newFilter[node](c)
	if err != nil {
		return nil, err
	}
	nodes, err := read(c, c.s.cfg.Store.Nodes)
	if err != nil {
		return nil, err
	}
	nodes = visible(c, nodes, func(n *berth.Node) bool { return c.reads(acl.Node, n.Name) })
	return filter.apply(convert(nodes, newNode))
}

// catalogServices answers GET /v1/catalog/services. With a filter, it lists only services that have a
// matching instance, and only the tags of matching instances.
func catalogServices(c *call) (any, error) {
	filter, err := newFilter[catalogInstance](c)
	if err != nil {
		return nil, err
	}
	services, err := read(c, func(ctx context.Context, q berth.QueryOptions) (map[string][]string, berth.QueryMeta, error) {
		q.Instances = filter != nil
		return c.s.cfg.Store.Services(ctx, q)
	})
	if err != nil {
		return nil, err
	}
	out := make(map[string][]string, len(services))
	for name, tags := range services {
		if !c.reads(acl.Service, name) {
			c.hidden()
			continue
		}
		found := true
		if filter != nil {
			if tags, found, err = filteredTags(c, name, filter); err != nil {
				return nil, err
			}
		}
		if found {
			out[name] = list(tags)
		}
	}
	if c.partial && len(out) == 0 && filter == nil {
		c.logEmptied()
	}
	return out, nil
}

// filteredTags returns the tags of the instances of a service that match; found tells whether any does.
func filteredTags(c *call, name string, filter *filter[catalogInstance]) (tags []string, found bool, err error) {
	q := c.opts
	q.MinIndex, q.Near, q.Consistency = 0, "", berth.ConsistencyDefault // the read of the list has confirmed the leader
	entries, _, err := c.s.cfg.Store.Service(c.ctx, name, q)
	if err != nil {
		return nil, false, err
	}
	union := map[string]bool{}
	for _, e := range visibleEntries(c, entries) {
		ok, err := filter.match(newCatalogInstance(e))
		if err != nil {
			return nil, false, err
		}
		if !ok {
			continue
		}
		found = true
		for _, tag := range e.Service.Tags {
			union[tag] = true
		}
	}
	return slices.Sorted(maps.Keys(union)), found, nil
}

// readEntries reads the instances of the service that the path names, if they have all requested tags.
func readEntries(c *call) ([]*berth.HealthEntry, error) {
	entries, err := readBy(c, c.s.cfg.Store.Service, c.tail)
	if err != nil {
		return nil, err
	}
	if c.form.get("peer") != "" { // berth has no peers, and local instances are not theirs
		entries = nil
	}
	return reachable(c, withTags(visibleEntries(c, entries), c.form.all("tag"))), nil
}

// visibleEntries returns the instances that the token may read.
func visibleEntries(c *call, entries []*berth.HealthEntry) []*berth.HealthEntry {
	if c.readsAll() {
		return entries
	}
	if c.showsWritable() {
		return writableEntries(c, entries)
	}
	allNodes := c.rights.AllowsAll(acl.Node, acl.Read)
	service, readable := "", true // most lists have one service, which is judged once
	return visible(c, entries, func(e *berth.HealthEntry) bool {
		if !allNodes && !c.reads(acl.Node, e.Node.Name) {
			return false
		}
		if e.Service.Name != service {
			service, readable = e.Service.Name, c.reads(acl.Service, e.Service.Name)
		}
		return readable
	})
}

// withTags returns the entries that have all tags; the case does not matter.
func withTags(entries []*berth.HealthEntry, tags []string) []*berth.HealthEntry {
	if len(tags) == 0 || len(tags) == 1 && tags[0] == "" {
		return entries
	}
	return where(entries, func(e *berth.HealthEntry) bool { return hasTags(e.Service.Tags, tags) })
}

func hasTags(have, want []string) bool {
	for _, w := range want {
		if w != "" && !slices.ContainsFunc(have, func(h string) bool { return strings.EqualFold(h, w) }) {
			return false
		}
	}
	return true
}

// catalogService answers GET /v1/catalog/service/<name>.
func catalogService(c *call) (any, error) {
	filter, err := newFilter[catalogInstance](c)
	if err != nil {
		return nil, err
	}
	entries, err := readEntries(c)
	if err != nil {
		return nil, err
	}
	return filter.apply(convert(entries, newCatalogInstance))
}

// nodeServices reads the node that the path names, with the instances that match the filter; nil when
// the node does not exist.
func nodeServices(c *call) (*node, []*nodeService, error) {
	filter, err := newFilter[nodeService](c)
	if err != nil {
		return nil, nil, err
	}
	found, err := readBy(c, c.s.cfg.Store.Node, c.tail)
	if err != nil || found == nil || found.Node == nil {
		return nil, nil, err
	}
	if !c.reads(acl.Node, found.Node.Name) {
		c.hidden()
		return nil, nil, nil
	}
	services := visible(c, found.Services, func(s *berth.ServiceInstance) bool { return c.reads(acl.Service, s.Name) })
	instances, err := filter.apply(convert(services, newNodeService))
	return newNode(found.Node), instances, err
}

// catalogNode answers GET /v1/catalog/node/<node>.
func catalogNode(c *call) (any, error) {
	found, instances, err := nodeServices(c)
	if err != nil {
		return nil, err
	}
	if found == nil {
		return jsonNull, nil
	}
	byID := make(map[string]*nodeService, len(instances))
	for _, s := range instances {
		byID[s.ID] = s
	}
	return inPieces{struct {
		Node     *node
		Services map[string]*nodeService
	}{found, byID}}, nil
}

// catalogNodeServices answers GET /v1/catalog/node-services/<node>.
func catalogNodeServices(c *call) (any, error) {
	found, instances, err := nodeServices(c)
	if err != nil {
		return nil, err
	}
	return inPieces{struct {
		Node     *node
		Services []*nodeService
	}{found, instances}}, nil
}
