package registrator

import (
	"slices"
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

func TestStored_FormatLosesNoField(t *testing.T) {
	for _, commit := range []string{"7389a5b", "8b193c4", "0076b40"} {
		fixture := datadir.Docker.In("../internal/datadir/testdata/" + commit)
		f, _, err := datadir.LoadJSON[owned](fixture, nil)
		testutil.NoError(t, err)
		testutil.HoldsJSON(t, f, fixture.Path)
	}
}

// Since docker.json was written, the container old has gone, new has started, and pay has crashed ten more times.
func TestStored_RecentChangesOf060(t *testing.T) {
	const dir = "../internal/datadir/testdata/0076b40"
	f, _, err := readOwned(dir, nil)
	testutil.NoError(t, err)
	var names []string
	for _, c := range f.Containers {
		names = append(names, c.Name)
	}
	slices.Sort(names)
	testutil.Equal(t, names, []string{"db", "new", "pay", "proxy", "wiki"})
	testutil.Equal(t, f.Crashes[0].Count, 12)

	fixture := datadir.DockerRecent.In(dir)
	recent, _, err := datadir.LoadJSON[struct {
		recentFile
		Changes owned
	}](fixture, nil)
	testutil.NoError(t, err)
	testutil.HoldsJSON(t, recent, fixture.Path)
}
