package apitypes

import (
	"berth"
)

// AgentSelfOf is the response of /v1/agent/self, with the running configuration as a D.
type AgentSelfOf[D any] struct {
	Config      AgentConfig
	DebugConfig D
	Coord       *berth.Coordinate
	Member      berth.Member
	Stats       map[string]map[string]string
	Meta        map[string]string
}

// AgentConfig has the basic settings of an agent.
type AgentConfig struct {
	Datacenter        string
	PrimaryDatacenter string
	NodeName          string
	NodeID            string
	Revision          string
	Server            bool
	Version           string
	BuildDate         string
}

// AgentVersion is the response of /v1/agent/version.
type AgentVersion struct{ SHA, BuildDate, HumanVersion, FIPS string }

// AgentService is an instance as this host's agent has it.
type AgentService struct {
	Kind              string `json:",omitempty"`
	ID                string
	Service           string
	Tags              []string
	Meta              map[string]string
	Port              int
	Address           string
	SocketPath        string                          `json:",omitempty"`
	TaggedAddresses   map[string]berth.ServiceAddress `json:",omitempty"`
	Weights           berth.Weights
	EnableTagOverride bool
	CreateIndex       uint64 `json:",omitempty"`
	ModifyIndex       uint64 `json:",omitempty"`
	ContentHash       string `json:",omitempty"`
	Datacenter        string
}

// AgentTokenRequest is the body of /v1/agent/token/<kind>.
type AgentTokenRequest struct{ Token string }

// AgentSelf is AgentSelfOf as clients read it.
type AgentSelf = AgentSelfOf[AgentDebugConfig]

// AgentDebugConfig is the part of an agent's running configuration that clients read.
type AgentDebugConfig struct {
	DNSAddrs, DNSRecursors  []string
	DNSOptionalAddrs        []string `json:",omitempty"` // the defaults on port 53, which are bound whenever that is possible
	DNSDomain, DNSAltDomain string
	DNSOnlyPassing          bool
	AllowHosts              []string `json:"registrator.allow_hosts"`
	NeedsRestart            []string `json:",omitempty"` // as in Reloaded
}

// MetaRegistrator is the metadata key of the services that `berth registrator` has registered through the API.
const MetaRegistrator = "registrator-owner"
