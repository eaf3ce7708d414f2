//go:build fault

package fault

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/archive"
)

// smallFiles are those of an agent's data directory, without raft's.
func (h *host) smallFiles() (files []string) {
	h.t.Helper()
	err := filepath.WalkDir(h.dataDir(), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			if d.Name() == "raft" {
				return fs.SkipDir
			}
			return err
		}
		if info, err := d.Info(); err == nil && info.Size() > 0 {
			files = append(files, path)
		}
		return nil
	})
	testutil.NoError(h.t, err)
	return files
}

// An agent whose disk has changed a bit starts as ever, or names the file. It never goes on without its
// services, its key or its identity and says nothing.
func TestFlippedBit_InAnyFileOfAnAgent(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, clients: 1, key: testKey})
	client := c.clients[0]
	testutil.NoError(t, client.register("web", "web", 80))
	works := func() error {
		if err := client.memberIs(c.servers[0].name, 1); err != nil {
			return err
		}
		return client.resolves("web.service.consul", 1)
	}
	c.eventually(patience(10*time.Second), works)
	client.Kill()
	files := client.smallFiles()
	t.Logf("%d files: %v", len(files), files)
	for _, file := range files {
		for range rounds(8) {
			good, err := os.ReadFile(file)
			if err != nil || len(good) == 0 {
				break // it comes and goes
			}
			at, bit := rand.IntN(len(good)), rand.IntN(8)
			bad := bytes.Clone(good)
			bad[at] ^= 1 << bit
			testutil.NoError(t, os.WriteFile(file, bad, 0o600))
			seen := len(client.linesWith(filepath.Base(file)))
			client.Start()
			named := func() bool { return len(client.linesWith(filepath.Base(file))) > seen }
			c.eventually(patience(10*time.Second), func() error {
				if err := works(); err != nil && !named() {
					return fmt.Errorf("bit %d of byte %d of %s: %w", bit, at, file, err)
				}
				return nil
			})
			ended := false // an agent that refuses the file names it first, and ends a moment later
			c.eventually(patience(10*time.Second), func() error {
				if ended = !client.running() && named(); ended {
					return nil
				}
				return client.register("web", "web", 80)
			})
			if len(client.linesWith("goroutine ")) > 0 {
				t.Fatalf("bit %d of byte %d of %s: a panic", bit, at, file)
			}
			if !ended {
				c.eventually(patience(10*time.Second), works)
				client.Kill()
			}
			if now, err := os.ReadFile(file); err == nil && bytes.Equal(now, bad) { // not written anew: the next bit would be a second one
				testutil.NoError(t, os.WriteFile(file, good, 0o600))
			}
		}
	}
}

func TestCraftedSnapshot_ChangesNothing(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1})
	server := c.servers[0]
	c.write(server, "mine")
	saved, _, err := server.do(t.Context(), http.MethodGet, "/v1/snapshot", "")
	testutil.NoError(t, err)
	var state bytes.Buffer
	_, err = archive.Read(bytes.NewReader(saved), func(r io.Reader, _ int64) error { _, err := state.ReadFrom(r); return err })
	testutil.NoError(t, err)
	var crafted bytes.Buffer
	testutil.NoError(t, archive.Write(&crafted, archive.Meta{Version: 1, Index: math.MaxUint64 - 1}, &state, int64(state.Len())))
	if _, _, err := server.do(t.Context(), http.MethodPut, "/v1/snapshot", crafted.String()); err == nil || !strings.Contains(err.Error(), "meta.json has the index") {
		t.Errorf("got %v", err)
	}
	c.write(server, "after")
	server.Kill()
	server.Start()
	c.waitLeader("dc1", patience(10*time.Second))
	c.has(server, "after")
}
