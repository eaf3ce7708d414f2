package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// Every command and URL here fails, so that the agent has something to say about it.
const configWithSecrets = `
retry_join: ["exec=false secret_access_key=S3CRET-lan"]
retry_join_wan: ["exec=KEY=S3CRET-wan false"]
notify: {command: [ls, --token=S3CRET-notify], delay: 0s}
watches:
- {type: nodes, args: [ls, --key=S3CRET-watch]}
- type: nodes
  handler_type: http
  http_handler_config: {path: "http://S3CRET-user@127.0.0.1:1/S3CRET-path?key=S3CRET-query"}
`

func TestDebug_ShowsNoCredentials(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := startLive(t, "-config", configWithSecrets, "-docker", "tcp://user:S3CRET-docker@127.0.0.1:1")
	testutil.Eventually(t, 30*time.Second, 20*time.Millisecond, func() error {
		for _, line := range []string{"post to watch handler", "run ls", "notify.command", "docker at"} {
			if !strings.Contains(a.log.String(), line) {
				return fmt.Errorf("the log lacks %q:\n%s", line, a.log.String())
			}
		}
		return nil
	})
	dir := t.TempDir()
	a.want("debug", "-interval", "1s", "-duration", "1s", "-archive=false", "-output", dir)
	shown := map[string]string{"the log": a.log.String(), "doctor": a.run("doctor").stdout}
	files, _ := filepath.Glob(dir + "/*")
	for _, file := range files {
		text, err := os.ReadFile(file)
		testutil.NoError(t, err)
		shown[filepath.Base(file)] = string(text)
	}
	for place, text := range shown {
		if found := regexp.MustCompile(`S3CRET-\w+`).FindAllString(text, -1); found != nil {
			t.Errorf("%s shows %v", place, found)
		}
	}
	if !strings.Contains(shown["agent.json"], "exec=false hidden") {
		t.Errorf("agent.json does not name the program of retry_join")
	}
}
