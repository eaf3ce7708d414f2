//go:build e2e

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// lacks reports whether got misses anything of the decoded JSON want. Lists may have any order.
func lacks(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for name, v := range want {
			// Hashes are opaque. The other two exist only in the fork that was recorded.
			ignored := name == "Hash" || name == "IncludeAll" || name == "SkipLocalDatacenter"
			if !ignored && lacks(object[name], v) {
				return true
			}
		}
		return false
	case []any:
		list, _ := got.([]any)
		return slices.ContainsFunc(want, func(w any) bool {
			return !slices.ContainsFunc(list, func(g any) bool { return !lacks(g, w) })
		})
	}
	return got != want
}

func TestConsulSnapshot_ReadsAsInConsul(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	const management = "11111111-2222-3333-4444-555555555555"
	dir := consulDataDir(t, "wal")
	tokens := []byte(`{"default":"` + management + `"}`) // authorizes every request below
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "acl-tokens.json"), tokens, 0o600))
	_, a := scripted(t, "-server", "-bootstrap", "-data-dir", dir, "-node", "new",
		"-node-id", "c0000000-0000-4000-8000-000000000002", "-hcl",
		`encrypt = "MDEyMzQ1Njc4OWFiY2RlZg=="
		acl { enabled = true, default_policy = "deny", enable_token_persistence = true }
		acl { tokens { initial_management = "`+management+`" } }`)
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		_, err := a.get("/v1/acl/tokens")
		return err
	})
	for _, command := range []string{"inspect", "restore"} {
		out, err := a.berth("snapshot", command, "testdata/consul-1.21/backup.snap")
		if err != nil || !strings.Contains(out, `config entries: 1 ("service-defaults/web")`) {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
	}
	recorded, err := os.ReadFile("testdata/consul-1.21/backup.expected.json")
	testutil.NoError(t, err)
	var expected map[string]any
	testutil.NoError(t, json.Unmarshal(recorded, &expected))
	for path, want := range expected {
		var got any
		if a.getJSON(path, &got); lacks(got, want) {
			t.Errorf("%s:\n got %v\nwant %v", path, got, want)
		}
	}
}
