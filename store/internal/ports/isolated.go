package ports

import (
	"crypto/rand"
	"crypto/x509"
	"fmt"

	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
	"berth/store/internal/credentials"
	"berth/store/transport"
)

const isolationRemedy = "give all agents the same encrypt key (berth keygen) and restart them"

const isolatedText = "this server has ACLs and no encrypt key, so it is closed to other agents: " +
	isolationRemedy

// isolate closes a lone server to other agents. Gossip is closed too: a member that claims to be a
// server would be sent the raft log, with all tokens. The server port gets a key that only this
// process has, so that it refuses other programs on this host as well, in both directions.
func (p *Ports) isolate() error {
	why := isolatedText
	if p.Credentials.Lost() {
		why = credentials.LostText + ". " + p.Credentials.LostRemedy()
	}
	p.Directory.WhyIsolated = why
	p.Directory.Refuse(why)
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	own, err := transport.NewKeyTLS(func() [][]byte { return [][]byte{key} })
	p.RPC.TLS = isolatedTLS{own, why}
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
func (p *Ports) CheckAlone(raftPeers int) error {
	if !p.Directory.Isolated() || p.Credentials.Lost() { // that one must go on forwarding DNS
		return nil
	}
	lan := lastaddr.Members(p.cfg.DataDir.Join(datadir.LANMembers.Name))
	wan := lastaddr.Members(p.cfg.DataDir.Join(datadir.WANMembers.Name))
	if n := max(raftPeers, len(lan), len(wan)); n > 1 {
		return fmt.Errorf("acl.enabled needs encrypt, because this server has been one of %d agents: %s",
			n, isolationRemedy)
	}
	return nil
}
