package store

import (
	"bytes"
	"os"
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

const dataOf040 = "../internal/datadir/testdata/3d74164/"

func TestFixtures_OtherHostsKeepsEveryField(t *testing.T) {
	fixture := datadir.Peers.In(dataOf040 + "client")
	f, _, err := datadir.LoadJSON[liveFile](fixture, testutil.Logger(t))
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, f, fixture.Path)
}

// A service came and went while the server's clock was a century ahead. 0.4.0 saved this file, and refused to restore it.
func TestFixtures_ASnapshotAfterAWrongClockIsRead(t *testing.T) {
	archive, err := os.ReadFile(dataOf040 + "wrong-clock/saved.snap")
	testutil.NoError(t, err)
	testutil.NoError(t, VerifySnapshot(bytes.NewReader(archive)))
	_, err = ReadBackup(archive)
	testutil.NoError(t, err)
}
