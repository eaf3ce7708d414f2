package apitypes

import (
	"time"

	"berth"
)

// Node is a node as catalog and health responses have it.
type Node struct {
	ID              string
	Node            string
	Address         string
	Datacenter      string
	TaggedAddresses map[string]string
	Meta            map[string]string
	CreateIndex     uint64
	ModifyIndex     uint64
}

// ServiceProxy is for the service mesh, and always empty.
type ServiceProxy struct {
	Mode        string
	MeshGateway struct{}
	Expose      struct{}
}

// ServiceConnect is for the service mesh, and always empty.
type ServiceConnect struct{}

// NodeService is an instance as catalog and health answers have it.
type NodeService struct {
	Kind              string `json:",omitempty"`
	ID                string
	Service           string
	Tags              []string
	Address           string
	TaggedAddresses   map[string]berth.ServiceAddress `json:",omitempty"`
	Meta              map[string]string
	Port              int    `json:",omitempty"`
	SocketPath        string `json:",omitempty"`
	Weights           berth.Weights
	EnableTagOverride bool
	Proxy             ServiceProxy
	Connect           ServiceConnect
	PeerName          string
	CreateIndex       uint64
	ModifyIndex       uint64
}

// CatalogInstance is an instance with its node in one flat object, as /v1/catalog/service has it.
type CatalogInstance struct {
	ID                       string
	Node                     string
	Address                  string
	Datacenter               string
	TaggedAddresses          map[string]string
	NodeMeta                 map[string]string
	ServiceKind              string
	ServiceID                string
	ServiceName              string
	ServiceTags              []string
	ServiceAddress           string
	ServiceTaggedAddresses   map[string]berth.ServiceAddress `json:",omitempty"`
	ServiceWeights           berth.Weights
	ServiceMeta              map[string]string
	ServicePort              int
	ServiceSocketPath        string
	ServiceEnableTagOverride bool
	ServiceProxy             ServiceProxy
	ServiceConnect           ServiceConnect
	ServiceLocality          *struct{}
	CreateIndex              uint64
	ModifyIndex              uint64
}

// CatalogNode is the response of /v1/catalog/node/<node>, which is null for an unknown node.
type CatalogNode struct {
	Node     *Node
	Services map[string]*NodeService
}

// QueryMeta is berth.QueryMeta as some answers have it in their JSON.
type QueryMeta struct {
	Index                 uint64
	LastContact           time.Duration
	KnownLeader           bool
	ConsistencyLevel      string
	NotModified           bool
	Backend               int
	ResultsFilteredByACLs bool
}
