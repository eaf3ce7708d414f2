package catalogapi

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
)

// Register answers PUT /v1/catalog/register.
func (h *Handlers) Register(c *web.Call) (any, error) {
	var body registrationBody
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	if s := body.Service; s != nil {
		if err := h.cfg.Rules.SetDefaultPort(c, &s.Port, s.Ports); err != nil {
			return nil, err
		}
	}
	r := body.registration()
	r.Datacenter = h.cfg.Datacenter
	if err := completeRegistration(r); err != nil {
		return nil, err
	}
	if err := authorizeRegistration(c, r); err != nil {
		return nil, err
	}
	if err := h.mayRegister(c, r); err != nil {
		return nil, err
	}
	if err := h.limitRegistration(c, r); err != nil {
		return nil, err
	}
	return true, h.cfg.Store.Register(c.Ctx, r)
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

// Deregister answers PUT /v1/catalog/deregister.
func (h *Handlers) Deregister(c *web.Call) (any, error) {
	d, err := decodeDeregistration(c)
	if err != nil {
		return nil, err
	}
	if d.ServiceID != "" && d.CheckID != "" {
		d.ServiceID = "" // Consul removes only the check
	}
	if err := c.AskAuthorizer("node", web.VerbWrite, d.Node); err != nil {
		return nil, err
	}
	if err := h.mayDeregister(c, d); err != nil {
		return nil, err
	}
	d.Forget = true // otherwise the node's agent would register it again
	return true, h.cfg.Store.Deregister(c.Ctx, d)
}

func decodeDeregistration(c *web.Call) (*berth.Deregistration, error) {
	var body deregistrationBody
	if err := c.DecodeAnySize(web.DecodeFailed, &body); err != nil { // it may name what was stored before there were limits
		return nil, err
	}
	if body.Owner != nil {
		return nil, berth.Invalid(web.DecodeFailed + `json: unknown field "Owner"`)
	}
	if body.Node == "" {
		return nil, berth.Rejected("Must provide node")
	}
	return &body.Deregistration, nil
}

// PlaceRegistration sends a registration to the datacenter in its body.
func (h *Handlers) PlaceRegistration(c *web.Call, to *berth.Route) error {
	raw, err := c.Body()
	if err != nil {
		return err
	}
	defer c.SetBody(raw)
	h.placeByBody(c, raw, to)
	return nil
}

// placeByBody uses the Datacenter in a body, if the query has none. The handler reports a body that
// cannot be parsed.
func (h *Handlers) placeByBody(c *web.Call, raw []byte, to *berth.Route) {
	if c.Datacenter != "" || !bytes.Contains(raw, []byte("atacenter")) {
		return
	}
	var body struct{ Datacenter string }
	if json.Unmarshal(raw, &body) == nil && body.Datacenter != "" && body.Datacenter != h.cfg.Datacenter {
		to.Datacenter = body.Datacenter
	}
}

// PlaceDeregistration sends a deregistration to the datacenter in its body. When it is about this agent's
// node, the agent removes the service or check first: otherwise its next sync would register it again.
func (h *Handlers) PlaceDeregistration(c *web.Call, to *berth.Route) error {
	raw, err := c.Body()
	if err != nil {
		return err
	}
	defer c.SetBody(raw)
	h.placeByBody(c, raw, to)
	if c.Datacenter != "" || to.Datacenter != "" {
		return nil
	}
	var d berth.Deregistration
	if json.Unmarshal(raw, &d) != nil || !strings.EqualFold(d.Node, h.cfg.NodeName) || d.Owner != "" {
		return nil
	}
	if d.CheckID != "" {
		d.ServiceID = "" // as in Deregister
	}
	if err := c.AskAuthorizer("node", web.VerbWrite, d.Node); err != nil {
		return err
	}
	if c.ResolveToken() == nil && h.mayForget(c, &d) && h.cfg.Agent.Forget(c.Ctx, &d) { // else the leader says why not
		c.Request.Header.Set(headerForgotten, "true")
	}
	return nil
}

// Datacenters answers GET /v1/catalog/datacenters.
func (h *Handlers) Datacenters(c *web.Call) (any, error) {
	return web.List(h.cfg.Store.Datacenters()), nil
}

// Nodes answers GET /v1/catalog/nodes.
func (h *Handlers) Nodes(c *web.Call) (any, error) {
	filter, err := web.NewFilter[apitypes.Node](c)
	if err != nil {
		return nil, err
	}
	nodes, err := web.Read(c, h.cfg.Store.Nodes)
	if err != nil {
		return nil, err
	}
	nodes = web.Visible(c, nodes, func(n *berth.Node) bool { return c.Reads(acl.Node, n.Name) })
	return selectRows(nodes, model.NewNode, filter, c.Addresses(h.cfg.Datacenter).Node)
}

// selectRows converts the rows that match. As in Consul, the filter sees addresses before their translation.
func selectRows[R, T any](rows []*R, convert func(*R) *T, filter *web.Filter[T], translate func(*R) *R) ([]*T, error) {
	out := make([]*T, 0, len(rows))
	for _, row := range rows {
		if filter != nil {
			if ok, err := filter.Match(convert(row)); err != nil {
				return nil, err
			} else if !ok {
				continue
			}
		}
		out = append(out, convert(translate(row)))
	}
	return out, nil
}

// Services answers GET /v1/catalog/services. With a filter, it lists only services that have a
// matching instance, and only the tags of matching instances.
func (h *Handlers) Services(c *web.Call) (any, error) {
	filter, err := web.NewFilter[apitypes.CatalogInstance](c)
	if err != nil {
		return nil, err
	}
	services, err := web.Read(c, h.cfg.Store.Services)
	if err != nil {
		return nil, err
	}
	out := make(map[string][]string, len(services))
	for name, tags := range services {
		if !c.Reads(acl.Service, name) {
			c.MarkFiltered()
			continue
		}
		found := true
		if filter != nil {
			if tags, found, err = h.filteredTags(c, name, filter); err != nil {
				return nil, err
			}
		}
		if found {
			out[name] = web.List(tags)
		}
	}
	if c.Partial && len(out) == 0 && filter == nil {
		c.LogEmptied()
	}
	return out, nil
}

// filteredTags returns the tags of the instances of a service that match; found tells whether any does.
func (h *Handlers) filteredTags(c *web.Call, name string, filter *web.Filter[apitypes.CatalogInstance]) (tags []string, found bool, err error) {
	q := c.Opts
	q.MinIndex, q.Near, q.Consistency = 0, "", berth.ConsistencyDefault // the read of the list has confirmed the leader
	entries, _, err := h.cfg.Store.Service(c.Ctx, name, q)
	if err != nil {
		return nil, false, err
	}
	union := map[string]bool{}
	for _, e := range model.VisibleEntries(c, entries) {
		ok, err := filter.Match(model.NewCatalogInstance(e))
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
func (h *Handlers) readEntries(c *web.Call) ([]*berth.HealthEntry, error) {
	entries, err := web.ReadBy(c, h.cfg.Store.Service, c.Tail)
	if err != nil {
		return nil, err
	}
	if c.Form.Get("peer") != "" { // berth has no peers, and local instances are not theirs
		entries = nil
	}
	return model.ReachableEntries(c, withTags(model.VisibleEntries(c, entries), c.Form.All("tag"))), nil
}

// withTags returns the entries that have all tags; the case does not matter.
func withTags(entries []*berth.HealthEntry, tags []string) []*berth.HealthEntry {
	if len(tags) == 0 || len(tags) == 1 && tags[0] == "" {
		return entries
	}
	return web.Where(entries, func(e *berth.HealthEntry) bool { return hasTags(e.Service.Tags, tags) })
}

func hasTags(have, want []string) bool {
	for _, w := range want {
		if w != "" && !slices.ContainsFunc(have, func(h string) bool { return strings.EqualFold(h, w) }) {
			return false
		}
	}
	return true
}

// Service answers GET /v1/catalog/service/<name>.
func (h *Handlers) Service(c *web.Call) (any, error) {
	filter, err := web.NewFilter[apitypes.CatalogInstance](c)
	if err != nil {
		return nil, err
	}
	entries, err := h.readEntries(c)
	if err != nil {
		return nil, err
	}
	return selectRows(entries, model.NewCatalogInstance, filter, c.Addresses(h.cfg.Datacenter).Entry)
}

// nodeServices reads the node that the path names, with the instances that match the filter; nil when
// the node does not exist.
func (h *Handlers) nodeServices(c *web.Call) (*apitypes.Node, []*apitypes.NodeService, error) {
	filter, err := web.NewFilter[apitypes.NodeService](c)
	if err != nil {
		return nil, nil, err
	}
	found, err := web.ReadBy(c, h.cfg.Store.Node, c.Tail)
	if err != nil || found == nil || found.Node == nil {
		return nil, nil, err
	}
	if !c.Reads(acl.Node, found.Node.Name) {
		c.MarkFiltered()
		return nil, nil, nil
	}
	services := web.Visible(c, found.Services, func(s *berth.ServiceInstance) bool { return c.Reads(acl.Service, s.Name) })
	view := c.Addresses(h.cfg.Datacenter)
	translate := func(s *berth.ServiceInstance) *berth.ServiceInstance { return view.Instance(found.Node, s) }
	instances, err := selectRows(services, model.NewNodeService, filter, translate)
	return model.NewNode(view.Node(found.Node)), instances, err
}

// Node answers GET /v1/catalog/node/<node>.
func (h *Handlers) Node(c *web.Call) (any, error) {
	found, instances, err := h.nodeServices(c)
	if err != nil {
		return nil, err
	}
	if found == nil {
		return web.JSONNull, nil
	}
	byID := make(map[string]*apitypes.NodeService, len(instances))
	for _, s := range instances {
		byID[s.ID] = s
	}
	return web.InPieces{Value: apitypes.CatalogNode{Node: found, Services: byID}}, nil
}

// NodeServices answers GET /v1/catalog/node-services/<node>.
func (h *Handlers) NodeServices(c *web.Call) (any, error) {
	found, instances, err := h.nodeServices(c)
	if err != nil {
		return nil, err
	}
	return web.InPieces{Value: struct {
		Node     *apitypes.Node
		Services []*apitypes.NodeService
	}{found, instances}}, nil
}

// registrationBody is a catalog registration as clients send it.
type registrationBody struct {
	berth.Registration
	Service  *model.InstanceBody
	Check    *model.CatalogCheckBody
	Checks   []*model.CatalogCheckBody
	Locality json.RawMessage
	PeerName string
}

func (b *registrationBody) registration() *berth.Registration {
	r := b.Registration
	if b.Service != nil {
		r.Service = b.Service.ToInstance()
	}
	if b.Check != nil {
		r.Check = b.Check.ToCheck()
	}
	for _, c := range b.Checks {
		if c != nil {
			r.Checks = append(r.Checks, c.ToCheck())
		}
	}
	return &r
}
