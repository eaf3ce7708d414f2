package agent

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"berth"
	"berth/internal/testkit/testutil"
)

// The fixture has a service with host names, their grant, and a drain with an end. By the real clock that end has
// passed, and the agent would delete the drain. The simulated clock starts before it.
func TestAgent_JournalOf060LosesNoField(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig(newFake())
		cfg.DataDir = copyDir(t, "../internal/datadir/testdata/0076b40")
		a := newAgent(t, cfg)
		synctest.Wait()
		testutil.Equal(t, a.Services()[0].HasDNSName("nas.example.com."), true)

		values := map[string]any{keyService: new(berth.ServiceDefinition), keyGrant: new(savedGrant), keyMaintenance: new(savedCheck)}
		a.host.registrations.Entries(func(key string, stored []byte) {
			kind, file := key[:strings.Index(key, ":")+1], filepath.Join(t.TempDir(), key)
			testutil.NoError(t, os.WriteFile(file, stored, 0o600))
			testutil.NoError(t, json.Unmarshal(stored, values[kind]))
			testutil.HoldsJSON(t, values[kind], file)
			delete(values, kind)
		})
		testutil.Equal(t, len(values), 0)
	})
}

func TestAgent_AcceptedStatusesOutlastARestart(t *testing.T) {
	o := &overridable{T: t, f: newFake()}
	o.openJournal("testdata/accept-status-1.journal")
	testutil.Equal(t, o.a.host.checks["service:nas"].def.AcceptStatus, berth.StatusList{"401"})
}
