package queryapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
	"berth/internal/limits"
	"berth/internal/setting"
)

// preparedQuery is the JSON of a prepared query, with members that only Consul Enterprise uses.
type preparedQuery struct {
	ID          string
	Name        string
	Session     string
	Token       string
	Template    berth.QueryTemplate
	Service     serviceQuery
	DNS         berth.QueryDNSOptions
	CreateIndex uint64
	ModifyIndex uint64
}

type serviceQuery struct {
	Service        string
	SamenessGroup  string
	Failover       queryFailover
	OnlyPassing    bool
	IgnoreCheckIDs []string
	Near           string
	Tags           []string
	NodeMeta       map[string]string
	ServiceMeta    map[string]string
	Connect        bool
	Peer           string
}

type queryFailover struct {
	NearestN    int
	Datacenters []string
	Targets     []queryTarget
}

type queryTarget struct {
	Peer       string
	Datacenter string
	Partition  string `json:",omitempty"` // clients send Partition and Namespace, but empty
	Namespace  string `json:",omitempty"`
}

// failover refuses targets that are not datacenters.
func (f *queryFailover) failover() (berth.QueryFailover, error) {
	out := berth.QueryFailover{NearestN: f.NearestN, Datacenters: f.Datacenters}
	for _, t := range f.Targets {
		if t.Peer != "" || t.Partition != "" || t.Namespace != "" {
			return out, berth.Invalid("Failover targets can only be datacenters: peers, partitions and namespaces are not supported")
		}
		out.Targets = append(out.Targets, berth.QueryFailoverTarget{Datacenter: t.Datacenter})
	}
	return out, nil
}

func newFailover(f berth.QueryFailover) queryFailover {
	out := queryFailover{NearestN: f.NearestN, Datacenters: f.Datacenters}
	for _, t := range f.Targets {
		out.Targets = append(out.Targets, queryTarget{Peer: t.Peer, Datacenter: t.Datacenter})
	}
	return out
}

func newPreparedQuery(c *web.Call, q *berth.PreparedQuery) *preparedQuery {
	s, token := q.Service, q.Token
	if token != "" && !c.ManagesTokens() {
		token = model.HiddenSecret
	}
	return &preparedQuery{ID: q.ID, Name: q.Name, Session: q.Session, Token: token, Template: q.Template, DNS: q.DNS,
		CreateIndex: q.CreateIndex, ModifyIndex: q.ModifyIndex,
		Service: serviceQuery{Service: s.Service, Failover: newFailover(s.Failover), OnlyPassing: s.OnlyPassing, IgnoreCheckIDs: s.IgnoreCheckIDs,
			Near: s.Near, Tags: s.Tags, NodeMeta: s.NodeMeta, ServiceMeta: s.ServiceMeta, Connect: s.Connect}}
}

func (b *preparedQuery) query() (*berth.PreparedQuery, error) {
	s := b.Service
	switch {
	case s.SamenessGroup != "":
		return nil, berth.Invalid("Sameness groups are a Consul Enterprise feature")
	case s.Peer != "" || s.Connect:
		return nil, berth.Invalid("Service mesh queries (Peer, Connect) are not supported")
	}
	failover, err := s.Failover.failover()
	if err != nil {
		return nil, err
	}
	q := &berth.PreparedQuery{ID: b.ID, Name: b.Name, Session: b.Session, Token: b.Token, Template: b.Template, DNS: b.DNS,
		Service: berth.ServiceQuery{Service: s.Service, Failover: failover, OnlyPassing: s.OnlyPassing, IgnoreCheckIDs: s.IgnoreCheckIDs,
			Near: s.Near, Tags: s.Tags, NodeMeta: s.NodeMeta, ServiceMeta: s.ServiceMeta}}
	if err := checkQuery(q); err != nil {
		return nil, berth.Rejected("Invalid prepared query: " + err.Error())
	}
	return q, nil
}

// checkQuery refuses a definition that could never be executed.
func checkQuery(q *berth.PreparedQuery) error {
	if err := q.Validate(); err != nil {
		return err
	}
	if _, err := limits.Regexp(q.Template.Regexp); err != nil {
		return fmt.Errorf("Bad Template.Regexp '%s': %w", q.Template.Regexp, err) // clients match this text
	}
	if err := limitQuery(q); err != nil {
		return err
	}
	if err := checkTemplate(q); err != nil {
		return err
	}
	if ttl := q.DNS.TTL; ttl != "" {
		if d, err := time.ParseDuration(ttl); err != nil || d < 0 {
			return fmt.Errorf("Bad DNS TTL '%s', must be a duration that is not negative", ttl) // clients match this text
		}
	}
	return nil
}

// maxPlaceholders bounds what a template expands to: each placeholder can become the whole name.
const maxPlaceholders = 100

// limitQuery refuses a definition whose execution would cost much more than its result.
func limitQuery(q *berth.PreparedQuery) error {
	s := &q.Service
	placeholders := 0
	for _, text := range append(templateTexts(s), s.IgnoreCheckIDs...) {
		placeholders += strings.Count(text, "${")
	}
	for _, target := range s.Failover.Targets {
		placeholders += strings.Count(target.Datacenter, "${")
	}
	return cmp.Or(
		limits.CheckCount("Tags", len(s.Tags), web.MaxSelectors),
		limits.CheckCount("Failover", len(s.Failover.Datacenters)+len(s.Failover.Targets), web.MaxSelectors),
		limits.CheckCount("the list of placeholders", placeholders, maxPlaceholders))
}

// templateTexts returns the texts in which a template may have placeholders.
func templateTexts(s *berth.ServiceQuery) []string {
	return slices.Concat([]string{s.Service, s.Near}, s.Tags, s.Failover.Datacenters,
		slices.Collect(maps.Values(s.NodeMeta)), slices.Collect(maps.Values(s.ServiceMeta)))
}

// checkTemplate refuses a template with a wrong placeholder.
func checkTemplate(q *berth.PreparedQuery) error {
	if q.Template.Type == "" {
		return nil
	}
	for _, t := range templateTexts(&q.Service) {
		if _, err := berth.ExpandTemplate(t, func(string, int) string { return "" }); err != nil {
			return err
		}
	}
	return nil
}

func errQueryNotFound() error { return web.StatusError(http.StatusNotFound, "Query not found") }

// List answers GET /v1/query.
func (h *Handlers) List(c *web.Call) (any, error) {
	queries, err := web.Read(c, h.cfg.Store.Queries)
	if err != nil {
		return nil, err
	}
	queries = slices.DeleteFunc(slices.Clone(queries), setting.Is) // they have routes and permissions of their own
	queries = web.Visible(c, queries, func(q *berth.PreparedQuery) bool {
		if !hasRule(q) {
			return c.ManagesTokens()
		}
		return c.Reads(acl.Query, q.Name)
	})
	return web.Convert(queries, func(q *berth.PreparedQuery) *preparedQuery { return newPreparedQuery(c, q) }), nil
}

// Create answers POST /v1/query.
func (h *Handlers) Create(c *web.Call) (any, error) {
	var body preparedQuery
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	if body.ID != "" {
		return nil, berth.Rejected("ID must be empty when creating a new prepared query")
	}
	q, err := body.query()
	if err != nil {
		return nil, err
	}
	if err := c.AskAuthorizer("query", web.VerbWrite, q.Name); err != nil {
		return nil, err
	}
	if _, err := h.mayChangeQuery(c, q); err != nil {
		return nil, err
	}
	id, err := h.cfg.Store.QueryApply(c.Ctx, "create", q)
	if err != nil {
		return nil, err
	}
	return apitypes.Created{ID: id}, nil
}

// hasRule tells whether rules can be about a query. One without a name belongs to a session, and its ID is known only to who made it.
func hasRule(q *berth.PreparedQuery) bool { return q.Name != "" || q.Template.Type != "" }

// mayChangeQuery judges by the name that a query gets, and by the one that it has.
func (h *Handlers) mayChangeQuery(c *web.Call, q *berth.PreparedQuery) (known bool, err error) {
	if q.Token == model.HiddenSecret {
		return false, berth.Rejected("Token is " + model.HiddenSecret + ": send the secret again, or leave the token out")
	}
	if q.Session != "" && !hasRule(q) { // everybody may write this, but not for a session that does not exist
		s, _, err := h.cfg.Store.Session(c.Ctx, q.Session, berth.QueryOptions{})
		if err != nil {
			return false, err
		}
		if s == nil {
			return false, berth.Rejected(fmt.Sprintf("invalid session %q", q.Session))
		}
	}
	both := []*berth.PreparedQuery{q}
	if q.ID != "" {
		old, _, err := h.cfg.Store.Query(c.Ctx, q.ID, berth.QueryOptions{})
		if err != nil {
			return false, err
		}
		if known = old != nil; known {
			both = append(both, old)
		}
	}
	if slices.ContainsFunc(both, setting.Is) {
		return known, berth.Invalid("This ID is reserved for a failover or a domain: use `berth failover` or `berth domain`")
	}
	for _, one := range both {
		if hasRule(one) {
			if err := c.May(acl.Query, acl.Write, one.Name); err != nil {
				return known, err
			}
		}
	}
	return known, nil
}

// Get answers GET /v1/query/<id>, /v1/query/<id or name>/execute and .../explain.
func (h *Handlers) Get(c *web.Call) (any, error) {
	name := strings.TrimSuffix(strings.TrimSuffix(c.Tail, "/execute"), "/explain")
	if err := limits.CheckText("the name", name, limits.Text); err != nil { // a template repeats it
		return nil, web.OverLimit(err)
	}
	if name, ok := strings.CutSuffix(c.Tail, "/execute"); ok {
		return web.Confirmed(func(c *web.Call) (any, error) { return h.queryExecute(c, name) })(c)
	}
	if name, ok := strings.CutSuffix(c.Tail, "/explain"); ok {
		return h.queryExplain(c, name)
	}
	q, err := web.ReadBy(c, h.cfg.Store.Query, c.Tail)
	if err != nil {
		return nil, err
	}
	if q == nil || setting.Is(q) {
		return nil, errQueryNotFound()
	}
	if hasRule(q) {
		if err := c.May(acl.Query, acl.Read, q.Name); err != nil {
			return nil, err
		}
	}
	return []*preparedQuery{newPreparedQuery(c, q)}, nil
}

// Change answers PUT and DELETE /v1/query/<id>.
func (h *Handlers) Change(c *web.Call) (any, error) {
	if c.Request.Method == http.MethodDelete {
		return h.queryDelete(c)
	}
	return h.queryUpdate(c)
}

func (h *Handlers) queryUpdate(c *web.Call) (any, error) {
	var body preparedQuery
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	body.ID = c.Tail
	q, err := body.query()
	if err != nil {
		return nil, err
	}
	if _, err := h.mayChangeQuery(c, q); err != nil {
		return nil, err
	}
	_, err = h.cfg.Store.QueryApply(c.Ctx, "update", q)
	return nil, err
}

func (h *Handlers) queryDelete(c *web.Call) (any, error) {
	q := &berth.PreparedQuery{ID: c.Tail}
	if known, err := h.mayChangeQuery(c, q); err != nil || !known {
		return nil, err
	}
	_, err := h.cfg.Store.QueryApply(c.Ctx, "delete", q)
	return nil, err
}

func (h *Handlers) queryExecute(c *web.Call, name string) (any, error) {
	limit := 0
	if v := c.Form.Get("limit"); v != "" {
		n, err := strconv.Atoi(v)
		if err != nil || n < 0 {
			return nil, berth.Rejected(fmt.Sprintf("Bad limit: %q is not a number above 0", v))
		}
		limit = n
	}
	if on, err := c.Form.Flag("connect"); on || err != nil {
		return nil, berth.Invalid("Service mesh queries (?connect) are not supported")
	}
	var meta berth.QueryMeta
	result, err := web.Read(c, func(ctx context.Context, _ berth.QueryOptions) (*berth.QueryResult, berth.QueryMeta, error) {
		r, m, err := h.cfg.Store.QueryExecute(ctx, name, model.QuerySource(c), limit)
		meta = m
		return r, m, err
	})
	if err != nil {
		return nil, err
	}
	if result == nil {
		return nil, errQueryNotFound()
	}
	if err := h.useQueryToken(c, name); err != nil {
		return nil, err
	}
	nodes := model.VisibleEntries(c, result.Nodes)
	if result.Datacenter != h.cfg.Datacenter && !c.Rights.Off {
		if nodes, err = h.visibleThere(c, result.Datacenter, result.Service, nodes); err != nil {
			return nil, err
		}
	}
	nodes = web.Convert(nodes, c.Addresses(result.Datacenter).Entry)
	meta.Index = max(meta.Index, 1)
	return web.InPieces{Value: struct {
		Service    string
		Nodes      model.HealthList
		DNS        berth.QueryDNSOptions
		Datacenter string
		PeerName   string
		Failovers  int
		*apitypes.QueryMeta
	}{result.Service, nodes, result.DNS, result.Datacenter, "", result.Failovers,
		c.QueryMeta(meta, string(c.Opts.Consistency))}}, nil
}

// useQueryToken judges the rest of the request by the token that the query itself has, if any.
func (h *Handlers) useQueryToken(c *web.Call, name string) error {
	q, err := h.cfg.Store.QueryExplain(c.Ctx, name)
	if err != nil || q == nil || q.Token == "" {
		return err
	}
	c.Secret = q.Token
	return c.ResolveToken()
}

// visibleThere returns the instances that the token may also read in their own datacenter: some tokens and policies do not hold there.
func (h *Handlers) visibleThere(c *web.Call, dc, service string, entries []*berth.HealthEntry) ([]*berth.HealthEntry, error) {
	w, err := model.RemoteHealth(c, h.cfg.Store, dc, service)
	if err != nil {
		return nil, err
	}
	var there []apitypes.HealthEntry
	if w.Status == http.StatusOK {
		if err := json.Unmarshal(w.Body.Bytes(), &there); err != nil {
			return nil, fmt.Errorf("instances in datacenter %s: %w", dc, err)
		}
	} // else the token is unknown there
	known := map[[2]string]bool{}
	for _, e := range there {
		known[[2]string{e.Node.Node, e.Service.ID}] = true
	}
	return web.Visible(c, entries, func(e *berth.HealthEntry) bool { return known[[2]string{e.Node.Name, e.Service.ID}] }), nil
}

func (h *Handlers) queryExplain(c *web.Call, name string) (any, error) {
	_, meta, err := h.cfg.Store.Query(c.Ctx, name, c.LookupOptions()) // confirms the leader, or tells the age of the state
	if err != nil {
		return nil, err
	}
	q, err := h.cfg.Store.QueryExplain(c.Ctx, name)
	if err != nil {
		return nil, err
	}
	if q == nil {
		return nil, errQueryNotFound()
	}
	if hasRule(q) {
		if err := c.May(acl.Query, acl.Read, q.Name); err != nil {
			return nil, err
		}
	}
	meta.Index = max(q.ModifyIndex, 1)
	c.SetMeta(meta)
	return struct {
		Query *preparedQuery
		*apitypes.QueryMeta
	}{newPreparedQuery(c, q), c.QueryMeta(meta, string(c.Opts.Consistency))}, nil
}

// HasQuery reports whether the path names a prepared query.
func (h *Handlers) HasQuery(c *web.Call) (bool, error) {
	name := strings.TrimSuffix(strings.TrimSuffix(c.Tail, "/execute"), "/explain")
	q, err := h.cfg.Store.QueryExplain(c.Ctx, name)
	// The error is "not found". A template for all names would match a stray slash as well.
	return err == nil && q != nil && (q.Name != "" || name == strings.Trim(name, "/")), nil
}
