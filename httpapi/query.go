package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/client"
	"berth/internal/failover"
	"berth/internal/limits"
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

func newPreparedQuery(c *call, q *berth.PreparedQuery) *preparedQuery {
	s, token := q.Service, q.Token
	if token != "" && !c.managesTokens() {
		token = hiddenSecret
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
		limits.CheckCount("Tags", len(s.Tags), maxSelectors),
		limits.CheckCount("Failover", len(s.Failover.Datacenters)+len(s.Failover.Targets), maxSelectors),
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

func errQueryNotFound() error { return httpError(http.StatusNotFound, "Query not found") }

// queryList answers GET /v1/query.
func queryList(c *call) (any, error) {
	queries, err := read(c, c.s.cfg.Store.Queries)
	if err != nil {
		return nil, err
	}
	queries = slices.DeleteFunc(slices.Clone(queries), failover.Is) // they have routes and permissions of their own
	queries = visible(c, queries, func(q *berth.PreparedQuery) bool {
		if !hasRule(q) {
			return c.managesTokens()
		}
		return c.reads(acl.Query, q.Name)
	})
	return convert(queries, func(q *berth.PreparedQuery) *preparedQuery { return newPreparedQuery(c, q) }), nil
}

// queryCreate answers POST /v1/query.
func queryCreate(c *call) (any, error) {
	var body preparedQuery
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	if body.ID != "" {
		return nil, berth.Rejected("ID must be empty when creating a new prepared query")
	}
	q, err := body.query()
	if err != nil {
		return nil, err
	}
	if err := c.authorize("query", Write, q.Name); err != nil {
		return nil, err
	}
	if _, err := mayChangeQuery(c, q); err != nil {
		return nil, err
	}
	id, err := c.s.cfg.Store.QueryApply(c.ctx, "create", q)
	if err != nil {
		return nil, err
	}
	return struct{ ID string }{id}, nil
}

// hasRule tells whether rules can be about a query. One without a name belongs to a session, and its ID is known only to who made it.
func hasRule(q *berth.PreparedQuery) bool { return q.Name != "" || q.Template.Type != "" }

// mayChangeQuery judges by the name that a query gets, and by the one that it has.
func mayChangeQuery(c *call, q *berth.PreparedQuery) (known bool, err error) {
	if q.Token == hiddenSecret {
		return false, berth.Rejected("Token is " + hiddenSecret + ": send the secret again, or leave the token out")
	}
	if q.Session != "" && !hasRule(q) { // everybody may write this, but not for a session that does not exist
		s, _, err := c.s.cfg.Store.Session(c.ctx, q.Session, berth.QueryOptions{})
		if err != nil {
			return false, err
		}
		if s == nil {
			return false, berth.Rejected(fmt.Sprintf("invalid session %q", q.Session))
		}
	}
	both := []*berth.PreparedQuery{q}
	if q.ID != "" {
		old, _, err := c.s.cfg.Store.Query(c.ctx, q.ID, berth.QueryOptions{})
		if err != nil {
			return false, err
		}
		if known = old != nil; known {
			both = append(both, old)
		}
	}
	if slices.ContainsFunc(both, failover.Is) {
		return known, berth.Invalid("This ID is reserved for a failover: use `berth failover`")
	}
	for _, one := range both {
		if hasRule(one) {
			if err := c.may(acl.Query, acl.Write, one.Name); err != nil {
				return known, err
			}
		}
	}
	return known, nil
}

// queryGet answers GET /v1/query/<id>, /v1/query/<id or name>/execute and .../explain.
func queryGet(c *call) (any, error) {
	name := strings.TrimSuffix(strings.TrimSuffix(c.tail, "/execute"), "/explain")
	if err := limits.CheckText("the name", name, limits.Text); err != nil { // a template repeats it
		return nil, overLimit(err)
	}
	if name, ok := strings.CutSuffix(c.tail, "/execute"); ok {
		return queryExecute(c, name)
	}
	if name, ok := strings.CutSuffix(c.tail, "/explain"); ok {
		return queryExplain(c, name)
	}
	q, err := readBy(c, c.s.cfg.Store.Query, c.tail)
	if err != nil {
		return nil, err
	}
	if q == nil || failover.Is(q) {
		return nil, errQueryNotFound()
	}
	if hasRule(q) {
		if err := c.may(acl.Query, acl.Read, q.Name); err != nil {
			return nil, err
		}
	}
	return []*preparedQuery{newPreparedQuery(c, q)}, nil
}

// queryChange answers PUT and DELETE /v1/query/<id>.
func queryChange(c *call) (any, error) {
	if c.r.Method == http.MethodDelete {
		return queryDelete(c)
	}
	return queryUpdate(c)
}

func queryUpdate(c *call) (any, error) {
	var body preparedQuery
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	body.ID = c.tail
	q, err := body.query()
	if err != nil {
		return nil, err
	}
	if _, err := mayChangeQuery(c, q); err != nil {
		return nil, err
	}
	_, err = c.s.cfg.Store.QueryApply(c.ctx, "update", q)
	return nil, err
}

func queryDelete(c *call) (any, error) {
	q := &berth.PreparedQuery{ID: c.tail}
	if known, err := mayChangeQuery(c, q); err != nil || !known {
		return nil, err
	}
	_, err := c.s.cfg.Store.QueryApply(c.ctx, "delete", q)
	return nil, err
}

func queryExecute(c *call, name string) (any, error) {
	limit := 0
	if v := c.form.get("limit"); v != "" {
		n, err := strconv.Atoi(v)
		if err != nil || n < 0 {
			return nil, berth.Rejected(fmt.Sprintf("Bad limit: %q is not a number above 0", v))
		}
		limit = n
	}
	if on, err := c.form.flag("connect"); on || err != nil {
		return nil, berth.Invalid("Service mesh queries (?connect) are not supported")
	}
	var meta berth.QueryMeta
	result, err := read(c, func(ctx context.Context, _ berth.QueryOptions) (*berth.QueryResult, berth.QueryMeta, error) {
		r, m, err := c.s.cfg.Store.QueryExecute(ctx, name, querySource(c), limit)
		meta = m
		return r, m, err
	})
	if err != nil {
		return nil, err
	}
	if result == nil {
		return nil, errQueryNotFound()
	}
	if err := useQueryToken(c, name); err != nil {
		return nil, err
	}
	nodes := visibleEntries(c, result.Nodes)
	if result.Datacenter != c.s.cfg.Self.Datacenter && !c.rights.Off {
		if nodes, err = visibleThere(c, result.Datacenter, result.Service, nodes); err != nil {
			return nil, err
		}
	}
	meta.Index = max(meta.Index, 1)
	return inPieces{struct {
		Service    string
		Nodes      healthList
		DNS        berth.QueryDNSOptions
		Datacenter string
		PeerName   string
		Failovers  int
		*queryMeta
	}{result.Service, nodes, result.DNS, result.Datacenter, "", result.Failovers,
		c.queryMeta(meta, string(c.opts.Consistency))}}, nil
}

// useQueryToken judges the rest of the request by the token that the query itself has, if any.
func useQueryToken(c *call, name string) error {
	q, err := c.s.cfg.Store.QueryExplain(c.ctx, name)
	if err != nil || q == nil || q.Token == "" {
		return err
	}
	c.secret = q.Token
	return c.resolve()
}

// healthThere asks another datacenter for the instances of a service, with the request's token.
func healthThere(c *call, dc, service string) (*client.Recorder, error) {
	r := c.r.Clone(c.ctx)
	r.Method, r.URL = http.MethodGet, &url.URL{Path: "/v1/health/service/" + service, RawQuery: "stale&dc=" + url.QueryEscape(dc)}
	r.Header.Set("X-Consul-Token", c.secret)
	r.Header.Del("Accept-Encoding")
	r.Header.Del(headerVia) // this request begins here
	var w client.Recorder
	if !c.s.cfg.Store.Forward(&w, r, berth.Route{Datacenter: dc}) {
		return nil, berth.ErrNoPath
	}
	return &w, nil
}

// visibleThere returns the instances that the token may also read in their own datacenter: some tokens and policies do not hold there.
func visibleThere(c *call, dc, service string, entries []*berth.HealthEntry) ([]*berth.HealthEntry, error) {
	w, err := healthThere(c, dc, service)
	if err != nil {
		return nil, err
	}
	var there []healthEntry
	if w.Status == http.StatusOK {
		if err := json.Unmarshal(w.Body.Bytes(), &there); err != nil {
			return nil, fmt.Errorf("instances in datacenter %s: %w", dc, err)
		}
	} // else the token is unknown there
	known := map[[2]string]bool{}
	for _, e := range there {
		known[[2]string{e.Node.Node, e.Service.ID}] = true
	}
	return visible(c, entries, func(e *berth.HealthEntry) bool { return known[[2]string{e.Node.Name, e.Service.ID}] }), nil
}

func queryExplain(c *call, name string) (any, error) {
	q, err := c.s.cfg.Store.QueryExplain(c.ctx, name)
	if err != nil {
		return nil, err
	}
	if q == nil {
		return nil, errQueryNotFound()
	}
	if hasRule(q) {
		if err := c.may(acl.Query, acl.Read, q.Name); err != nil {
			return nil, err
		}
	}
	meta := berth.QueryMeta{Index: max(q.ModifyIndex, 1), KnownLeader: c.s.cfg.Store.Leader() != ""}
	c.setMeta(meta)
	return struct {
		Query *preparedQuery
		*queryMeta
	}{newPreparedQuery(c, q), c.queryMeta(meta, string(c.opts.Consistency))}, nil
}
