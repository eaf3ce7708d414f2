// Package enroll is the exchange between a new host and a server: JSON over HTTP on the server
// port, inside the mutual TLS of a join token. It also has what an agent tells `berth init`.
package enroll

import (
	"fmt"
	"net/http"
	"net/netip"
	"time"

	"berth/internal/datadir"
)

// The requests of a new host. All are POST, and only PathCertify and PathWithdraw change the cluster.
const (
	PathEnroll    = "/v1/enroll"
	PathProbe     = "/v1/enroll/probe"
	PathCertify   = "/v1/enroll/certify"
	PathWithdraw  = "/v1/enroll/withdraw"
	PathInventory = "/v1/enroll/inventory"
	PathResolve   = "/v1/enroll/resolve"
)

// StatusDenied refuses what a host with a valid token asks for. The body says why, and other servers would agree.
const StatusDenied = http.StatusConflict

// RenameRemedy is for a host whose name is in use.
const RenameRemedy = "give this host another host name, or set node_name"

// NameTaken is the error for a host that has the name of the living member at addr.
func NameTaken(node string, addr netip.Addr) error {
	return fmt.Errorf("the cluster already has a member named %q, at %s: %s", node, addr, RenameRemedy)
}

// Request introduces a new host. berth 0.2.0 sends and reads only Node.
type Request struct {
	Node       string
	Server     bool
	Datacenter string     // "": that of the token
	Cluster    string     // ID of the cluster whose raft log the host has
	Addr       netip.Addr // advertised; for PathCertify
	CSR        []byte     // PKCS #10 request with the host's key
}

// Cluster is what a host needs to become a member.
type Cluster struct {
	ID                string
	History           string // ID with the part that a recovery changes
	Datacenter        string
	PrimaryDatacenter string
	Domain            string
	ACLMode           string
	Keys              []string // gossip keys in base64, the primary one first
	OwnCertificates   bool     // the server port uses tls.internal_rpc
	Servers           []Server // that have not left
	Namesake          string   // address of a living member with the new host's name
	Now               time.Time

	WANSeeds []string  // retry_join_wan, if the host becomes a server
	Founding *Founding // if the host has asked for another datacenter

	// With host certificates Keys is empty: the gossip key comes with the certificate.
	HostCertificates bool
	Ping             Ping
	KeyListed        bool // the key of the request is that of this node
	KeyRevoked       bool
	NameOfServer     bool // the roster lists a server under the new host's name
	NeedsVote        bool // the key is that of a voter without which there is no quorum
}

// Founding is what the first server of another datacenter needs.
type Founding struct {
	Servers  []Server // of the token's datacenter, with their WAN addresses
	Member   bool     // the host is a server of the datacenter already
	Accepted string   // ID of the cluster that is pinned for the datacenter's name; "": none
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
	History  string // as in Cluster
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
	Orphaned   bool // a client that knows no living server
	Removed    bool // its certificate is revoked
	InPrimary  bool
	Forked     bool // this server knows of a second living cluster with the same past

	Datacenters []string // others in WAN gossip
	Federated   []string // IDs of their living clusters
	Replicated  bool     // it has the ACLs of the primary datacenter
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
// Without it, such a server has lost its data. The server removes it, but in a further datacenter
// it first waits for init to do so: until then the others do not pin that cluster.
var NewClusterFile = datadir.NewCluster.Name

// ConfigFile is the name of the configuration file that `berth init` writes.
const ConfigFile = "zz-init.yaml"

// Requests at the admin socket.
const (
	PathStatus = "/status"
	PathLeave  = "/leave"
)
