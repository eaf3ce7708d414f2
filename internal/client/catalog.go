package client

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/lookups"
	"berth/internal/proxied"
)

// Catalog has the calls for the nodes and services of a datacenter.
type Catalog struct{ c *Client }

// Catalog returns the calls for the catalog.
func (c *Client) Catalog() Catalog { return Catalog{c} }

// CatalogQuery selects and orders nodes or services. The zero value is all.
type CatalogQuery struct {
	Filter   string
	NodeMeta map[string]string
	Near     string // the node from which distances count
	Writable bool   // also what the token may drain, though it may not read the node
}

func (c CatalogQuery) values() url.Values {
	q := Query("filter", c.Filter, "near", c.Near, "writable", when(c.Writable, "true"))
	for _, k := range slices.Sorted(maps.Keys(c.NodeMeta)) {
		q.Add("node-meta", k+":"+c.NodeMeta[k])
	}
	return q
}

// Quote returns a string literal for a filter. The filters' language knows no escaped quotation marks.
func Quote(s string) string {
	q := strconv.Quote(s)
	return `"` + strings.ReplaceAll(q[1:len(q)-1], `\"`, `\x22`) + `"`
}

// Datacenters returns the known datacenters, nearest first. So the agent's own is the first.
func (c Catalog) Datacenters(ctx context.Context) ([]string, error) {
	return get[[]string](ctx, c.c, "/v1/catalog/datacenters", nil)
}

// Nodes returns the nodes.
func (c Catalog) Nodes(ctx context.Context, q CatalogQuery) ([]berth.Node, error) {
	return get[[]berth.Node](ctx, c.c, "/v1/catalog/nodes", q.values())
}

// Node returns a node with its instances, by its name or ID. It is nil for an unknown node.
func (c Catalog) Node(ctx context.Context, node string, q CatalogQuery) (*apitypes.CatalogNode, error) {
	return get[*apitypes.CatalogNode](ctx, c.c, "/v1/catalog/node/"+Segment(node), q.values())
}

// Services returns the tags of each service.
func (c Catalog) Services(ctx context.Context, q CatalogQuery) (map[string][]string, error) {
	return get[map[string][]string](ctx, c.c, "/v1/catalog/services", q.values())
}

// Service returns the instances of a service.
func (c Catalog) Service(ctx context.Context, service string, q CatalogQuery) ([]apitypes.CatalogInstance, error) {
	return get[[]apitypes.CatalogInstance](ctx, c.c, "/v1/catalog/service/"+Segment(service), q.values())
}

// Fleet returns all nodes with their instances and health.
func (c Catalog) Fleet(ctx context.Context) (apitypes.Fleet, error) {
	return get[apitypes.Fleet](ctx, c.c, "/v1/catalog/instances", nil)
}

// Containers returns those of all hosts whose name or ID begins with prefix.
func (c Catalog) Containers(ctx context.Context, prefix string) ([]apitypes.HostContainers, error) {
	return get[[]apitypes.HostContainers](ctx, c.c, "/v1/catalog/explain", Query("container", prefix))
}

// Changes returns the history since a duration or a time, newest first. about may name a service, node or container.
func (c Catalog) Changes(ctx context.Context, since, about string) ([]berth.HistoryEntry, error) {
	return get[[]berth.HistoryEntry](ctx, c.c, "/v1/catalog/changes", Query("since", since, "about", about))
}

// Lookups is Agent.Lookups for all hosts. Each gets timeout to respond, or the server's default for 0.
func (c Catalog) Lookups(ctx context.Context, service string, timeout time.Duration) ([]lookups.Host, error) {
	q := Query("service", service, "timeout", when(timeout != 0, timeout.String()))
	return get[[]lookups.Host](ctx, c.c, "/v1/catalog/lookups", q)
}

// Coordinates returns the network coordinates of the nodes.
func (c Catalog) Coordinates(ctx context.Context) ([]berth.NodeCoordinate, error) {
	return get[[]berth.NodeCoordinate](ctx, c.c, "/v1/coordinate/nodes", nil)
}

// WANCoordinates returns the network coordinates of the servers of all datacenters.
func (c Catalog) WANCoordinates(ctx context.Context) ([]berth.DatacenterCoordinates, error) {
	return get[[]berth.DatacenterCoordinates](ctx, c.c, "/v1/coordinate/datacenters", nil)
}

// WithFailedProofs is the query for the services whose proxy does not serve them somewhere.
var WithFailedProofs = CatalogQuery{Filter: fmt.Sprintf("%q in ServiceMeta", proxied.MetaUnproven)}

// WithHostNames is the query for the services that have host names.
var WithHostNames = CatalogQuery{Filter: fmt.Sprintf("%q in ServiceMeta or ServiceMeta[%q] matches %s",
	proxied.MetaScheme, berth.MetaNames, Quote(`\.( |=|$)`))}
