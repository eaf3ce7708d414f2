package operatorapi

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
	"berth/internal/client"
)

// RaftConfiguration answers GET /v1/operator/raft/configuration.
func (h *Handlers) RaftConfiguration(c *web.Call) (any, error) {
	servers, index, err := h.cfg.Store.RaftConfiguration(c.Ctx)
	if err != nil {
		return nil, err
	}
	return apitypes.RaftConfiguration{Servers: web.List(servers), Index: index}, nil
}

// RaftTransferLeader answers POST /v1/operator/raft/transfer-leader.
func (h *Handlers) RaftTransferLeader(c *web.Call) (any, error) {
	if err := h.cfg.Store.TransferLeader(c.Ctx, c.Form.Get("id")); err != nil {
		return nil, err
	}
	return apitypes.LeaderTransfer{Success: true}, nil
}

// RaftRemovePeer answers DELETE /v1/operator/raft/peer.
func (h *Handlers) RaftRemovePeer(c *web.Call) (any, error) {
	id, address := c.Form.Get("id"), c.Form.Get("address")
	switch {
	case id == "" && address == "":
		return nil, berth.Invalid("Must specify either ?id with the server's ID or ?address with IP:port of peer to remove")
	case id != "" && address != "":
		return nil, berth.Invalid("Must specify only one of ?id or ?address")
	}
	return nil, h.cfg.Store.RaftRemovePeer(c.Ctx, id, address)
}

// maxRelay is the largest relay-factor.
const maxRelay = 5

// Keyring answers /v1/operator/keyring: GET lists the keys, POST installs a key, PUT makes it the primary
// one, and DELETE removes it.
func (h *Handlers) Keyring(c *web.Call) (any, error) {
	ops := map[string]string{http.MethodGet: "list", http.MethodHead: "list", http.MethodPost: "install", http.MethodPut: "use", http.MethodDelete: "remove"}
	op := ops[c.Request.Method]
	relay, err := relayFactor(c)
	if err != nil {
		return nil, err
	}
	localOnly, err := c.Form.Flag("local-only")
	if err != nil {
		return nil, berth.Invalid(fmt.Sprintf("Error parsing local-only: %v", err))
	}
	if localOnly && op != "list" {
		return nil, berth.Invalid("local-only can only be used when listing keys")
	}
	var body apitypes.KeyringRequest
	if op != "list" {
		if err := c.Decode(&body); err != nil {
			return nil, err
		}
		if body.Key == "" {
			return nil, berth.Invalid("Missing key")
		}
	}
	responses, err := h.cfg.Store.Keyring(c.Ctx, op, body.Key, relay, localOnly)
	if err != nil {
		return nil, err
	}
	if err := keyringErrors(responses); err != nil {
		return nil, err
	}
	if op != "list" {
		return nil, nil
	}
	if r := c.Rights; c.MayOnlyRead() || !(r.Off || r.DryRun || r.Allows(acl.Keyring, acl.Write, "")) {
		for i := range responses {
			responses[i].Keys, responses[i].PrimaryKeys = fingerprints(responses[i].Keys), fingerprints(responses[i].PrimaryKeys)
		}
	}
	return web.List(responses), nil
}

// fingerprints replaces each key by a short hash, for clients that may only read: with a key they could join the
// cluster as a server, which has all tokens. Keys are random, so a hash does not reveal its key.
func fingerprints(keys map[string]int) map[string]int {
	out := make(map[string]int, len(keys))
	for key, nodes := range keys {
		sum := sha256.Sum256([]byte(key))
		out[berth.FingerprintPrefix+hex.EncodeToString(sum[:8])] = nodes
	}
	return out
}

func relayFactor(c *web.Call) (int, error) {
	v := c.Form.Get("relay-factor")
	if v == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(v)
	if err != nil {
		return 0, berth.Invalid(fmt.Sprintf("Error parsing relay factor: %v", err))
	}
	if n < 0 || n > maxRelay {
		return 0, berth.Invalid(fmt.Sprintf("Relay factor %d is not between 0 and %d", n, maxRelay))
	}
	return n, nil
}

// keyringErrors joins the errors of all pools.
func keyringErrors(responses []berth.KeyringResponse) error {
	var errs []error
	for _, r := range responses {
		if r.Error == "" {
			continue
		}
		pool := "LAN"
		if r.WAN {
			pool = "WAN"
		}
		errs = append(errs, fmt.Errorf("%s (%s): %s", r.Datacenter, pool, r.Error))
	}
	return errors.Join(errs...)
}

// AutopilotConfig answers GET /v1/operator/autopilot/configuration.
func (h *Handlers) AutopilotConfig(c *web.Call) (any, error) {
	return h.cfg.Store.AutopilotConfig()
}

// AutopilotSet answers PUT /v1/operator/autopilot/configuration.
func (h *Handlers) AutopilotSet(c *web.Call) (any, error) {
	config := berth.DefaultAutopilot() // what the client leaves out
	body := &config
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	if body == nil {
		return nil, berth.Invalid(web.DecodeFailed + "the configuration is null; send all of it")
	}
	if config.LastContactThreshold < 0 || config.ServerStabilizationTime < 0 {
		return nil, berth.Invalid("LastContactThreshold and ServerStabilizationTime must not be negative")
	}
	cas := c.Form.Has("cas")
	if cas {
		n, err := strconv.ParseUint(c.Form.Get("cas"), 10, 64)
		if err != nil {
			return nil, berth.Invalid(fmt.Sprintf("Error parsing cas value: %v", err))
		}
		config.ModifyIndex = n
	}
	return h.cfg.Store.SetAutopilotConfig(c.Ctx, config, cas)
}

// AutopilotHealth answers GET /v1/operator/autopilot/health; the status is 429 when a server is unhealthy.
func (h *Handlers) AutopilotHealth(c *web.Call) (any, error) {
	health, err := h.cfg.Store.AutopilotHealth()
	if err != nil {
		return nil, err
	}
	health.Servers = web.List(health.Servers)
	status := http.StatusOK
	if !health.Healthy {
		status = http.StatusTooManyRequests
	}
	return &web.Reply{Status: status, Value: health}, nil
}

// AutopilotState answers GET /v1/operator/autopilot/state.
func (h *Handlers) AutopilotState(c *web.Call) (any, error) {
	health, err := h.cfg.Store.AutopilotHealth()
	if err != nil {
		return nil, err
	}
	out := apitypes.AutopilotState{Healthy: health.Healthy, Problems: health.Problems, FailureTolerance: health.FailureTolerance, OptimisticFailureTolerance: health.FailureTolerance,
		Servers: make(map[string]apitypes.AutopilotServer, len(health.Servers)), Voters: []string{}}
	for _, s := range health.Servers {
		status := "non-voter"
		if s.Voter {
			status = "voter"
			out.Voters = append(out.Voters, s.ID)
		}
		if s.Leader {
			status = "leader"
			out.Leader = s.ID
		}
		out.Servers[s.ID] = apitypes.AutopilotServer{ID: s.ID, Name: s.Name, Address: s.Address, NodeStatus: s.SerfStatus, Version: s.Version,
			LastContact: s.LastContact, LastTerm: s.LastTerm, LastIndex: s.LastIndex, Healthy: s.Healthy, StableSince: s.StableSince,
			Status: status, NodeType: "voter", Meta: map[string]string{}, Diverged: s.Diverged}
	}
	return out, nil
}

// Usage answers GET /v1/operator/usage, with ?global for all datacenters.
func (h *Handlers) Usage(c *web.Call) (any, error) {
	var meta berth.QueryMeta
	usage, err := web.Read(c, func(ctx context.Context, q berth.QueryOptions) (berth.Usage, berth.QueryMeta, error) {
		u, m, err := h.cfg.Store.Usage(ctx, q)
		meta = m
		return u, m, err
	})
	if err != nil {
		return nil, err
	}
	servers, _, err := h.cfg.Store.Service(c.Ctx, berth.ConsulServiceName, berth.QueryOptions{Consistency: berth.ConsistencyStale})
	if err != nil {
		return nil, err
	}
	mesh := make(map[string]int)
	for _, kind := range []string{"api-gateway", "connect-native", "connect-proxy", "ingress-gateway", "mesh-gateway", "terminating-gateway"} {
		mesh[kind] = 0
	}
	counts := map[string]apitypes.UsageCounts{h.cfg.Datacenter: {Services: usage.Services, ServiceInstances: usage.ServiceInstances,
		ConnectServiceInstances: mesh, BillableServiceInstances: usage.ServiceInstances - len(servers), Nodes: usage.Nodes}}
	if c.Form.Has("global") {
		for _, dc := range h.cfg.Store.Datacenters() {
			if dc == h.cfg.Datacenter {
				continue
			}
			if err := h.remoteUsage(c, dc, counts); err != nil {
				return nil, err
			}
		}
	}
	return apitypes.Usage{Usage: counts, QueryMeta: c.QueryMeta(meta, string(c.Opts.Consistency))}, nil
}

// remoteUsage asks another datacenter for its usage.
func (h *Handlers) remoteUsage(c *web.Call, dc string, into map[string]apitypes.UsageCounts) error {
	r := c.Request.Clone(c.Ctx)
	r.URL.RawQuery = "dc=" + dc
	r.Header.Del("Accept-Encoding")
	var w client.Recorder
	if !h.cfg.Store.Forward(&w, r, berth.Route{Datacenter: dc}) {
		return fmt.Errorf("usage of datacenter %s: %w", dc, berth.ErrNoPath)
	}
	if w.Status != 0 && w.Status != http.StatusOK {
		return fmt.Errorf("usage of datacenter %s: %s", dc, bytes.TrimSpace(w.Body.Bytes()))
	}
	var answer apitypes.Usage
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
		return fmt.Errorf("usage of datacenter %s: %w", dc, err)
	}
	maps.Copy(into, answer.Usage)
	return nil
}
