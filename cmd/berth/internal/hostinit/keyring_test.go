package hostinit

import (
	"os"
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

func TestKeyringKey_SurvivesStaleChecksums(t *testing.T) {
	h := &host{dataDir: t.TempDir()}
	file := datadir.LANKeyring.In(h.dataDir)
	testutil.NoError(t, file.Save(`["former"]`))
	testutil.NoError(t, os.WriteFile(file.Path, []byte(`["copied by hand"]`), 0o600))
	testutil.Equal(t, h.keyringKey(), "copied by hand")
}
