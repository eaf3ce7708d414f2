package web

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

// MaxSelectors bounds the tags and metadata by which a request selects: each is compared with those
// of every instance.
const MaxSelectors = 100

// ParseParams reads the parameters that all endpoints share.
func (c *Call) ParseParams() error {
	if err := c.refuseEnterprise(); err != nil {
		return err
	}
	c.Datacenter = c.Form.Get("datacenter")
	if c.Datacenter == "" {
		c.Datacenter = c.Form.Get("dc")
	}
	if c.Datacenter == c.shared.cfg.Datacenter {
		c.Datacenter = ""
	}
	c.Secret = c.Token()
	c.Opts.Token = c.Secret
	c.Opts.Live = c.Endpoint.Live && c.Datacenter == "" && c.Form.Has("live") && !c.Form.Has("consistent") &&
		c.shared.cfg.Exchanging()
	if c.Endpoint.Place != OnRead {
		return nil
	}
	for _, name := range []string{"tag", "node-meta"} {
		if err := limits.CheckCount(name, len(c.Form.All(name)), MaxSelectors); err != nil {
			return OverLimit(err)
		}
	}
	if err := c.ParseConsistency(); err != nil {
		return err
	}
	if c.Opts.Live {
		c.Opts.Consistency = berth.ConsistencyStale
		return c.parseNodeMeta() // no index tells when that state changes
	}
	var err error
	if c.Opts.MinIndex, c.Opts.MaxWait, err = c.IndexAndWait(); err != nil {
		return err
	}
	return c.parseNodeMeta()
}

// Token returns the token in the query or the headers of the request, or that of the agent that the client has asked.
func (c *Call) Token() string {
	if t := c.Form.Get("token"); t != "" {
		return t
	}
	if t := c.RequestHeader("X-Consul-Token"); t != "" {
		return t
	}
	scheme, value, ok := strings.Cut(strings.TrimSpace(c.RequestHeader("Authorization")), " ")
	if ok && strings.EqualFold(scheme, "bearer") {
		if t := strings.TrimSpace(value); t != "" {
			return t
		}
	}
	if c.shared.cfg.Tokens == nil || !c.Local {
		return ""
	}
	t := c.shared.cfg.Tokens.UserToken()
	if t != "" {
		c.Request.Header.Set(HeaderDefaultToken, "true")
	}
	return t
}

// HeaderDefaultToken is set when the client has sent no token and that of the agent counts. The client may not see its secret.
const HeaderDefaultToken = "X-Berth-Default-Token"

// Tenancy says which parameters of Consul Enterprise an endpoint refuses.
type Tenancy int

const (
	tenancyAll       Tenancy = iota // namespace and partition
	TenancyPartition                // partition; nodes have no namespace
	TenancyIgnored                  // none: they are ignored
)

// refuseEnterprise refuses parameters that select a namespace or partition, since berth has neither.
func (c *Call) refuseEnterprise() error {
	if c.Endpoint.Tenancy == TenancyIgnored {
		return nil
	}
	if c.Form.Get("partition") != "" {
		return berth.Invalid(`Invalid query parameter: "partition" - Partitions are a Consul Enterprise feature`)
	}
	if c.RequestHeader("X-Consul-Partition") != "" {
		return berth.Invalid(`Invalid header: "X-Consul-Partition" - Partitions are a Consul Enterprise feature`)
	}
	if c.Endpoint.Tenancy == TenancyPartition {
		return nil
	}
	if c.Form.Get("ns") != "" {
		return berth.Invalid(`Invalid query parameter: "ns" - Namespaces are a Consul Enterprise feature`)
	}
	if c.RequestHeader("X-Consul-Namespace") != "" {
		return berth.Invalid(`Invalid header: "X-Consul-Namespace" - Namespaces are a Consul Enterprise feature`)
	}
	return nil
}

// ParseConsistency decides the read mode from stale, consistent, leader, max_stale and cached.
func (c *Call) ParseConsistency() error {
	stale, consistent, leader := c.Form.Has("stale"), c.Form.Has("consistent"), c.Form.Has("leader")
	c.Opts.Consistency = berth.ConsistencyDefault
	if v := c.Form.Get("max_stale"); v != "" {
		d, err := time.ParseDuration(v)
		if err != nil {
			return berth.Invalid(fmt.Sprintf("Invalid max_stale value %q", v))
		}
		stale, c.MaxStale = true, d
	}
	if stale && consistent {
		return berth.Invalid("Cannot specify ?stale with ?consistent, conflicting semantics.")
	}
	if c.Form.Has("cached") && consistent {
		return berth.Invalid("Cannot specify ?cached with ?consistent, conflicting semantics.")
	}
	if d := c.shared.cfg.DiscoveryMaxStale; d > 0 && c.Endpoint.Discovery && !stale && !consistent && !leader {
		stale, c.MaxStale = true, d
	}
	switch {
	case consistent:
		c.Opts.Consistency = berth.ConsistencyConsistent
	case stale:
		c.Opts.Consistency = berth.ConsistencyStale
	}
	return c.parseCached()
}

// parseCached answers ?cached from this agent's replica, which serves as the cache. With must-revalidate
// or max-age=0 the leader answers.
func (c *Call) parseCached() error {
	if !c.Form.Has("cached") || !c.Endpoint.Cacheable || c.shared.cfg.NoCache {
		return nil
	}
	c.cached = true
	maxAge := time.Duration(-1)
	revalidate := false
	for directive := range strings.SplitSeq(strings.ToLower(c.RequestHeader("Cache-Control")), ",") {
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
	c.Opts.Consistency = berth.ConsistencyStale
	c.MaxStale = max(maxAge, 0)
	return nil
}

// IndexAndWait reads the parameters of a blocking query.
func (c *Call) IndexAndWait() (index uint64, wait time.Duration, err error) {
	if index, err = OptionalNumber(c.Form, "index"); err != nil {
		return 0, 0, berth.Invalid("Invalid index")
	}
	wait, err = c.WaitTime()
	return index, wait, err
}

// WaitTime is how long a blocking request may wait, within what is configured.
func (c *Call) WaitTime() (time.Duration, error) {
	d := c.shared.cfg.DefaultQueryTime
	if v := c.Form.Get("wait"); v != "" {
		var err error
		if d, err = time.ParseDuration(v); err != nil || d < 0 {
			return 0, berth.Invalid("Invalid wait time")
		}
		if d == 0 {
			d = c.shared.cfg.DefaultQueryTime
		}
	}
	return min(d, c.shared.cfg.MaxQueryTime), nil
}

// parseNodeMeta reads node-meta=key:value, which may be repeated.
func (c *Call) parseNodeMeta() error {
	for _, kv := range c.Form.All("node-meta") {
		key, value, _ := strings.Cut(kv, ":")
		if c.Opts.NodeMeta == nil {
			c.Opts.NodeMeta = make(map[string]string)
		}
		c.Opts.NodeMeta[key] = value
	}
	return nil
}

// Source returns the client's address: the first one in X-Forwarded-For, or that of the connection.
func Source(r *http.Request) netip.Addr {
	if v := r.Header.Get("X-Forwarded-For"); v != "" {
		first, _, _ := strings.Cut(v, ",")
		if a, err := netip.ParseAddr(strings.TrimSpace(first)); err == nil {
			return a.Unmap()
		}
	}
	return RemoteAddr(r)
}

// RemoteAddr returns the address of the connection's other end, or the zero Addr for unix sockets.
func RemoteAddr(r *http.Request) netip.Addr { return ClientOf(r.RemoteAddr) }

// LookupOptions are for a read that does not block.
func (c *Call) LookupOptions() berth.QueryOptions {
	return berth.QueryOptions{Consistency: c.Opts.Consistency, Token: c.Opts.Token}
}

// WaitOptions are for a read that begins now, and blocks for the rest of the request's wait.
func (c *Call) WaitOptions() berth.QueryOptions {
	q := c.Opts
	if q.MinIndex > 0 {
		q.MaxWait = max(q.MaxWait-time.Since(c.Began), time.Nanosecond) // 0 would be the default
	}
	return q
}

// IsRead reports whether a method only reads.
func IsRead(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// ClientOf returns the client's address, or the zero Addr for unix sockets, which have no limit.
func ClientOf(remote string) netip.Addr {
	ap, err := netip.ParseAddrPort(remote)
	if err != nil {
		return netip.Addr{}
	}
	return ap.Addr().Unmap().WithZone("")
}

// Arrived reports whether node= of a request that another agent passed on has led here.
func (c *Call) Arrived() bool { return !c.Local && c.Request.Header[headerTarget] != nil }
