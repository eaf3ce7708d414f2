package dnsview

import (
	"context"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"

	"berth"
	"berth/internal/client"
	"berth/internal/wanaddr"
	"berth/store"
)

// remote answers DNS questions about other datacenters and prepared queries. It asks this agent's own API, which forwards the
// question.
type remote struct {
	agent *client.Client // asks with the rights of an agent
	user  *client.Client // asks with those of a token
	now   *atomic.Pointer[dnsRights]

	store            *store.Store
	node, datacenter string
	translate        bool
}

// addresses returns the view in which DNS gets the rows of a datacenter.
func (r *remote) addresses(dc string) wanaddr.View {
	if r.translate && !strings.EqualFold(dc, r.datacenter) {
		return wanaddr.DNS
	}
	return wanaddr.Registered
}

// Service returns all instances of a service of another datacenter.
func (r *remote) Service(ctx context.Context, dc, name string) ([]*berth.HealthEntry, error) {
	var out []*berth.HealthEntry
	err := r.get(ctx, "/v1/health/service/"+url.PathEscape(name), url.Values{"dc": {dc}, "stale": {""}}, &out)
	for i, e := range out {
		if e.Service != nil && e.Node != nil {
			e.Service.Node = e.Node.Name
		}
		out[i] = r.addresses(dc).Entry(e)
	}
	return out, err
}

// Node returns a node of another datacenter, nil when it does not exist.
func (r *remote) Node(ctx context.Context, dc, name string) (*berth.Node, error) {
	var out *struct{ Node *berth.Node }
	err := r.get(ctx, "/v1/catalog/node/"+url.PathEscape(name), url.Values{"dc": {dc}, "stale": {""}}, &out)
	if out == nil {
		return nil, err
	}
	return r.addresses(dc).Node(out.Node), err
}

// queryServer has a server execute a prepared query for the client at source.
func (r *remote) queryServer(ctx context.Context, dc, name string, source netip.Addr) (*berth.QueryResult, error) {
	var out berth.QueryResult
	q := url.Values{"stale": {""}}
	if dc != "" {
		q.Set("dc", dc)
	}
	if err := r.get(client.OnBehalfOf(ctx, source), "/v1/query/"+url.PathEscape(name)+"/execute", q, &out); err != nil {
		return nil, err
	}
	for i, e := range out.Nodes {
		out.Nodes[i] = r.addresses(out.Datacenter).Entry(e)
	}
	return &out, nil
}

func (r *remote) get(ctx context.Context, path string, q url.Values, out any) error {
	q.Set("untranslated", "") // the API would translate only one address, and DNS needs both families
	self := r.agent
	if own := r.now.Load(); own != nil {
		user := *r.user
		user.Token, self = own.secret, &user
	}
	if err := self.Get(ctx, path, q, out); err != nil {
		return client.AsOwn(err)
	}
	return nil
}
