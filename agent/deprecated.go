package agent

import "berth"

// Heed removes what was deregistered in the catalog through another agent.
//
// Deprecated: use [Agent.RemoveForgotten].
func (a *Agent) Heed(gone []berth.Forgotten) { a.RemoveForgotten(gone) }
