package daemon

import "berth/agent"

// Local has the host's own instances.
func (s *Simulated) Local() *agent.Agent { return s.d.agent }

// Discard closes an agent that has not run.
func (s *Simulated) Discard() { s.d.closeAll() }
