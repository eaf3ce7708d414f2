// Package enroll is the exchange between a new host and a server: JSON over HTTP on the server
// port, inside the mutual TLS of a join token. It also has what an agent tells `berth init`.
package enroll

import (
	"net/netip"
	"time"

	"berth/internal/datadir"
)

// The requests of a new host. Both are POST.
const (
	PathEnroll = "/v1/enroll"
	PathProbe  = "/v1/enroll/probe"
)

// Request introduces a new host.
type Request struct {
	Node string
}

// Cluster is what a host needs to become a member.
type Cluster struct {
	ID                string
	Datacenter        string
	PrimaryDatacenter string
	Domain            string
	ACLMode           string
	Keys              []string // gossip keys in base64, the primary one first
	OwnCertificates   bool     // the server port uses tls.internal_rpc
	Servers           []Server // that have not left
	Namesake          string   // address of a living member with the new host's name
	Now               time.Time
}

// Server is a server of the cluster.
type Server struct {
	Name    string
	Alive   bool
	Addr    netip.AddrPort // server port
	LANPort uint16
	WANPort uint16 // 0: none
}

// Gossip is the address of the server in the LAN pool.
func (s Server) Gossip() netip.AddrPort { return netip.AddrPortFrom(s.Addr.Addr(), s.LANPort) }

// Status describes the agent of this host, or the data of a stopped one.
type Status struct {
	Cluster  string // ID; "": it belongs to none
	Server   bool
	Peers    int      // other servers in its raft configuration, unless it has left
	UserData []string // kinds of data that no agent would register again
	Members  []string // other agents that have not left

	// Of a running agent only.
	Starting   bool     // the other fields may be incomplete
	Addr       string   // advertised
	Clusters   []string // IDs of the clusters of the other servers among Members
	Servers    int      // in gossip, with this agent
	HasLeader  bool
	Registered bool // its copy of the catalog has its node
	Voter      bool
	Encrypted  bool
	ACLMode    string
	RootCLI    bool // root's commands have a token
}

// Files in the data directory.
const (
	AdminSocket = "admin.sock"
	CLISocket   = "cli.sock"

	// SettingsDir has the configuration files of an agent that has enrolled itself. In a
	// container nothing but the data directory outlives the agent.
	SettingsDir = "init"
)

// NewClusterFile is an empty file by which `berth init` lets an empty server start a cluster.
// The server removes it. Without it, such a server has lost its data.
var NewClusterFile = datadir.NewCluster.Name

// ConfigFile is the name of the configuration file that `berth init` writes.
const ConfigFile = "zz-init.yaml"

// Requests at the admin socket.
const (
	PathStatus = "/status"
	PathLeave  = "/leave"
)
