package daemon

import (
	"io/fs"
	"strings"
	"testing"
)

func TestRecoveryHint_FindsTheMarkOf050(t *testing.T) {
	err := withRecoveryHint(fs.ErrNotExist, "../internal/datadir/testdata/036ca50")
	if !strings.Contains(err.Error(), "`berth recover` was interrupted") {
		t.Errorf("got %v", err)
	}
}
