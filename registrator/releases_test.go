package registrator

import (
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

func TestStored_FormatLosesNoField(t *testing.T) {
	fixture := datadir.Docker.In("../internal/datadir/testdata/7389a5b")
	f, _, err := datadir.LoadJSON[owned](fixture, nil)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, f, fixture.Path)
}
