package membership

import (
	"crypto/rand"
	"crypto/x509"
	"fmt"

	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
	"berth/store/transport"
)

const isolationRemedy = "give all agents the same encrypt key (berth keygen) and restart them"

const isolatedText = "this server has ACLs and no encrypt key, so it is closed to other agents: " +
	isolationRemedy

// LostCredentials reports whether this agent had a certificate, or is one of `berth init` without a key.
func (c *Cluster) LostCredentials() bool {
	return c.Credentials.Lost() || c.SetUpByInit && !c.LAN.Encrypted() && c.cfg.Transport.TLS == nil
}

// LostText says what LostCredentials means to an operator.
const LostText = "this host has lost its certificate, and is closed to other agents"

// LostRemedy says how this host gets a certificate again.
func (c *Cluster) LostRemedy() string {
	if !c.Server {
		return "Run `berth init -join TOKEN` here, with a token from `berth join-token create` on a server."
	}
	return "Run `berth init -join TOKEN -server` here, with a token from `berth join-token create` on another " +
		"server. If that lacks a quorum, follow `berth health` there first. If only other datacenters have servers " +
		"left, take the token there, and add -datacenter " + c.Datacenter +
		". If no server is left, `berth recover` brings the cluster back from a backup, and `berth init` starts an empty cluster."
}

// WhyIsolated includes the remedy.
func (c *Cluster) WhyIsolated() string {
	if c.LostCredentials() {
		return LostText + ". " + c.LostRemedy()
	}
	return isolatedText
}

// isolate closes a lone server to other agents. Gossip is closed too: a member that claims to be a
// server would be sent the raft log, with all tokens. The server port gets a key that only this
// process has, so that it refuses other programs on this host as well, in both directions.
func (c *Cluster) isolate() error {
	c.Isolated = true
	c.LAN.Isolate(c.WhyIsolated())
	if c.WAN != nil {
		c.WAN.Isolate(c.WhyIsolated())
	}
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	own, err := transport.NewKeyTLS(func() [][]byte { return [][]byte{key} })
	c.TLS = isolatedTLS{own, c.WhyIsolated()}
	return err
}

// isolatedTLS makes the log give the isolation as the reason for refusing a peer.
type isolatedTLS struct {
	*transport.KeyTLS
	why string
}

// Trusts reports whether the peer is this process.
func (i isolatedTLS) Trusts(chain []*x509.Certificate) bool { return i.KeyTLS.Trusts(chain[0]) }

// Mismatch explains every failed handshake.
func (i isolatedTLS) Mismatch(error) string { return i.why }

// CheckAlone refuses to cut an isolated server off from agents that it knew before its start.
func (c *Cluster) CheckAlone(raftPeers int) error {
	if !c.Isolated || c.LostCredentials() { // that one must go on forwarding DNS
		return nil
	}
	lan := lastaddr.Members(c.Dir.Join(datadir.LANMembers.Name))
	wan := lastaddr.Members(c.Dir.Join(datadir.WANMembers.Name))
	if n := max(raftPeers, len(lan), len(wan)); n > 1 {
		return fmt.Errorf("acl.enabled needs encrypt, because this server has been one of %d agents: %s",
			n, isolationRemedy)
	}
	return nil
}
