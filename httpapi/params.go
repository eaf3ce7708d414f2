package httpapi

import (
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/limits"
)

// maxSelectors bounds the tags and metadata by which a request selects: each is compared with those
// of every instance.
const maxSelectors = 100

// parseParams reads the parameters that all endpoints share.
func (c *call) parseParams() error {
	if err := c.refuseEnterprise(); err != nil {
		return err
	}
	c.dc = c.form.get("datacenter")
	if c.dc == "" {
		c.dc = c.form.get("dc")
	}
	if c.dc == c.s.cfg.Self.Datacenter {
		c.dc = ""
	}
	c.secret = c.token()
	c.opts.Token = c.secret
	if c.endpoint.place != onRead {
		return nil
	}
	for _, name := range []string{"tag", "node-meta"} {
		if err := limits.CheckCount(name, len(c.form.all(name)), maxSelectors); err != nil {
			return overLimit(err)
		}
	}
	if err := c.parseConsistency(); err != nil {
		return err
	}
	var err error
	if c.opts.MinIndex, c.opts.MaxWait, err = c.indexAndWait(); err != nil {
		return err
	}
	return c.parseNodeMeta()
}

// token returns the token in the query or the headers of the request, or that of the agent that the client has asked.
func (c *call) token() string {
	if t := c.form.get("token"); t != "" {
		return t
	}
	if t := c.header("X-Consul-Token"); t != "" {
		return t
	}
	scheme, value, ok := strings.Cut(strings.TrimSpace(c.header("Authorization")), " ")
	if ok && strings.EqualFold(scheme, "bearer") {
		if t := strings.TrimSpace(value); t != "" {
			return t
		}
	}
	if c.s.cfg.Tokens == nil || !c.local {
		return ""
	}
	t := c.s.cfg.Tokens.UserToken()
	if t != "" {
		c.r.Header.Set(headerDefaultToken, "true")
	}
	return t
}

// headerDefaultToken is set when the client has sent no token and that of the agent counts. The client may not see its secret.
const headerDefaultToken = "X-Berth-Default-Token"

// tenancy says which parameters of Consul Enterprise an endpoint refuses.
type tenancy int

const (
	tenancyAll       tenancy = iota // namespace and partition
	tenancyPartition                // partition; nodes have no namespace
	tenancyIgnored                  // none: they are ignored
)

// refuseEnterprise refuses parameters that select a namespace or partition, since berth has neither.
func (c *call) refuseEnterprise() error {
	if c.endpoint.tenancy == tenancyIgnored {
		return nil
	}
	if c.form.get("partition") != "" {
		return berth.Invalid(`Invalid query parameter: "partition" - Partitions are a Consul Enterprise feature`)
	}
	if c.header("X-Consul-Partition") != "" {
		return berth.Invalid(`Invalid header: "X-Consul-Partition" - Partitions are a Consul Enterprise feature`)
	}
	if c.endpoint.tenancy == tenancyPartition {
		return nil
	}
	if c.form.get("ns") != "" {
		return berth.Invalid(`Invalid query parameter: "ns" - Namespaces are a Consul Enterprise feature`)
	}
	if c.header("X-Consul-Namespace") != "" {
		return berth.Invalid(`Invalid header: "X-Consul-Namespace" - Namespaces are a Consul Enterprise feature`)
	}
	return nil
}

// parseConsistency decides the read mode from stale, consistent, leader, max_stale and cached.
func (c *call) parseConsistency() error {
	stale, consistent, leader := c.form.has("stale"), c.form.has("consistent"), c.form.has("leader")
	c.opts.Consistency = berth.ConsistencyDefault
	if v := c.form.get("max_stale"); v != "" {
		d, err := time.ParseDuration(v)
		if err != nil {
			return berth.Invalid(fmt.Sprintf("Invalid max_stale value %q", v))
		}
		stale, c.maxStale = true, d
	}
	if stale && consistent {
		return berth.Invalid("Cannot specify ?stale with ?consistent, conflicting semantics.")
	}
	if c.form.has("cached") && consistent {
		return berth.Invalid("Cannot specify ?cached with ?consistent, conflicting semantics.")
	}
	if d := c.s.cfg.DiscoveryMaxStale; d > 0 && c.endpoint.discovery && !stale && !consistent && !leader {
		stale, c.maxStale = true, d
	}
	switch {
	case consistent:
		c.opts.Consistency = berth.ConsistencyConsistent
	case stale:
		c.opts.Consistency = berth.ConsistencyStale
	}
	return c.parseCached()
}

// parseCached answers ?cached from this agent's replica, which serves as the cache. With must-revalidate
// or max-age=0 the leader answers.
func (c *call) parseCached() error {
	if !c.form.has("cached") || !c.endpoint.cacheable || c.s.cfg.NoCache {
		return nil
	}
	c.cached = true
	maxAge := time.Duration(-1)
	revalidate := false
	for directive := range strings.SplitSeq(strings.ToLower(c.header("Cache-Control")), ",") {
		name, value, _ := strings.Cut(strings.TrimSpace(directive), "=")
		switch name {
		case "must-revalidate":
			revalidate = true
		case "max-age", "stale-if-error":
			n, err := strconv.ParseUint(value, 10, 31)
			if err != nil {
				return berth.Invalid("Invalid Cache-Control header.")
			}
			if name == "max-age" {
				maxAge = time.Duration(n) * time.Second
			}
		}
	}
	if revalidate || maxAge == 0 {
		return nil
	}
	c.opts.Consistency = berth.ConsistencyStale
	c.maxStale = max(maxAge, 0)
	return nil
}

// indexAndWait reads the parameters of a blocking query.
func (c *call) indexAndWait() (index uint64, wait time.Duration, err error) {
	if index, err = optionalNumber(c.form, "index"); err != nil {
		return 0, 0, berth.Invalid("Invalid index")
	}
	wait, err = c.wait()
	return index, wait, err
}

// wait is how long a blocking request may wait, within what is configured.
func (c *call) wait() (time.Duration, error) {
	d := c.s.cfg.DefaultQueryTime
	if v := c.form.get("wait"); v != "" {
		var err error
		if d, err = time.ParseDuration(v); err != nil || d < 0 {
			return 0, berth.Invalid("Invalid wait time")
		}
		if d == 0 {
			d = c.s.cfg.DefaultQueryTime
		}
	}
	return min(d, c.s.cfg.MaxQueryTime), nil
}

// parseNodeMeta reads node-meta=key:value, which may be repeated.
func (c *call) parseNodeMeta() error {
	for _, kv := range c.form.all("node-meta") {
		key, value, _ := strings.Cut(kv, ":")
		if c.opts.NodeMeta == nil {
			c.opts.NodeMeta = make(map[string]string)
		}
		c.opts.NodeMeta[key] = value
	}
	return nil
}

// route says where the request has to run.
func (c *call) route() berth.Route {
	route := berth.Route{Datacenter: c.dc}
	switch c.endpoint.place {
	case onNode:
		route.Node = c.form.get("node")
	case onWrite:
		route.Leader = true
	case onLeaderOrAgent:
		route.Leader = c.s.cfg.Store.Leader() != ""
	case onRead:
		route.Stale = c.opts.Consistency == berth.ConsistencyStale
		route.Leader = !route.Stale
		if route.Stale {
			route.MaxStale = c.maxStale
			route.Servers = !c.endpoint.discovery || c.form.has("near") // only servers have the coordinates for sorting
		}
	}
	return route
}

// source returns the client's address: the first one in X-Forwarded-For, or that of the connection.
func source(r *http.Request) netip.Addr {
	if v := r.Header.Get("X-Forwarded-For"); v != "" {
		first, _, _ := strings.Cut(v, ",")
		if a, err := netip.ParseAddr(strings.TrimSpace(first)); err == nil {
			return a.Unmap()
		}
	}
	return remoteAddr(r)
}

// remoteAddr returns the address of the connection's other end, or the zero Addr for unix sockets.
func remoteAddr(r *http.Request) netip.Addr { return clientOf(r.RemoteAddr) }
