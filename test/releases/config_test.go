//go:build releases

package releases

import (
	"os/exec"
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// configReference returns the keys that a binary declares, each with its flags and variable.
func configReference(t *testing.T, binary string) facts {
	f := facts{}
	page := output(t, exec.Command(binary, "docs", "config"))
	if exceptions := matches("^These keys have no variable: .*", page); len(exceptions) > 0 {
		addKeysByRule(f, page, exceptions[0][0])
		return f
	}
	// 0.1.0 has one key in a row, and columns for its flag and variable.
	for _, row := range matches("^\\| `([^`]+)` \\|(?:([^|\n]*\\|[^|\n]*)\\|.)?", page) {
		f.add("%s", row[1])
		for _, m := range matches("`(-[\\w-]+|BERTH_\\w+)`", row[2]) {
			f.add("%s by %s", row[1], m[1])
		}
	}
	return f
}

// addKeysByRule reads a page that names the variables by a rule, which a test of daemon/options
// holds. Keys of stanzas and ignored keys have no variable.
func addKeysByRule(f facts, page, exceptions string) {
	options, rest, _ := strings.Cut(page, "\n## Stanzas\n")
	for _, part := range []string{options, rest} {
		for _, cell := range matches("^\\| `[^|]*", part) {
			for _, m := range matches("`([^`]+)`(?: \\(`(-[\\w-]+)`\\))?", cell[0]) {
				key, flag := m[1], m[2]
				f.add("%s", key)
				if flag != "" {
					f.add("%s by %s", key, flag)
				}
				if part == options && !strings.Contains(exceptions, "`"+key+"`") {
					f.add("%s by BERTH_%s", key, strings.ToUpper(strings.ReplaceAll(key, ".", "_")))
				}
			}
		}
	}
}

func TestConfigKeys(t *testing.T) {
	eachOf(t, sample(), func(t *testing.T, r release) {
		want := configReference(t, r.binary).drop(`^acl_\*token$|^consul$`) // now listed one by one, and as consul.*
		atLeast(t, "keys, flags and variables", len(want), 500)
		testutil.NoError(t, want.keptIn(configReference(t, candidate)))
	})
}

// A rollback leaves the 00-defaults.yaml of a new installation in place.
func TestConfigDefaultsSuitThePreviousRelease(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		if testrelease.Before(r.commit, testrelease.Fourth) {
			t.Skip("docs/reference/older-releases.md has the steps")
		}
		cmd := exec.Command(r.binary, "validate", "../../internal/config/newinstall/defaults.yaml")
		cmd.Env = []string{"BERTH_DATA_DIR=" + t.TempDir(), "BERTH_BIND_ADDR=127.0.0.1"}
		output(t, cmd)
	})
}

// One configuration has the same effective values, as DebugConfig shows them.
func TestConfigValues(t *testing.T) {
	eachOf(t, sample(), func(t *testing.T, r release) {
		for _, document := range []string{"{}", readFile(t, "testdata/options.yaml")} {
			a := newServer(t, r, document)
			effective := func(binary string) facts {
				a.start(binary)
				defer a.reset()
				f := facts{}
				f.addValues("", a.await("GET /v1/agent/self").value.(map[string]any)["DebugConfig"])
				// Warnings are prose, the node ID is random, and the revision names the build.
				return f.drop(`^\.(Warnings|NodeID |Revision )`)
			}
			want := effective(r.binary)
			atLeast(t, "values", len(want), 200)
			if err := want.keptIn(effective(candidate)); err != nil {
				t.Error(err)
			}
		}
	})
}

// The prefix is blocked whatever the version of the server that would run the request.
func TestBlockedPrefix(t *testing.T) {
	eachOf(t, sample(), func(t *testing.T, r release) {
		server := newAgent(t, "server", serverOf(1))
		a := newAgent(t, "client", "http_config: {block_endpoints: [/v1/kv/secret]}")
		a.join(server)
		server.start(r.binary)
		a.start(candidate)
		server.await("PUT /v1/kv/secret/a kept")
		a.await("PUT /v1/kv/open x")
		for _, request := range []string{
			"GET /v1/kv/secret/a", "GET /v1/kv/?recurse", "DELETE /v1/kv/s?recurse",
			`PUT /v1/txn [{"KV":{"Verb":"delete-tree"}}]`, "GET /v1/snapshot",
		} {
			wantStatus(a, "", request, 403)
		}
		server.await("GET /v1/kv/secret/a?raw", "kept")
	})
}
