package store

import (
	"context"
	"crypto/tls"
	"maps"
	"net/http"
	"slices"

	"berth/internal/join/hostcert"
)

// PortPatterns lists the server port's table.
func PortPatterns() []string { return slices.Sorted(maps.Keys(new(server).portEndpoints())) }

// PortRoundTrip sends a request to a server port, with this agent's certificate.
func (s *Store) PortRoundTrip(r *http.Request) (*http.Response, error) {
	return s.rpc.Transport.RoundTrip(r)
}

// PortTLS is what this agent dials server ports with.
func (s *Store) PortTLS() *tls.Config { return s.rpc.TLS.Client() }

// AnnounceAsServer gives a client a server's gossip tags.
func (s *Store) AnnounceAsServer() error {
	tags := s.announcer.GossipTags()
	tags["role"], tags["port"] = "consul", "18300"
	return s.directory.LAN.SetTags(tags)
}

func (s *Store) HostTrust() *hostcert.Trust { return s.credentials.Trust() }

func (s *Store) CertifyHost(ctx context.Context, id hostcert.Identity, key hostcert.Key) (hostcert.Grant, error) {
	return s.role.(*server).rosterServer.Certify(ctx, id, key.Request())
}

func (s *Store) RevokeHost(ctx context.Context, node string) error {
	return s.role.(*server).rosterServer.Revoke(ctx, s.cfg.Datacenter, node)
}

// RemoveUntil is a removal whose server dies before a step.
func (s *Store) RemoveUntil(ctx context.Context, node, step string) error {
	h, err := s.planRemoval(ctx, "", node)
	for i := 0; err == nil && h.Steps[i] != step; i++ {
		err = h.RunStep(ctx, i)
	}
	return err
}

func (s *Store) Redial() { s.rpc.Transport.Redial() }
