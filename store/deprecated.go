package store

import "fmt"

// Default ports.
//
// Deprecated: take the ports from the configuration.
const (
	DefaultServerPort = 8300
	DefaultLANPort    = 8301
	DefaultWANPort    = 8302
)

// SetLimits applies new request limits: all but Handshake and ConnsPerAddr.
//
// Deprecated: use PrepareReload.
func (s *Store) SetLimits(l Limits) error {
	switch l.Mode {
	case "", LimitsOff, LimitsPermissive, LimitsEnforcing:
		s.router.limits.Store(newLimiter(l))
		return nil
	}
	return fmt.Errorf("limits.request_limits.mode %q: use %s, %s or %s",
		l.Mode, LimitsOff, LimitsPermissive, LimitsEnforcing)
}

// SetSnapshots changes when raft takes snapshots and how much of the log it keeps.
//
// Deprecated: use PrepareReload.
func (s *Store) SetSnapshots(c RaftConfig) error {
	apply, err := s.role.tune(c)
	if err == nil {
		apply()
	}
	return err
}

// SilentMembers returns the sorted names of the members that do not respond to this agent, whatever gossip says, and a
// channel that is closed when they may have changed. The caller must not change the list.
//
// Deprecated: use Live.Hosts.
func SilentMembers(s *Store) (names []string, changed <-chan struct{}) {
	v, changed := s.live.Hosts()
	return v.Silent, changed
}
