package httpapi

import (
	"fmt"
	"maps"
	"runtime"
	"strconv"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/limits"
	"berth/internal/version"
)

// Self describes this agent.
type Self struct {
	NodeName          string
	NodeID            string
	Datacenter        string
	PrimaryDatacenter string
	Server            bool
	Version           string // "1.21.4"
	Revision          string
	BuildDate         string // RFC 3339
	NodeMeta          map[string]string
	DebugConfig       any // the running configuration without secrets
}

// agentSelf answers GET /v1/agent/self.
func agentSelf(c *call) (any, error) {
	self := &c.s.cfg.Self
	type config struct {
		Datacenter        string
		PrimaryDatacenter string
		NodeName          string
		NodeID            string
		Revision          string
		Server            bool
		Version           string
		BuildDate         string
	}
	debug := self.DebugConfig
	if debug == nil {
		debug = struct{}{}
	}
	meta := maps.Clone(dict(self.NodeMeta))
	meta["consul-network-segment"] = ""
	meta[berth.MetaNodeVersion] = self.Version
	return struct {
		Config      config
		DebugConfig any
		Coord       *berth.Coordinate
		Member      berth.Member
		Stats       map[string]map[string]string
		Meta        map[string]string
	}{
		Config: config{Datacenter: self.Datacenter, PrimaryDatacenter: self.PrimaryDatacenter, NodeName: self.NodeName, NodeID: self.NodeID,
			Revision: self.Revision, Server: self.Server, Version: self.Version, BuildDate: self.BuildDate},
		DebugConfig: debug,
		Coord:       c.s.cfg.Store.Coordinate(),
		Member:      c.s.cfg.Store.LocalMember(),
		Stats:       agentStats(c),
		Meta:        meta,
	}, nil
}

// agentStats returns the figures of the store, the agent and the Go runtime.
func agentStats(c *call) map[string]map[string]string {
	self := &c.s.cfg.Self
	out := make(map[string]map[string]string)
	maps.Copy(out, c.s.cfg.Store.Stats())
	out["runtime"] = map[string]string{
		"arch":       runtime.GOARCH,
		"cpu_count":  strconv.Itoa(runtime.NumCPU()),
		"goroutines": strconv.Itoa(runtime.NumGoroutine()),
		"max_procs":  strconv.Itoa(runtime.GOMAXPROCS(0)),
		"os":         runtime.GOOS,
		"version":    runtime.Version(),
	}
	out["build"] = map[string]string{"revision": self.Revision[:min(8, len(self.Revision))], "version": self.Version, "version_metadata": "", "prerelease": ""}
	// Clients read "version" as Consul's, so berth's own build has keys of its own.
	out["build"]["berth_version"], out["build"]["berth_commit"] = self.Revision, version.Commit()
	checks := c.s.cfg.Agent.Checks()
	ttls := 0
	for _, k := range checks {
		if k.Type == berth.CheckTTL {
			ttls++
		}
	}
	out["agent"] = map[string]string{
		"check_monitors": strconv.Itoa(len(checks) - ttls),
		"check_ttls":     strconv.Itoa(ttls),
		"checks":         strconv.Itoa(len(checks)),
		"services":       strconv.Itoa(len(c.s.cfg.Agent.Services())),
	}
	if x := c.s.cfg.Explainer; x != nil {
		out["docker"] = map[string]string{"engine": x.Engine()}
	}
	return out
}

// agentVersion answers GET /v1/agent/version.
func agentVersion(c *call) (any, error) {
	self := &c.s.cfg.Self
	return struct{ SHA, BuildDate, HumanVersion, FIPS string }{self.Revision, self.BuildDate, self.Version, ""}, nil
}

// agentMembers answers GET /v1/agent/members.
func agentMembers(c *call) (any, error) {
	wan := c.form.get("wan") != ""
	switch segment := c.form.get("segment"); {
	case segment != "" && segment != "_all" && wan:
		return nil, berth.Invalid("Cannot provide a segment with wan=true")
	case segment != "" && segment != "_all":
		return nil, berth.Rejected(fmt.Sprintf("Segment %q does not exist: network segments are a Consul Enterprise feature", segment))
	}
	filter, err := newFilter[berth.Member](c)
	if err != nil {
		return nil, err
	}
	members := visible(c, c.s.cfg.Store.Members(wan), func(m berth.Member) bool { return c.reads(acl.Node, m.Name) })
	out := make([]*berth.Member, len(members))
	for i := range members {
		out[i] = &members[i]
		out[i].Tags = dict(out[i].Tags)
	}
	return filter.apply(out)
}

// agentMaintenance answers PUT /v1/agent/maintenance.
func agentMaintenance(c *call) (any, error) {
	m, err := maintenanceParams(c)
	if err != nil {
		return nil, err
	}
	return nil, c.s.cfg.Agent.NodeMaintenance(c.ctx, m)
}

// Limits of for=, the duration of a maintenance.
const (
	minMaintenance = time.Second
	maxMaintenance = 30 * 24 * time.Hour
)

// maintenanceParams reads enable, reason and for. It returns nil for the end of a maintenance.
func maintenanceParams(c *call) (*berth.Maintenance, error) {
	if !c.form.has("enable") {
		return nil, berth.Invalid("Missing value for enable")
	}
	v, lasts := c.form.get("enable"), c.form.get("for")
	on, err := strconv.ParseBool(v)
	switch {
	case err != nil:
		return nil, berth.Invalid(fmt.Sprintf("Invalid value for enable: %q", v))
	case !on && lasts != "":
		return nil, berth.Invalid("for= is how long a maintenance lasts: use it with enable=true")
	case !on:
		return nil, nil
	}
	m := &berth.Maintenance{Reason: c.form.get("reason")}
	if err := limits.CheckText("reason", m.Reason, limits.LongText); err != nil {
		return nil, overLimit(err)
	}
	if lasts == "" {
		return m, nil
	}
	if m.For, err = time.ParseDuration(lasts); err != nil || m.For < minMaintenance || m.For > maxMaintenance {
		return nil, berth.Invalid(fmt.Sprintf("Invalid duration for=%q: use 1s to 720h (30 days), such as 30m", lasts))
	}
	return m, nil
}
