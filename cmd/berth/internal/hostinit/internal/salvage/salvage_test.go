package salvage

import (
	"errors"
	"os"
	"testing"
	"testing/fstest"

	"berth/internal/datadir/format"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
)

func TestReadPending(t *testing.T) {
	got, err := readPending(os.DirFS("."), "testdata")
	testutil.NoError(t, err)
	rows := recovery.Inventory{"3q2+7wAAAAAA": {Hash: "yv66vgAAAAAA", Index: 57}, "AAAAAAAAAAAA": {Index: 58}}
	testutil.Equal(t, got, recovery.Baseline{Since: 41, Rows: rows})
	got, err = readPending(os.DirFS("."), "testdata/named")
	testutil.NoError(t, err)
	testutil.Equal(t, got.Rows["3q2+7wAAAAAA"], recovery.Row{Hash: "57", Index: 57, Kind: "roles", Key: "ID", Name: "ops", Created: 12})
	_, err = readPending(fstest.MapFS{recovery.PendingFile: {Data: []byte(`{"Version":2}`)}}, ".")
	testutil.Equal(t, errors.Is(err, format.ErrNewer), true)
}
