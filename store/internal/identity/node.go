// Package identity says who this agent is. It is plain data, and depends on nothing.
package identity

// Node is the identity of this agent. It does not change once the agent's ports are bound.
type Node struct {
	NodeName   string
	ID         string // of the node
	Datacenter string
	Primary    string // the datacenter where shared ACL objects and the roster are written
	Version    string

	Server          bool
	NonVoter        bool
	BootstrapExpect int
	SetUpByInit     bool
	JoinsWAN        bool // retry_join_wan is set

	AdvertiseAddr, AdvertiseAddrWAN string // without ports

	Port int    // the server port; 0 on clients
	Addr string // the ip:port at which others reach the server port; "" on clients
}

// InPrimary reports whether this agent is in the primary datacenter.
func (n *Node) InPrimary() bool { return n.Primary == n.Datacenter }

// FoundsDatacenter reports whether `berth init` has set this server up in a further datacenter.
func (n *Node) FoundsDatacenter() bool { return n.SetUpByInit && n.JoinsWAN }
