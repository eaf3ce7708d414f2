//go:build releases

package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

// stored returns what populate has written, with all indexes.
func stored(a *agent, acls bool) facts {
	a.t.Helper()
	paths := []string{
		"/v1/kv/app/?recurse", "/v1/catalog/node/ext", "/v1/health/node/ext", "/v1/session/list",
		"/v1/query", "/v1/coordinate/node/ext", "/v1/operator/autopilot/configuration",
	}
	if acls {
		a.await("GET /v1/catalog/changes?about=ext", `"db"`)
		paths = append(paths, "/v1/acl/policies", "/v1/acl/roles", "/v1/acl/tokens",
			"/v1/catalog/changes?about=ext")
	}
	return a.values(paths...)
}

func wantStatus(a *agent, token, request string, want int) {
	a.t.Helper()
	eventually(a.t, func() error {
		r, err := a.sendAs(token, request)
		if err == nil && r.status != want {
			err = fmt.Errorf("%s: %s: %d %s, want %d", a.name, request, r.status, r.body, want)
		}
		return err
	})
}

// wantStored checks that the data is there, and that it is in force.
func wantStored(a *agent, acls bool, want facts) {
	a.t.Helper()
	a.await("PUT /v1/kv/probe x", "true") // the log has been applied
	atLeast(a.t, "stored values", len(want), 100)
	testutil.NoError(a.t, want.keptIn(stored(a, acls)))
	wantStatus(a, managementToken, "GET /v1/kv/deleted", 404)
	a.awaitDNS("db", "192.0.2.1")
	if acls {
		wantStatus(a, readerToken, "GET /v1/kv/app/binary", 200)
		wantStatus(a, readerToken, "PUT /v1/kv/app/binary", 403)
	}
}

// writeBatches writes concurrently, so that commands share raft entries.
func writeBatches(a *agent, prefix string) {
	var wg sync.WaitGroup
	for i := range 60 {
		wg.Go(func() {
			r, err := a.send(fmt.Sprintf("PUT /v1/kv/app/%s/%d %d", prefix, i%20, i))
			if err != nil || r.status != 200 {
				a.t.Errorf("write %d: %v %s", i, err, r.body)
			}
		})
	}
	wg.Wait()
}

func awaitFile(a *agent, pattern, text string) {
	a.t.Helper()
	eventually(a.t, func() error {
		files, _ := filepath.Glob(filepath.Join(a.dir, "data", pattern))
		for _, file := range files {
			if b, err := os.ReadFile(file); err == nil && strings.Contains(string(b), text) {
				return nil
			}
		}
		return fmt.Errorf("no %s has %q", pattern, text)
	})
}

func TestServerData_LogAfterACrash(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		a := newServer(t, r)
		a.start(r.binary)
		populate(a, r.hasACLs())
		writeBatches(a, "batch")
		want := stored(a, r.hasACLs())
		for range 2 { // the second start reads what the first has migrated
			a.stop(os.Kill)
			a.start(candidate)
			wantStored(a, r.hasACLs(), want)
		}
	})
}

func TestServerData_RaftSnapshotAndLog(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		a := newServer(t, r,
			"{raft_snapshot_threshold: 1, raft_snapshot_interval: 1s, raft_trailing_logs: 1}")
		a.start(r.binary)
		populate(a, r.hasACLs())
		a.await("PUT /v1/kv/app/in-snapshot")
		awaitFile(a, "raft/snapshots/*[0-9]/state.bin", "app/in-snapshot")
		a.configure("raft_snapshot_threshold: 10000")
		a.restart(r.binary)
		a.await("PUT /v1/kv/app/in-log")
		writeBatches(a, "batch")
		want := stored(a, r.hasACLs())
		a.restart(candidate)
		wantStored(a, r.hasACLs(), want)
	})
}

func TestSnapshotArchive(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		a := newServer(t, r)
		snapshot := func(binary, verb string) {
			cmd := exec.Command(binary, "snapshot", verb, a.dir+"/backup.snap")
			cmd.Env = []string{
				fmt.Sprint("BERTH_HTTP_ADDR=127.0.0.1:", a.http), "BERTH_HTTP_TOKEN=" + managementToken,
			}
			if out := output(t, cmd); verb == "inspect" && !strings.Contains(out, "KVS") {
				t.Errorf("inspect lists no keys:\n%s", out)
			}
		}
		a.start(r.binary)
		populate(a, r.hasACLs())
		writeBatches(a, "batch")
		want := stored(a, r.hasACLs())
		snapshot(r.binary, "save")
		snapshot(candidate, "inspect")
		a.reset()
		a.start(candidate)
		a.await("GET /v1/operator/autopilot/health", `"Healthy":true`)
		a.await("PUT /v1/kv/deleted x")
		snapshot(candidate, "restore")
		wantStored(a, r.hasACLs(), want)
	})
}

func TestClientData(t *testing.T) {
	eachRelease(t, func(t *testing.T, r release) {
		server, a := newServer(t, r), newAgent(t, "client")
		if r.hasACLs() {
			a.enableACLs()
		}
		a.join(server)
		engine := a.attachEngine()
		engine.Run(container(t, "shop", "TAGS=blue"))
		server.start(r.binary)
		a.start(r.binary)
		populate(server, r.hasACLs())
		registerWeb(a)
		a.await(`PUT /v1/agent/service/register {"Name":"resting"}`)
		a.await("PUT /v1/agent/service/maintenance/resting?enable=true&reason=why")
		if r.hasACLs() {
			a.await(fmt.Sprintf(`PUT /v1/agent/token/default {"Token":%q}`, readerToken))
		}
		const secondKey = "NTQzMjEwOTg3NjU0MzIxMA=="
		a.await(fmt.Sprintf(`POST /v1/operator/keyring {"Key":%q}`, secondKey))
		a.awaitDNS("shop", "127.0.0.1")
		awaitFile(a, "docker.json", "shop")
		local := []string{"/v1/agent/services", "/v1/agent/checks"}
		want := a.values(local...)
		id := strings.TrimSpace(readFile(t, a.dir, "data/node-id"))

		// Without server and engine, whatever the client knows comes from its files.
		a.stop(syscall.SIGTERM)
		server.stop(syscall.SIGTERM)
		engine.Down()
		a.start(candidate)
		a.awaitDNS("db", "192.0.2.1")

		server.start(candidate) // it resolves tokens
		eventually(t, func() error { return want.keptIn(a.values(local...)) })
		a.await("GET /v1/agent/self", id)
		a.await("GET /v1/operator/keyring", `"`+secondKey+`":2`)
		wantStatus(a, "", "GET /v1/kv/app/binary", 200)
	})
}
