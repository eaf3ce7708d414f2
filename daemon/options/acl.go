package options

import (
	"errors"
	"net"
	"os"
	"slices"
	"strconv"

	"berth/internal/datadir"

	"berth"
)

// ACL is about access control. The mode is one for the whole datacenter: it changes when all living servers are configured alike. The tokens
// are this agent's own.
type ACL struct {
	Enabled       bool      `key:"enabled" reload:"yes" doc:"enable ACLs; only servers need this"`
	DefaultPolicy string    `key:"default_policy" initial:"allow" valid:"allow deny" reload:"yes" doc:"allow or deny when no rule matches"`
	DryRun        bool      `key:"dry_run" reload:"yes" doc:"only record what deny would refuse (berth acl report)"`
	DNS           string    `key:"dns" valid:"token all" reload:"yes" unset:"tokens.dns if set, else all" doc:"what DNS may read: all, or token (tokens.dns, tokens.default or anonymous)"`
	Persist       bool      `key:"enable_token_persistence" doc:"persist tokens set by API; they override the configuration"`
	RootCLI       bool      `key:"root_cli" doc:"root's commands need no token: full access on servers; catalog reads and local agent control on clients; the group docker reads"`
	Tokens        ACLTokens `key:"tokens"`

	_ string `key:"token_ttl" initial:"30s" doc:"ACL changes replicate to agents at once"`
	_ string `key:"policy_ttl" initial:"30s" doc:"ACL changes replicate to agents at once"`
	_ string `key:"role_ttl" initial:"30s" doc:"ACL changes replicate to agents at once"`
	_ bool   `key:"enable_token_replication" doc:"global tokens are always replicated"`
}

// ACLTokens are the tokens of this agent.
type ACLTokens struct {
	InitialManagement string `key:"initial_management" secret:"yes" doc:"UUID of a management token that the leader creates once"`
	Default           string `key:"default" secret:"yes" reload:"yes" doc:"for requests without a token"`
	Recovery          string `key:"agent_recovery" secret:"yes" reload:"yes" doc:"controls this agent, even without servers"`
	DNS               string `key:"dns" secret:"yes" reload:"yes" doc:"for DNS queries"`

	_ string `key:"agent" secret:"yes" inert:"agents need no token" doc:"for the agent's own requests"`
	_ string `key:"replication" secret:"yes" inert:"servers need no token" doc:"for copying from the primary datacenter"`
	_ string `key:"config_file_service_registration" secret:"yes" inert:"services of configuration files need no token" doc:"for services and checks of configuration files"`
}

// Mode is the mode that this agent's configuration asks for.
func (a *ACL) Mode() string {
	switch {
	case !a.Enabled:
		return berth.ACLOff
	case a.DryRun:
		return berth.ACLDryRun
	case a.DefaultPolicy == "deny":
		return berth.ACLDeny
	}
	return berth.ACLAllow
}

// validateACL refuses access control on a server port that is open to everybody: any program that reaches the port can pass as an agent.
func (l *loader) validateACL() {
	if secret := l.ACL.Tokens.InitialManagement; secret != "" && !berth.IsUUID(secret) {
		l.warn("acl.tokens.initial_management is no UUID: use one, because short secrets can be guessed")
	}
	implied := l.ACL.Enabled && !l.given.Has("acl.enabled") // by acl_datacenter
	switch {
	case !l.ACL.Enabled || !l.Store.Server:
	case l.authenticatesAgents():
		if rpc := l.TLS.RPC; rpc.CertFile != "" && !rpc.VerifyIncoming {
			l.warn("set tls.internal_rpc.verify_incoming: with certificates, encrypt does not " +
				"protect port 8300, and any program that reaches it could pass as an agent")
		}
	case l.Addrs.Bind.IsLoopback():
		l.warn(openServerPort)
	case l.loneServer():
		l.Store.Isolated = true
		l.warn("acl.enabled without encrypt: this server is closed to other agents; to add some, " +
			keyRemedy)
	case implied && l.ACL.Mode() == berth.ACLAllow && l.ACL.Tokens == ACLTokens{}:
		// 0.1.0 ran this without ACLs, and nothing in it asks to refuse a request.
		l.ACL.Enabled = false
		l.warn("ACLs stay off despite acl_datacenter, because they need encrypt: write primary_datacenter instead")
	case implied:
		l.fail(impliedACLs + "; " + openServerPort + "; " + keyRemedy)
	default:
		l.fail(openServerPort + "; " + keyRemedy)
	}
	if implied && l.ACL.Enabled {
		l.warn(impliedACLs)
	}
}

const (
	impliedACLs    = "acl_datacenter turns ACLs on: write primary_datacenter and acl.enabled instead"
	openServerPort = "acl.enabled needs encrypt, or tls.internal_rpc with verify_incoming: " +
		"any program that reaches port 8300 could pass as an agent"
	keyRemedy = "give all agents the same encrypt key (berth keygen)"
)

func (c *Config) authenticatesAgents() bool {
	return c.Store.EncryptKey != "" || c.TLS.RPC.VerifyIncoming || c.hasHostCertificate()
}

// hasHostCertificate also holds for a host of `berth init` that has lost its certificate, because the store then
// refuses all other agents.
func (c *Config) hasHostCertificate() bool {
	if rpc := c.TLS.RPC; rpc.CertFile != "" || rpc.CAFile != "" || rpc.CAPath != "" { // they exclude each other
		return false
	}
	_, err := os.Stat(datadir.Credentials.In(c.Node.DataDir).Path)
	return c.Store.SetUpByInit || c.Node.DataDir != "" && err == nil
}

// loneServer reports whether this server elects itself and names no other agent.
func (c *Config) loneServer() bool {
	own := []string{"127.0.0.1", "::1", "localhost", c.Node.Name, c.Addrs.Advertise.String()}
	other := func(addr string) bool {
		host, port, err := net.SplitHostPort(addr)
		if err == nil && port == strconv.Itoa(c.Ports.SerfLAN) {
			addr = host
		}
		return !slices.Contains(own, addr)
	}
	byFlag := c.sources.lenient && c.Store.BootstrapExpect == 0 // validate does not see -bootstrap
	return (c.Store.BootstrapExpect == 1 || byFlag) && c.Node.PrimaryDatacenter == c.Node.Datacenter &&
		len(c.Store.Join.WAN) == 0 && !slices.ContainsFunc(c.Store.Join.LAN, other)
}

// checkACLReload refuses a reload that would leave ACLs on with an open server port. Isolation, a
// key and first certificates come into force only at the start, which was with c.
func (c *Config) checkACLReload(next *Config) error {
	if c.ACL.Enabled && !next.ACL.Enabled && next.given.Text("acl_datacenter") != "" && !next.given.Has("acl.enabled") {
		return errors.New("without encrypt, this change would turn ACLs off: set acl.enabled to false, or " + keyRemedy)
	}
	closed := c.Store.Isolated || c.Store.EncryptKey != "" || c.hasHostCertificate() ||
		c.TLS.RPC.CertFile != "" && next.TLS.RPC.VerifyIncoming
	if closed || !next.ACL.Enabled || !c.Store.Server || c.Addrs.Bind.IsLoopback() {
		return nil
	}
	return errors.New("acl.enabled: this server was started without encrypt, " +
		"so its server port would be open: restart it instead")
}
