package store

import (
	"context"
	"io"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
	"berth/store/consensus"
)

// A client refuses what an operator does at servers only.

// RaftConfiguration is refused.
func (c *client) RaftConfiguration(context.Context) ([]berth.Server, uint64, error) {
	return nil, 0, berth.ErrNotLeader
}

func (c *client) raftServers(map[string]consensus.Progress) ([]berth.Server, uint64) { return nil, 0 }

// RaftRemovePeer is refused.
func (c *client) RaftRemovePeer(context.Context, string, string) error { return berth.ErrNotLeader }

// TransferLeader is refused.
func (c *client) TransferLeader(context.Context, string) error { return berth.ErrNotLeader }

// AutopilotConfig is refused.
func (c *client) AutopilotConfig() (berth.AutopilotConfig, error) {
	return berth.AutopilotConfig{}, berth.ErrNotLeader
}

// AutopilotHealth is refused.
func (c *client) AutopilotHealth() (berth.AutopilotHealth, error) {
	return berth.AutopilotHealth{}, berth.ErrNotLeader
}

// ACLReplication is known to the leader only.
func (c *client) ACLReplication() berth.ACLReplication { return berth.ACLReplication{} }

// SnapshotSave is refused.
func (c *client) SnapshotSave(context.Context, io.Writer) error { return berth.ErrNotLeader }

func (c *client) saveSnapshot(io.Writer, int64) error { return berth.ErrNotLeader }

// SnapshotRestore is refused.
func (c *client) SnapshotRestore(context.Context, io.Reader) error { return berth.ErrNotLeader }

// RaftVerify is refused.
func (c *client) RaftVerify(context.Context) (berth.Verification, error) {
	return berth.Verification{}, berth.ErrNotLeader
}

func (c *client) rotateKeys(context.Context) error { return berth.ErrNotLeader }

func (c *client) enableCertificates(context.Context) (hostcert.Status, error) {
	return hostcert.Status{}, berth.ErrNotLeader
}

func (c *client) admitGuests(string)      {}
func (c *client) describe(*enroll.Status) {}

// AcceptDatacenter is refused.
func (c *client) AcceptDatacenter(context.Context, string) (string, error) {
	return "", berth.ErrNotLeader
}

// LostByAccepting is refused.
func (c *client) LostByAccepting(context.Context, string) ([]string, error) {
	return nil, berth.ErrNotLeader
}

// LeaderFindings has none: a client never leads.
func (c *client) LeaderFindings() []problems.Finding { return nil }

func (c *client) findingsFor(string) []problems.Finding { return nil }
func (c *client) onlyVoter() bool                       { return false }
func (c *client) leadsAlone() bool                      { return false }

func (c *client) checkLeave(context.Context) error { return nil }
