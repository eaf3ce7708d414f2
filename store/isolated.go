package store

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

// lostCredentials reports whether this agent had a certificate, or is one of `berth init` without a key.
func (c *cluster) lostCredentials() bool {
	return c.certs.lost || c.cfg.SetUpByInit && !c.lan.Encrypted() && c.cfg.TLS == nil
}

const lostText = "this host has lost its certificate, and is closed to other agents"

func (c *cluster) lostRemedy() string {
	if !c.cfg.Server {
		return "Run `berth init -join TOKEN` here, with a token from `berth join-token create` on a server."
	}
	return "Run `berth init -join TOKEN -server` here, with a token from `berth join-token create` on another " +
		"server. If that lacks a quorum, follow `berth health` there first. If only other datacenters have servers " +
		"left, take the token there, and add -datacenter " + c.cfg.Datacenter +
		". If no server is left, `berth init` starts an empty cluster, and " +
		"`berth snapshot restore FILE` brings the data and the other hosts back."
}

// whyIsolated includes the remedy.
func (c *cluster) whyIsolated() string {
	if c.lostCredentials() {
		return lostText + ". " + c.lostRemedy()
	}
	return isolatedText
}

// isolate closes a lone server to other agents. Gossip is closed too: a member that claims to be a
// server would be sent the raft log, with all tokens. The server port gets a key that only this
// process has, so that it refuses other programs on this host as well, in both directions.
func (c *cluster) isolate() error {
	c.isolated = true
	c.lan.Isolate(c.whyIsolated())
	if c.wan != nil {
		c.wan.Isolate(c.whyIsolated())
	}
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	own, err := transport.NewKeyTLS(func() [][]byte { return [][]byte{key} })
	c.tls = isolatedTLS{own, c.whyIsolated()}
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

// checkAlone refuses to cut an isolated server off from agents that it knew before its start.
func (s *server) checkAlone() error {
	if !s.isolated || s.lostCredentials() { // that one must go on forwarding DNS
		return nil
	}
	peers, _ := s.raft.Servers()
	lan := lastaddr.Members(s.dir.join(datadir.LANMembers.Name))
	wan := lastaddr.Members(s.dir.join(datadir.WANMembers.Name))
	if n := max(len(peers), len(lan), len(wan)); n > 1 {
		return fmt.Errorf("acl.enabled needs encrypt, because this server has been one of %d agents: %s",
			n, isolationRemedy)
	}
	return nil
}
