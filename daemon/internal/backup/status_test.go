package backup

import (
	"testing"
	"time"

	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

func TestStatus_HasATimeOnlyAfterABackup(t *testing.T) {
	s := New("n1", Config{}, new(source), testutil.Logger(t))
	testutil.Equal(t, s.Status(), apitypes.Backup{Node: "n1"})
	s.Configure(Config{Directory: t.TempDir()})
	s.last.Store(1000)
	testutil.Equal(t, s.Status(), apitypes.Backup{Node: "n1", Enabled: true, Last: time.Unix(1000, 0).UTC()})
}
