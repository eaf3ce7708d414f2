package registrator_test

import (
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

// An HTTP check that is restored without its statuses would fail at a login until the engine responds.
func TestStored_AnHTTPCheckKeepsItsStatuses(t *testing.T) {
	dir := dataDirWith(t, "docker-accept-status-v1.json")
	bubble(t, (*enginetest.Engine).Down, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		h.pass(time.Second)
		h.rec.mu.Lock()
		defer h.rec.mu.Unlock()
		testutil.Equal(t, h.rec.last[sid("web")].Checks[0].AcceptStatus, berth.StatusList{"302,401"})
	})
}
