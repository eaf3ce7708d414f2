package apitypes

import (
	"time"

	"berth"
)

// RaftConfiguration is the response of /v1/operator/raft/configuration.
type RaftConfiguration struct {
	Servers []berth.Server
	Index   uint64
}

// LeaderTransfer is the response of /v1/operator/raft/transfer-leader.
type LeaderTransfer struct{ Success bool }

// KeyringRequest is the body of a write to /v1/operator/keyring.
type KeyringRequest struct{ Key string }

// AutopilotState is the response of /v1/operator/autopilot/state.
type AutopilotState struct {
	Healthy                    bool
	FailureTolerance           int
	OptimisticFailureTolerance int
	Servers                    map[string]AutopilotServer
	Leader                     string
	Voters                     []string
	Problems                   []string `json:",omitempty"`
}

// AutopilotServer is a server in an AutopilotState.
type AutopilotServer struct {
	ID          string
	Name        string
	Address     string
	NodeStatus  string
	Version     string
	LastContact berth.Duration
	LastTerm    uint64
	LastIndex   uint64
	Healthy     bool
	StableSince time.Time
	Status      string // leader, voter or non-voter
	NodeType    string
	Meta        map[string]string
	Diverged    bool `json:",omitempty"`
}

// Usage is the response of /v1/operator/usage, by datacenter.
type Usage struct {
	Usage map[string]UsageCounts
	*QueryMeta
}

// UsageCounts is the usage of a datacenter.
type UsageCounts struct {
	Services                 int
	ServiceInstances         int
	ConnectServiceInstances  map[string]int
	BillableServiceInstances int // without the instances of the service consul
	Nodes                    int
}

// AcceptedDatacenter is the response of /v1/operator/federation/accept.
type AcceptedDatacenter struct{ Datacenter, ClusterID string }
