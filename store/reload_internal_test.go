package store

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// A reload that comes before the store runs is not refused.
func TestPrepareReload_BeforeRaftRuns(t *testing.T) {
	s, err := New(Config{
		Logger: testutil.Logger(t), NodeName: "n1", Datacenter: "dc1", Version: "0.0.1", Server: true, BootstrapExpect: 1, Net: NetConfig{BindAddr: "127.0.0.1"},
	})
	testutil.NoError(t, err)
	apply, err := s.PrepareReload(s.cfg.Limits, RaftConfig{SnapshotThreshold: 7, SnapshotInterval: time.Hour, TrailingLogs: 8})
	testutil.NoError(t, err)
	apply()
	testutil.Start(t, s.Run)
}
