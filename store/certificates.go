package store

import (
	"context"

	"berth/internal/acl"
	"berth/internal/join/hostcert"
)

// Certificates is what the HTTP API does with host certificates.
type Certificates struct{ store *Store }

// NewCertificates starts nothing.
func NewCertificates(s *Store) Certificates { return Certificates{s} }

// Status lists the hosts. It runs on a server.
func (c Certificates) Status() hostcert.Status { return c.store.credentials.Roster().Status() }

// RightsOfHash is Store.Rights for a token that a server has withheld from this agent.
func (c Certificates) RightsOfHash(ctx context.Context, hash string) (*acl.Rights, error) {
	return c.store.rights.AwaitHash(ctx, hash)
}

// Rotate replaces the gossip key of all datacenters. It runs on a server.
func (c Certificates) Rotate(ctx context.Context) error { return c.store.rotateKeys(ctx) }

func (s operations) rotateKeys(ctx context.Context) error {
	if err := s.rosterServer.RotateKeys(ctx); err != nil {
		return err
	}
	s.awaitKeys(ctx)
	return nil
}

// Enable takes the next step of a conversion: call it until the stage is enforced. It runs on the leader.
func (c Certificates) Enable(ctx context.Context) (out hostcert.Status, err error) {
	return c.store.enableCertificates(ctx)
}

func (s operations) enableCertificates(ctx context.Context) (hostcert.Status, error) {
	return s.rosterServer.Convert(ctx)
}
