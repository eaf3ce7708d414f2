package agenttoken

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/daemon/options"
	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
)

func TestTokens_NewerFormatIsNotToBeRemoved(t *testing.T) {
	var c options.Config
	c.ACL.Persist, c.Node.DataDir = true, t.TempDir()
	path := filepath.Join(c.Node.DataDir, "acl-tokens.json")
	testutil.NoError(t, os.WriteFile(path, []byte(`{"format_version":2,"dns":{}}`), 0o600))
	_, err := Load(&c, testutil.Logger(t))
	if !errors.Is(err, format.ErrNewer) || strings.Contains(err.Error(), "remove it") {
		t.Errorf("got %v, want a newer format", err)
	}
}
