// Package member reads what agents say about themselves in the tags of gossip.
package member

import (
	"net"
	"strconv"
	"strings"

	"berth"
)

// Roles, in the tag "role"; the names are those that Consul's users know from `consul members`.
const (
	RoleServer = "consul"
	RoleClient = "node"
)

// TagCerts is the tag of servers that have a roster, followed by its values. Agents without a roster learn of a
// conversion by it.
const (
	TagCerts        = "certs"
	CertsConverting = "1"
	CertsEnforced   = "2"
)

// Server is a member that runs raft.
type Server struct {
	Name       string // node name, without datacenter
	ID         string
	Datacenter string
	Addr       string // ip:port of its server port
	Build      string
	Expect     int  // bootstrap_expect when it is more than 1
	Bootstrap  bool // bootstrap_expect is 1
	NonVoter   bool
	InMemory   bool // it has no data directory, and starts a new cluster each time
	Status     berth.MemberStatus
	ACL        string // mode of access control in its configuration; "": off
	WANPort    string // "": it is not in the WAN pool
	Cluster    string // ID of its cluster; "": it has none yet
	Features   string // what it understands, separated by commas

	Provisional bool // `berth init` may still undo its cluster
}

// ParseServer reads a member's tags; false for clients and for tags that make no sense.
func ParseServer(m berth.Member) (Server, bool) {
	port, err := strconv.Atoi(m.Tags["port"])
	if m.Tags["role"] != RoleServer || err != nil || port < 1 || port > 65535 || m.Tags["id"] == "" {
		return Server{}, false
	}
	expect, _ := strconv.Atoi(m.Tags["expect"]) // absent: 0
	return Server{
		Name: strings.TrimSuffix(m.Name, "."+m.Tags["dc"]), ID: m.Tags["id"], Datacenter: m.Tags["dc"],
		Addr: net.JoinHostPort(m.Addr, m.Tags["port"]), Build: Build(m), Expect: expect, Bootstrap: m.Tags["bootstrap"] == "1",
		NonVoter: m.Tags["nonvoter"] == "1", Status: m.Status, WANPort: m.Tags["wan_join_port"], ACL: m.Tags["acl"],
		Cluster: m.Tags["cluster"], Features: m.Tags["features"], InMemory: m.Tags["memory"] == "1",
		Provisional: m.Tags["provisional"] == "1",
	}, true
}

// EnforcesCertificates reports whether a member is a living server whose port only host certificates open.
func EnforcesCertificates(m berth.Member) bool {
	return m.Status == berth.MemberAlive && m.Tags["role"] == RoleServer && m.Tags[TagCerts] == CertsEnforced
}

// Build is the version that a member runs.
func Build(m berth.Member) string {
	version, _, _ := strings.Cut(m.Tags["build"], ":")
	return version
}

// Servers are those of members that run raft, of any status.
func Servers(members []berth.Member) []Server {
	var out []Server
	for _, m := range members {
		if srv, ok := ParseServer(m); ok {
			out = append(out, srv)
		}
	}
	return out
}
