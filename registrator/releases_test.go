package registrator

import (
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

func TestStored_FormatLosesNoField(t *testing.T) {
	for _, commit := range []string{"7389a5b", "8b193c4"} {
		fixture := datadir.Docker.In("../internal/datadir/testdata/" + commit)
		f, _, err := datadir.LoadJSON[owned](fixture, nil)
		testutil.NoError(t, err)
		testutil.HoldsJSON(t, f, fixture.Path)
	}
}
