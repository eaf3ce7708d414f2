package problems

import (
	"testing"

	"berth/internal/testkit/testutil"
)

// The file stores kinds by name, so a renamed kind would be listed again.
func TestLoadDismissals_Of040(t *testing.T) {
	d, err := LoadDismissals("../datadir/testdata", testutil.Logger(t))
	testutil.NoError(t, err)
	testutil.Equal(t, d.Filter([]Finding{{Kind: KindOpenAPI}, {Kind: "other"}}), []Finding{{Kind: "other"}})
}
