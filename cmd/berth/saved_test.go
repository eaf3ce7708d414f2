package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

func savedFile(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	testutil.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func TestLive_FilesAsSaved(t *testing.T) {
	a := startClosed(t, t.TempDir(), managementSecret, "")
	output := func(t *testing.T, stdin string, args ...string) string {
		t.Helper()
		r := berthCommand(t, a.environ(), stdin, args...)
		if r.status != 0 {
			t.Fatalf("%v: %+v", args, r)
		}
		return r.stdout
	}

	const export = "[\n  {\"key\": \"a\", \"value\": \"aGk=\"}\n]\n"
	testutil.AsSaved(t, export, func(t *testing.T, saved string) {
		file := savedFile(t, "kv.json", saved)
		output(t, "", "kv", "import", "-prefix", t.Name()+"/file", "@"+file)
		output(t, saved, "kv", "import", "-prefix", t.Name()+"/stdin")
		testutil.Equal(t, output(t, "", "kv", "get", t.Name()+"/file/a"), "hi\n")
		testutil.Equal(t, output(t, "", "kv", "get", t.Name()+"/stdin/a"), "hi\n")

		output(t, "", "kv", "put", "bytes", "@"+file)
		var entries []struct{ Value []byte }
		testutil.NoError(t, a.client().Get(t.Context(), "/v1/kv/bytes", nil, &entries))
		testutil.Equal(t, string(entries[0].Value), saved)
	})

	const rules = "acl = \"read\"\n# but\nkey \"a\" { policy = \"deny\" }\n"
	output(t, "", "acl", "policy", "create", "-name", "p")
	testutil.AsSaved(t, rules, func(t *testing.T, saved string) {
		got := output(t, saved, "acl", "policy", "update", "-name", "p", "-rules", "-")
		if !strings.Contains(strings.ReplaceAll(got, "\u200b", ""), "\nkey \"a\" { policy = \"deny\" }\n") {
			t.Errorf("got %q", got)
		}
	})
	policy := &apitypes.ACLPolicy{Name: "api", Rules: "\ufeff" + strings.ReplaceAll(rules, "\n", "\r")}
	testutil.NoError(t, a.client().Put(t.Context(), "/v1/acl/policy", nil, policy, policy))
	testutil.Equal(t, policy.Rules, rules)

	testutil.AsSaved(t, managementSecret+" \n", func(t *testing.T, saved string) {
		got := output(t, "", "acl", "token", "read", "-self", "-token-file", savedFile(t, "token", saved))
		if !strings.Contains(got, managementSecret) {
			t.Errorf("got %q", got)
		}
	})

	const service = "# ours\nservice {\n  name = \"web\"\n}\n"
	testutil.AsSaved(t, service, func(t *testing.T, saved string) {
		got := output(t, "", "services", "register", savedFile(t, "web.hcl", saved))
		testutil.Equal(t, got, "Registered service: web\n")
	})
}
