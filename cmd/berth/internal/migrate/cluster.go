package migrate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/backoff"
	"berth/internal/client"
)

// The names of the two clusters, in marks and in the names of nodes.
const (
	consulName = "consul"
	berthName  = "berth"
)

const (
	requestTimeout = 15 * time.Second // Consul holds a request for 7 s during an election
	parallel       = 4                // requests to one cluster
)

// cluster is the HTTP API of one of the two clusters.
type cluster struct {
	name string
	api  *client.Client

	// dropsAddresses is set once a transaction has stored an instance without its tagged addresses,
	// as those of Consul up to 1.20 do.
	dropsAddresses *atomic.Bool
}

func newCluster(name string, api *client.Client) cluster {
	return cluster{name, api, new(atomic.Bool)}
}

// title is the name of a cluster in messages.
func title(name string) string {
	if name == consulName {
		return "Consul"
	}
	return name
}

// get refuses a response from which ACLs may have removed entries: the mirror would take them for
// deregistered, and remove their copies.
func (c cluster) get(ctx context.Context, path string, query url.Values, out any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := c.api.Open(ctx, http.MethodGet, path, query, nil)
	if err != nil {
		return c.explain(err)
	}
	defer resp.Body.Close()
	// Without a token the response does not say whether it was filtered.
	anonymous := c.api.Token == "" && resp.Header.Get("X-Consul-Default-Acl-Policy") == "deny"
	if anonymous || resp.Header.Get("X-Consul-Results-Filtered-By-Acls") == "true" {
		return c.errHidden()
	}
	if err := json.NewDecoder(resp.Body).Decode(out); err != nil {
		return fmt.Errorf("cannot read the response to %s: %w", path, err)
	}
	return nil
}

// explain replaces the client's advice, which is for berth's own agent.
func (c cluster) explain(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("no response in %v, does the cluster have a leader? %w", requestTimeout, err)
	}
	if dial := new(net.OpError); c.name == consulName && errors.As(err, &dial) {
		return fmt.Errorf("no agent answers at ADDRESS: %w", dial)
	}
	return err
}

func (c cluster) errHidden() error {
	return errors.New("ACLs hide a part of the catalog: " + c.tokenRemedy())
}

func (c cluster) tokenRemedy() string {
	flag := "-token-file"
	if c.name == consulName {
		flag = "-consul-token-file"
	}
	return fmt.Sprintf("give %s a token that may read "+
		`node_prefix "" and service_prefix ""`, flag)
}

// fromLeader overrides discovery_max_stale: a stale read could bring back what was deregistered.
func fromLeader() url.Values { return url.Values{"leader": {""}} }

// read returns the catalog. No public endpoint has it in one piece, so the order matters. An
// instance is read together with its checks, or it could look healthy without them. Nodes come
// last, so that one which is deregistered meanwhile is missing as a whole.
func (c cluster) read(ctx context.Context) (_ *catalog, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("read %s's catalog: %w", title(c.name), err)
		}
	}()
	entries, skipped, err := c.readInstances(ctx)
	if err != nil {
		return nil, err
	}
	var (
		checks  []check
		rows    []nodeRow
		members []berth.Member
		leader  string
	)
	ofNodes := fromLeader()
	ofNodes.Set("filter", `ServiceID == ""`)
	if err := c.get(ctx, "/v1/health/state/any", ofNodes, &checks); err != nil {
		return nil, err
	}
	if err := c.get(ctx, "/v1/catalog/nodes", fromLeader(), &rows); err != nil {
		return nil, err
	}
	if err := c.get(ctx, "/v1/agent/members", nil, &members); err != nil {
		return nil, err
	}
	if err := c.get(ctx, "/v1/status/leader", nil, &leader); err != nil {
		return nil, err
	}
	if len(members) == 0 { // an agent always knows itself
		return nil, c.errHidden()
	}
	cat := &catalog{name: c.name, nodes: map[string]*node{}, members: map[string]berth.MemberStatus{}}
	cat.dropsAddresses = c.dropsAddresses.Load()
	cat.skipped, cat.silentVersion = skipped, filtersSilently(members)
	cat.addNodes(rows, checks)
	cat.addInstances(entries)
	cat.addMembers(members, leader)
	return cat, nil
}

// entry is an element of /v1/health/service.
type entry struct {
	Node    struct{ Node string }
	Service readInstance
	Checks  []check
}

func (c cluster) readInstances(ctx context.Context) (_ []entry, skipped []string, err error) {
	var services map[string][]string
	if err := c.get(ctx, "/v1/catalog/services", fromLeader(), &services); err != nil {
		return nil, nil, err
	}
	names := slices.Collect(maps.Keys(services))
	entries := make([][]entry, len(names))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for i, name := range names {
		if !fitsInPath(name) {
			skipped = append(skipped, name)
			continue
		}
		group.Go(func() error {
			return c.get(ctx, "/v1/health/service/"+client.Segment(name), fromLeader(), &entries[i])
		})
	}
	err = group.Wait()
	return slices.Concat(entries...), skipped, err
}

func (c *catalog) addNodes(rows []nodeRow, checks []check) {
	for _, row := range rows {
		c.nodes[fold(row.Name)] = newNode(row)
	}
	for _, check := range checks {
		if n := c.nodes[fold(check.Node)]; n != nil && check.ServiceID == "" {
			n.checks[fold(check.CheckID)] = check
		}
	}
}

func (c *catalog) addInstances(entries []entry) {
	for _, e := range entries {
		n, s := c.nodes[fold(e.Node.Node)], e.Service.instance
		switch {
		case n == nil:
		case s.Kind != "":
			c.mesh = append(c.mesh, n.Name+"/"+s.ID)
		case s.Name == berth.ConsulServiceName:
			n.server = true
		default:
			s.checks = map[string]check{}
			for _, check := range e.Checks {
				if check.ServiceID != "" {
					s.checks[fold(check.CheckID)] = check
				}
			}
			n.instances[fold(s.ID)] = &s
			for _, field := range e.Service.dropped {
				c.dropped = append(c.dropped, s.Name+": "+field)
			}
		}
	}
	slices.Sort(c.mesh)
}

// addMembers also sets the identity. The leader's address alone would not do: every development
// agent has the same.
func (c *catalog) addMembers(members []berth.Member, leader string) {
	var servers []string
	for _, m := range members {
		c.members[fold(m.Name)] = m.Status
		c.datacenter = m.Tags["dc"]
		if m.Tags["role"] == "consul" && m.Status == berth.MemberAlive {
			servers = append(servers, m.Tags["id"])
		}
	}
	slices.Sort(servers)
	c.identity = leader + " " + strings.Join(servers, " ")
}

// checkBerth makes sure that the agent is not Consul's, which listens at the same default address.
func (c cluster) checkBerth(ctx context.Context) error {
	err := c.api.Get(ctx, "/v1/status/health", nil, nil)
	if client.HasStatus(err, http.StatusNotFound) {
		return errors.New("the agent at -http-addr is Consul's, or a berth older than 0.2.0: " +
			"name an agent of the new cluster by -http-addr or BERTH_HTTP_ADDR")
	}
	if status := new(client.StatusError); errors.As(err, &status) {
		return nil // the reads have the better message
	}
	return err
}

// watch calls changed after each change of the catalog, until ctx ends. The filters match nothing,
// because only the index counts. They also make the list of services wake for every instance.
func (c cluster) watch(ctx context.Context, changed func()) {
	var watchers sync.WaitGroup
	for path, filter := range map[string]string{
		"/v1/catalog/nodes":    `Node == ""`,
		"/v1/catalog/services": `ServiceName == ""`,
		"/v1/health/state/any": `Node == ""`,
	} {
		watchers.Go(func() {
			var index uint64
			for ctx.Err() == nil {
				_, next, err := c.api.Wait(ctx, path, client.Query("filter", filter), index)
				if err != nil || next != index {
					changed()
				}
				pause := minPause
				if index = next; err != nil || next == 0 {
					pause = retryPause // the next pass reports the error
				}
				_ = backoff.Sleep(ctx, pause)
			}
		})
	}
	watchers.Wait()
}

// clusters are the two clusters of a migration.
type clusters struct{ consul, berth cluster }

func newClusters(consul, berth *client.Client) clusters {
	return clusters{newCluster(consulName, consul), newCluster(berthName, berth)}
}

// read returns both catalogs. If only Consul's is unusable, it returns berth's with the error.
func (c clusters) read(ctx context.Context) (old, next *catalog, err error) {
	var oldErr error
	var reading sync.WaitGroup
	reading.Go(func() { old, oldErr = c.consul.read(ctx) })
	next, err = c.berth.read(ctx)
	reading.Wait()
	switch {
	case err != nil:
		return nil, nil, err
	case oldErr != nil:
		return nil, next, oldErr
	case old.identity == next.identity:
		return nil, next, errors.New("ADDRESS and -http-addr are agents of the same cluster: name a " +
			"Consul agent. If none is left, run `berth migrate status` and `cleanup` without ADDRESS")
	case old.datacenter != next.datacenter:
		return nil, next, fmt.Errorf("the datacenter is %q in Consul and %q in berth: "+
			"start the new cluster with the same datacenter", old.datacenter, next.datacenter)
	}
	return old, next, nil
}
