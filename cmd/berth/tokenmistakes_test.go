package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// The commands go on: `berth acl bootstrap >"$BERTH_HTTP_TOKEN_FILE"` begins with an empty file.
func TestTokenFile_SaysThatItIsEmpty(t *testing.T) {
	a := newFakeAgent(t, map[string]string{
		"GET /v1/agent/members": membersJSON, "PUT /v1/acl/bootstrap": "{}", "PUT /v1/agent/token/default": "",
	})
	file := filepath.Join(t.TempDir(), "token")
	for content, empty := range map[string]bool{"": true, " \r\n\t": true, "\ufeff\n": true, "secret\n": false} {
		testutil.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		for _, c := range []struct {
			variable, line string
			status         int
		}{
			{"", "members -token-file FILE", 0},
			{"BERTH_HTTP_TOKEN_FILE", "members", 0},
			{"CONSUL_HTTP_TOKEN_FILE", "members -json", 0},
			{"", "acl bootstrap FILE", 0},
			{"", "acl set-agent-token default @FILE", 0},
			{"", "migrate status -consul-token-file FILE " + a.URL, 1},
			{"CONSUL_HTTP_TOKEN_FILE", "registrator -docker bad://engine consul://127.0.0.1:1", -1},
			{"", "init -join @FILE", 1},
			{"", "init -join FILE", 1},
			{"BERTH_JOIN_TOKEN_FILE", "init", 1},
		} {
			environ := []string{"BERTH_HTTP_ADDR=" + a.URL, c.variable + "=" + file}
			got := berthCommand(t, environ, "", strings.Fields(strings.Replace(c.line, "FILE", file, 1))...)
			if said := strings.Count(got.stderr, file+" is empty"); (said == 1) != empty || c.status >= 0 && got.status != c.status {
				t.Errorf("%s %s with %q: %+v", c.variable, c.line, content, got)
			}
		}
	}
}

func TestJoin_WithAJoinTokenPointsToInit(t *testing.T) {
	const token = "berthjoin_S3CRET"
	for line, asked := range map[string]string{
		token:                   "",
		token + " -server -yes": "",
		"-wan " + token:         "",
		"-token " + token:       "",
		"127.0.0.2 " + token:    "PUT /v1/agent/join/127.0.0.2",
	} {
		a := newFakeAgent(t, map[string]string{"PUT /v1/agent/join/127.0.0.2": ""})
		got := a.ask(t, strings.Fields("join "+line)...)
		if !strings.Contains(got.stderr, "berth init -join TOKEN") || strings.Contains(got.stdout+got.stderr, "S3CRET") ||
			(got.status == 0) != (asked != "") || strings.Join(a.asked(), ",") != asked {
			t.Errorf("%s: %+v, after %q", line, got, a.asked())
		}
	}
}
