//go:build releases

package releases

import (
	"os"
	"path/filepath"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// withMovedInternals mention a type whose internal package has moved, so apidiff calls them changed. No program can
// name such a type, but it can use its members, as testdata/embedder does.
var withMovedInternals = []string{
	"daemon/options.Config.Backup", "daemon/options.Config.Notify", "dnsproxy.Config.Dnsmasq",
	"dnsproxy/forward.Route.Filter", "store.Enrollment.Status", "store.Inspect",
}

// withRenamedInternal is such a name of 0.4.0. The embedder uses it under the build tag since040.
const withRenamedInternal = "httpapi.Config.Backup"

func TestGoAPI_ProgramCompilesAgainstBothTrees(t *testing.T) {
	t.Parallel()
	now, err := filepath.Abs(root)
	testutil.NoError(t, err)
	for source, tags := range map[string]string{testrelease.Source(t, testrelease.Third): "", now: "since040"} {
		dir := t.TempDir()
		testutil.NoError(t, os.CopyFS(dir, os.DirFS("testdata/embedder")))
		for _, name := range []string{"go.mod", "go.sum"} {
			testutil.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(readFile(t, source, name)), 0o600))
		}
		output(t, goCommand(dir, "mod", "edit", "-module=embedder", "-require=berth@v0.0.0", "-replace=berth="+source))
		output(t, goCommand(dir, "build", "-tags="+tags, "."))
	}
}
