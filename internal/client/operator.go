package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
)

// Operator has the calls for raft, autopilot, snapshots and the trust between hosts.
type Operator struct{ c *Client }

// Operator returns the calls for operating a cluster.
func (c *Client) Operator() Operator { return Operator{c} }

// RaftConfiguration returns the raft peers.
func (o Operator) RaftConfiguration(ctx context.Context) (apitypes.RaftConfiguration, error) {
	return get[apitypes.RaftConfiguration](ctx, o.c, "/v1/operator/raft/configuration", nil)
}

// RemovePeer removes the raft peer that has an address or an ID. The other one is empty.
func (o Operator) RemovePeer(ctx context.Context, address, id string) error {
	return o.c.Call(ctx, http.MethodDelete, "/v1/operator/raft/peer", Query("address", address, "id", id), nil, nil)
}

// TransferLeader makes a server the leader. With an empty id raft chooses.
func (o Operator) TransferLeader(ctx context.Context, id string) (apitypes.LeaderTransfer, error) {
	return call[apitypes.LeaderTransfer](ctx, o.c, http.MethodPost, "/v1/operator/raft/transfer-leader", Query("id", id), nil)
}

// Verify compares the states of the servers.
func (o Operator) Verify(ctx context.Context) (berth.Verification, error) {
	return call[berth.Verification](ctx, o.c, http.MethodPost, "/v1/operator/raft/verify", nil, nil)
}

const (
	pathAutopilotConfig = "/v1/operator/autopilot/configuration"
	pathAutopilotState  = "/v1/operator/autopilot/state"
	pathCertificates    = "/v1/operator/certificates"
	pathSnapshot        = "/v1/snapshot"
)

// AutopilotConfig returns autopilot's settings.
func (o Operator) AutopilotConfig(ctx context.Context) (berth.AutopilotConfig, error) {
	return get[berth.AutopilotConfig](ctx, o.c, pathAutopilotConfig, nil)
}

// SetAutopilotConfig writes autopilot's settings if they still have this ModifyIndex, and reports whether they had.
func (o Operator) SetAutopilotConfig(ctx context.Context, c berth.AutopilotConfig) (bool, error) {
	return call[bool](ctx, o.c, http.MethodPut, pathAutopilotConfig, Query("cas", fmt.Sprint(c.ModifyIndex)), c)
}

// AutopilotState returns the health of the servers.
func (o Operator) AutopilotState(ctx context.Context) (apitypes.AutopilotState, error) {
	return get[apitypes.AutopilotState](ctx, o.c, pathAutopilotState, nil)
}

// Backup describes the scheduled backups of the agent if it is a server, and else of one of its servers.
func (o Operator) Backup(ctx context.Context) (apitypes.Backup, error) {
	return get[apitypes.Backup](ctx, o.c, "/v1/operator/backup", nil)
}

// AutopilotStateJSON is AutopilotState with all fields that the agent has sent, as encoding/json reads any value.
func (o Operator) AutopilotStateJSON(ctx context.Context) (any, error) {
	return get[any](ctx, o.c, pathAutopilotState, nil)
}

// Usage counts the nodes, services and instances of the datacenter, or with global of all.
func (o Operator) Usage(ctx context.Context, global bool) (apitypes.Usage, error) {
	q := Query()
	if global {
		q.Set("global", "")
	}
	return get[apitypes.Usage](ctx, o.c, "/v1/operator/usage", q)
}

// AcceptDatacenter trusts the cluster that now runs under a name. force allows that to delete ACL objects.
func (o Operator) AcceptDatacenter(ctx context.Context, name string, force bool) (apitypes.AcceptedDatacenter, error) {
	q := Query("name", name, "force", when(force, "true"))
	return call[apitypes.AcceptedDatacenter](ctx, o.c, http.MethodPost, "/v1/operator/federation/accept", q, nil)
}

// Certificates returns the hosts that have a certificate.
func (o Operator) Certificates(ctx context.Context) (hostcert.Status, error) {
	return get[hostcert.Status](ctx, o.c, pathCertificates, nil)
}

// EnableCertificates takes the conversion to host certificates as far as it can go now.
func (o Operator) EnableCertificates(ctx context.Context) (hostcert.Status, error) {
	return call[hostcert.Status](ctx, o.c, http.MethodPost, pathCertificates, nil, nil)
}

// PlanRemoval returns what Remove would do.
func (o Operator) PlanRemoval(ctx context.Context, node string) (removal.Plan, error) {
	return o.removal(ctx, http.MethodGet, removal.Path+Segment(node), nil)
}

// Remove takes a host out of the cluster for good.
func (o Operator) Remove(ctx context.Context, node string) (removal.Plan, error) {
	return o.removal(ctx, http.MethodPut, removal.Path+Segment(node), nil)
}

// PlanClientRemoval returns what RemoveClients would do.
func (o Operator) PlanClientRemoval(ctx context.Context, which removal.Clients) (removal.Plan, error) {
	return o.removal(ctx, http.MethodGet, removal.ClientsPath, clientsQuery(which))
}

// RemoveClients takes several clients out of the cluster for good.
func (o Operator) RemoveClients(ctx context.Context, which removal.Clients) (removal.Plan, error) {
	return o.removal(ctx, http.MethodPut, removal.ClientsPath, clientsQuery(which))
}

func clientsQuery(which removal.Clients) url.Values {
	query := url.Values{"node": which.Nodes}
	if which.SilentFor != nil {
		query.Set("silent-for", which.SilentFor.String())
	}
	if which.Attended {
		query.Set("attended", "true")
	}
	return query
}

// removal has no time limit of its own: the agent has one, which allows for the host's drain.
func (o Operator) removal(ctx context.Context, method, path string, query url.Values) (plan removal.Plan, err error) {
	body, err := stream(ctx, o.c, method, path, query, nil)
	if err != nil {
		return plan, err
	}
	defer func() { _ = body.Close() }()
	err = json.NewDecoder(body).Decode(&plan)
	return plan, err
}

// SaveSnapshot streams a snapshot of the servers' state. The caller closes it.
func (o Operator) SaveSnapshot(ctx context.Context) (io.ReadCloser, error) {
	return stream(ctx, o.c, http.MethodGet, pathSnapshot, nil, nil)
}

// RestoreSnapshot replaces the servers' state. It has no time limit.
func (o Operator) RestoreSnapshot(ctx context.Context, snapshot io.Reader) error {
	body, err := stream(ctx, o.c, http.MethodPut, pathSnapshot, nil, snapshot)
	if err == nil {
		_ = body.Close() // the status has said everything
	}
	return err
}
