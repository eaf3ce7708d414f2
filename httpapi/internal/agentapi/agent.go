package agentapi

import (
	"fmt"
	"maps"
	"runtime"
	"strconv"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
	"berth/internal/limits"
	"berth/internal/version"
)

// Self answers GET /v1/agent/self.
func (h *Handlers) Self(c *web.Call) (any, error) {
	self := &h.cfg.Self
	debug := self.DebugConfig
	if debug == nil {
		debug = struct{}{}
	}
	meta := maps.Clone(web.Dict(self.NodeMeta))
	meta["consul-network-segment"] = ""
	meta[berth.MetaNodeVersion] = self.Version
	return apitypes.AgentSelfOf[any]{
		Config: apitypes.AgentConfig{Datacenter: self.Datacenter, PrimaryDatacenter: self.PrimaryDatacenter, NodeName: self.NodeName, NodeID: self.NodeID,
			Revision: self.Revision, Server: self.Server, Version: self.Version, BuildDate: self.BuildDate},
		DebugConfig: debug,
		Coord:       h.cfg.Store.Coordinate(),
		Member:      h.cfg.Store.LocalMember(),
		Stats:       h.agentStats(c),
		Meta:        meta,
	}, nil
}

// agentStats returns the figures of the store, the agent and the Go runtime.
func (h *Handlers) agentStats(c *web.Call) map[string]map[string]string {
	self := &h.cfg.Self
	out := make(map[string]map[string]string)
	maps.Copy(out, h.cfg.Store.Stats())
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
	checks := h.cfg.Agent.Checks()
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
		"services":       strconv.Itoa(len(h.cfg.Agent.Services())),
	}
	if x := h.cfg.Explainer; x != nil {
		out["docker"] = map[string]string{"engine": x.Engine()}
		if connected := h.cfg.DockerConnected; connected != nil {
			out["docker"]["connected"] = strconv.FormatBool(connected())
		}
	}
	return out
}

// Version answers GET /v1/agent/version.
func (h *Handlers) Version(c *web.Call) (any, error) {
	self := &h.cfg.Self
	return apitypes.AgentVersion{SHA: self.Revision, BuildDate: self.BuildDate, HumanVersion: self.Version}, nil
}

// Members answers GET /v1/agent/members.
func (h *Handlers) Members(c *web.Call) (any, error) {
	wan := c.Form.Get("wan") != ""
	switch segment := c.Form.Get("segment"); {
	case segment != "" && segment != "_all" && wan:
		return nil, berth.Invalid("Cannot provide a segment with wan=true")
	case segment != "" && segment != "_all":
		return nil, berth.Rejected(fmt.Sprintf("Segment %q does not exist: network segments are a Consul Enterprise feature", segment))
	}
	filter, err := web.NewFilter[berth.Member](c)
	if err != nil {
		return nil, err
	}
	members := web.Visible(c, h.cfg.Store.Members(wan), func(m berth.Member) bool { return c.Reads(acl.Node, m.Name) })
	out := make([]*berth.Member, len(members))
	for i := range members {
		out[i] = &members[i]
		out[i].Tags = web.Dict(out[i].Tags)
	}
	return filter.Apply(out)
}

// Maintenance answers PUT /v1/agent/maintenance.
func (h *Handlers) Maintenance(c *web.Call) (any, error) {
	m, err := maintenanceParams(c)
	if err != nil {
		return nil, err
	}
	return nil, h.cfg.Agent.NodeMaintenance(c.Ctx, m)
}

// Limits of for=, the duration of a maintenance.
const (
	minMaintenance = time.Second
	maxMaintenance = 30 * 24 * time.Hour
)

// maintenanceParams reads enable, reason and for. It returns nil for the end of a maintenance.
func maintenanceParams(c *web.Call) (*berth.Maintenance, error) {
	if !c.Form.Has("enable") {
		return nil, berth.Invalid("Missing value for enable")
	}
	v, lasts := c.Form.Get("enable"), c.Form.Get("for")
	on, err := strconv.ParseBool(v)
	switch {
	case err != nil:
		return nil, berth.Invalid(fmt.Sprintf("Invalid value for enable: %q", v))
	case !on && lasts != "":
		return nil, berth.Invalid("for= is how long a maintenance lasts: use it with enable=true")
	case !on:
		return nil, nil
	}
	m := &berth.Maintenance{Reason: c.Form.Get("reason")}
	if err := limits.CheckText("reason", m.Reason, limits.LongText); err != nil {
		return nil, web.OverLimit(err)
	}
	if lasts == "" {
		return m, nil
	}
	if m.For, err = time.ParseDuration(lasts); err != nil || m.For < minMaintenance || m.For > maxMaintenance {
		return nil, berth.Invalid(fmt.Sprintf("Invalid duration for=%q: use 1s to 720h (30 days), such as 30m", lasts))
	}
	return m, nil
}
