//go:build e2e

package e2e

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// consulDataDir unpacks what a Consul 1.21.4 server with made-up data left after a clean stop.
func consulDataDir(t *testing.T, logStore string, tarFlags ...string) string {
	t.Helper()
	dir := t.TempDir()
	archive := "testdata/consul-1.21/data-dir-" + logStore + ".tar.gz"
	testutil.NoError(t, exec.Command("tar", append(tarFlags, "-xzf", archive, "-C", dir)...).Run())
	return dir
}

// foreignFiles describes everything in dir but berth's subdirectory: mode, time and content.
func foreignFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	testutil.NoError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || path == dir {
			return err
		}
		if info.Name() == "berth.data" {
			return fs.SkipDir
		}
		var content []byte
		if info.Mode().IsRegular() {
			content, err = os.ReadFile(path)
		}
		files[path] = fmt.Sprintf("%v %v %x", info.Mode(), info.ModTime(), sha256.Sum256(content))
		return err
	}))
	return files
}

func TestConsulDataDir_IsNotChanged(t *testing.T) {
	testutil.Long(t)
	const management = "c0000000-0000-4000-8000-000000000001"
	const config = `encrypt = "MDEyMzQ1Njc4OWFiY2RlZg=="
		leave_on_terminate = false
		acl { enabled = true, enable_token_persistence = true }
		acl { tokens { initial_management = "` + management + `" } }`
	for _, kind := range []string{"wal", "boltdb", "client"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			var dir string
			role := []string{"-server", "-bootstrap"}
			if kind == "client" {
				dir = consulDataDir(t, "wal", "--exclude=raft", "--exclude=server_metadata.json")
				server := startAgent(t, "", "-dev", "-node", "server", "-hcl", config)
				role = []string{"-retry-join", fmt.Sprint("127.0.0.1:", server.lan)}
			} else {
				dir = consulDataDir(t, kind)
			}
			before := foreignFiles(t, dir)
			nodeID, err := os.ReadFile(filepath.Join(dir, "node-id"))
			testutil.NoError(t, err)
			_, a := scripted(t, append(role, "-data-dir", dir, "-hcl", config)...)
			a.Env = append(a.Env, "BERTH_HTTP_TOKEN="+management)
			run := func(args ...string) {
				t.Helper()
				testutil.Eventually(t, soon, 50*time.Millisecond, func() error {
					if out, err := a.berth(args...); err != nil {
						return fmt.Errorf("%v: %w: %s", args, err, out)
					}
					return nil
				})
			}
			run("kv", "put", "kept", "1")
			run("services", "register", "-name", "kept")
			run("reload")
			run("acl", "set-agent-token", "default", management)
			if kind != "client" {
				run("acl", "reset", "-data-dir", dir)
			}
			a.stop()
			testutil.Equal(t, foreignFiles(t, dir), before)
			if !strings.Contains(a.Log.String(), "berth kv import") {
				t.Error("the log does not say how to import")
			}

			for path := range before {
				testutil.NoError(t, os.RemoveAll(path))
			}
			a.start()
			run("kv", "get", "kept")
			_, err = a.get("/v1/agent/service/kept")
			testutil.NoError(t, err)
			_, err = a.get("/v1/agent/service/web") // registered with Consul
			testutil.NoError(t, err)
			var self struct{ Config struct{ NodeID string } }
			a.getJSON("/v1/agent/self", &self)
			testutil.Equal(t, self.Config.NodeID, string(nodeID))
			testutil.Equal(t, foreignFiles(t, dir), map[string]string{})
		})
	}
}
