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
func PortPatterns() []string { return slices.Sorted(maps.Keys(portEndpoints())) }

// PortRoundTrip sends a request to a server port, with this agent's certificate.
func (s *Store) PortRoundTrip(r *http.Request) (*http.Response, error) { return s.trans.RoundTrip(r) }

// PortTLS is what this agent dials server ports with.
func (s *Store) PortTLS() *tls.Config { return s.tls.Client() }

// AnnounceAsServer gives a client a server's gossip tags.
func (s *Store) AnnounceAsServer() error {
	tags := s.gossipTags()
	tags["role"], tags["port"] = "consul", "18300"
	return s.lan.SetTags(tags)
}

func (s *Store) HostTrust() *hostcert.Trust { return s.certs.trust.Load() }

func (s *Store) CertifyHost(ctx context.Context, id hostcert.Identity, key hostcert.Key) (hostcert.Grant, error) {
	return s.role.(*server).certify(ctx, id, key.Request())
}

func (s *Store) RevokeHost(ctx context.Context, node string) error {
	return s.role.(*server).revokeHost(ctx, node)
}

// RemoveUntil is a removal whose server dies before a step.
func (s *Store) RemoveUntil(ctx context.Context, node, step string) error {
	h, err := s.planRemoval(ctx, "", node)
	for i := 0; err == nil && h.steps[i].what != step; i++ {
		err = h.steps[i].run(ctx)
	}
	return err
}

func (s *Store) Redial() { s.trans.Redial() }
