//go:build releases

package releases

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// writers write new keys through every agent, and remember which were acknowledged.
type writers struct {
	stop func()

	mu    sync.Mutex
	acked map[*agent][]string
}

func startWriters(t *testing.T, agents []*agent) *writers {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	w := &writers{acked: map[*agent][]string{}, stop: func() { cancel(); wg.Wait() }}
	t.Cleanup(w.stop)
	for _, a := range agents {
		wg.Go(func() {
			for i := 0; backoff.Sleep(ctx, 20*time.Millisecond) == nil; i++ {
				key := fmt.Sprintf("load/%s/%d", a.name, i)
				if r, err := a.send("PUT /v1/kv/" + key + " " + key); err == nil && r.value == true {
					w.mu.Lock()
					w.acked[a] = append(w.acked[a], key)
					w.mu.Unlock()
				}
			}
		})
	}
	return w
}

func (w *writers) count(a *agent) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acked[a])
}

// awaitProgress returns when writes through the agent succeed and its own state follows them.
func (w *writers) awaitProgress(a *agent) {
	a.t.Helper()
	before := w.count(a)
	eventually(a.t, func() error {
		if w.count(a) < before+5 {
			return fmt.Errorf("writes through %s do not succeed", a.name)
		}
		return nil
	})
	service := fmt.Sprintf("%s-%d", a.name, before)
	a.await(fmt.Sprintf(`PUT /v1/catalog/register {"Node":"load","Address":"192.0.2.9",
		"Service":{"Service":%q}}`, service))
	a.awaitDNS(service, "192.0.2.9")
}

// wantAll checks that each server has every acknowledged write, with the leader's indexes.
func (w *writers) wantAll(t *testing.T, servers []*agent) {
	w.stop()
	want := facts{}
	for _, keys := range w.acked {
		for _, key := range keys {
			want.add("%s = %s", key, key)
		}
	}
	atLeast(t, "acknowledged writes", len(want), 100)
	for _, s := range servers {
		eventually(t, func() error {
			own := s.await("GET /v1/kv/load/?recurse&stale").body
			var entries []berth.KVEntry
			testutil.NoError(t, json.Unmarshal([]byte(own), &entries))
			got := facts{}
			for _, e := range entries {
				got.add("%s = %s", e.Key, e.Value)
			}
			if own != s.await("GET /v1/kv/load/?recurse&consistent").body {
				return fmt.Errorf("the keys of %s differ from the leader's", s.name)
			}
			return want.keptIn(got)
		})
	}
}

// The steps are those of docs/upgrade.md, with both ways to roll back.
func TestRollingUpgradeAndRollback(t *testing.T) {
	// The first release's raft log is migrated, and only the run with 0.2.0 converts to host certificates under load.
	eachOf(t, sample(testrelease.First, testrelease.Third), upgradeAndRollBack)
}

func upgradeAndRollBack(t *testing.T, r release) {
	old, acls := r.binary, r.hasACLs()
	var servers []*agent
	for i := range 3 {
		servers = append(servers, newAgent(t, fmt.Sprint("server", i), serverOf(3)))
	}
	client := newAgent(t, "client")
	all := append(slices.Clone(servers), client)
	for _, a := range all {
		for _, s := range servers {
			a.join(s)
		}
		if acls {
			a.enableACLs()
		}
		a.start(old)
	}
	awaitHealthy := func() {
		servers[0].await("GET /v1/operator/autopilot/health", `"FailureTolerance":1`)
	}
	awaitHealthy()
	populate(client, acls)
	registerWeb(client)
	want, backup := stored(client, acls), client.await("GET /v1/snapshot").body

	w := startWriters(t, all)
	roll := func(binary string, agents ...*agent) {
		for _, next := range agents {
			t.Logf("restarting %s with %s", next.name, binary)
			next.restart(binary)
			for _, a := range all {
				w.awaitProgress(a)
			}
			awaitHealthy()
		}
	}
	roll(candidate, client, servers[0], servers[1])
	// A new leader must write nothing that the old server, or a rolled back one, cannot read.
	makeLeader(servers[0])
	w.awaitProgress(servers[2])
	if r.commit != testrelease.First { // which cannot read a log with checksums
		roll(old, servers[0], client)
		roll(candidate, servers[0], client)
	}
	roll(candidate, servers[2])
	w.wantAll(t, servers)
	for _, a := range all {
		wantStored(a, acls, want)
		a.awaitDNS("web", "192.0.2.3")
	}

	t.Log("rolling back from the snapshot")
	for _, a := range all {
		a.stop(syscall.SIGTERM)
	}
	for _, s := range servers {
		testutil.NoError(t, os.Rename(s.dir+"/data/raft", s.dir+"/raft.new"))
		s.start(old)
	}
	awaitHealthy() // a first leader writes its initial settings, even over a restore
	servers[0].await("PUT /v1/snapshot " + backup)
	testutil.NoError(t, os.Remove(client.dir+"/data/replica.snapshot"))
	client.start(old)
	wantStored(client, acls, want)
	wantStatus(client, managementToken, "GET /v1/kv/load/?keys", 404)
	client.await(`PUT /v1/agent/service/register {"Name":"back","Address":"192.0.2.4"}`)
	client.awaitDNS("back", "192.0.2.4")
	client.awaitDNS("web", "192.0.2.3")

	t.Log("upgrading again, over what the first attempt has left")
	if r.commit == testrelease.Third {
		upgradeAndConvert(t, servers, client, awaitHealthy)
	} else {
		for _, a := range all {
			awaitHealthy()
			a.restart(candidate)
		}
	}
	if !testrelease.Before(r.commit, testrelease.Fourth) {
		awaitHealthy()
		awaitConvertible(t, servers, all)
		client.manage("operator certificates enable", "Each host has its own certificate")
		rollWithCertificates(t, old, servers, client, awaitHealthy)
	}
	wantStored(client, acls, want)
}

func makeLeader(a *agent) {
	id := strings.TrimSpace(readFile(a.t, a.dir, "data/node-id"))
	eventually(a.t, func() error {
		if a.values("/v1/agent/self")[`/v1/agent/self.Stats.consul.leader = "true"`] {
			return nil
		}
		r, err := a.send("POST /v1/operator/raft/transfer-leader?id=" + id)
		return fmt.Errorf("%s does not lead: %s %v", a.name, r.body, err)
	})
}

// rollWithCertificates takes a converted cluster to a release and back. Each version follows a roster, and starts
// from credentials, that the other has written.
func rollWithCertificates(t *testing.T, old string, servers []*agent, client *agent, awaitHealthy func()) {
	all := append([]*agent{client}, servers...)
	for _, binary := range []string{old, candidate} {
		t.Logf("restarting the converted cluster with %s", binary)
		for _, a := range servers {
			a.restart(binary)
			a.await("PUT /v1/kv/load/restarted " + a.name)
			awaitHealthy()
		}
		client.await("POST /v1/operator/keyring/rotate")
		client.restart(binary)
		for _, a := range all {
			a.await("PUT /v1/kv/load/rotated " + a.name)
		}
	}
}
