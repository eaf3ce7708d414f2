//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"time"

	"berth/test/bench/internal/benchkit"
)

// backgroundScenarios measure work that no request waits for.
func backgroundScenarios() []scenario {
	return []scenario{
		{name: "backup-keys", size: 6000, noACLs: true, prepare: restartAfter(storeLargeKeys), jobs: []job{
			{what: "three scheduled backups of %s keys of 1 KB", run: awaitBackups, also: &memoryRise},
		}},
		{name: "snapshot", size: 6000, noACLs: true, prepare: restartAfter(storeLargeKeys), jobs: []job{
			{what: "snapshot of %s keys of 1 KB by the API", run: saveSnapshot, also: &memoryRise},
		}},
		{name: "backup-catalog", size: 3000, noACLs: true, prepare: restartAfter(servicesThatAre("passing")), jobs: []job{
			{what: "three scheduled backups of %s instances with checks", run: awaitBackups, also: &memoryRise},
		}},
		{name: "notify", size: 500, noACLs: true, prepare: servicesThatAre("critical"), jobs: []job{
			{what: "notify a webhook of %s problems", run: awaitNotifications, also: &bytesWritten},
		}},
	}
}

// restartAfter gets rid of the spare heap that writes leave, which would hide what a job needs.
func restartAfter(prepare work) work {
	return func(ctx context.Context, a *agent, size int) error {
		// Raft would apply a reloaded interval only after the present one.
		often := []byte("raft_snapshot_interval: 1s")
		if err := os.WriteFile(filepath.Join(a.configDir(), "raft.yaml"), often, 0o600); err != nil {
			return err
		}
		if err := a.restart(ctx); err != nil {
			return err
		}
		if err := prepare(ctx, a, size); err != nil {
			return err
		}
		if err := awaitRaftSnapshot(ctx, a); err != nil {
			return err
		}
		defer time.Sleep(2 * time.Second) // for a new leader's first pass over the catalog
		return a.restart(ctx)
	}
}

// awaitRaftSnapshot spares the next start a replay of the log, which leaves spare heap too.
func awaitRaftSnapshot(ctx context.Context, a *agent) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := reloadWith(ctx, a, "raft.yaml", "raft_snapshot_threshold: 50"); err != nil {
		return err
	}
	return benchkit.Poll(ctx, 10*time.Millisecond, func() error {
		done, _ := filepath.Glob(filepath.Join(a.dir, "data/raft/snapshots/*[0-9]")) // the pattern is well-formed
		return expect("raft snapshots", len(done), 1)
	})
}

func storeLargeKeys(ctx context.Context, a *agent, size int) error {
	const perTxn = 60
	for n := range size / perTxn {
		ops := make([]object, perTxn)
		for i := range ops {
			value := make([]byte, 1024)
			_, _ = rand.Read(value) // it never fails
			ops[i] = object{"KV": object{"Verb": "set", "Key": fmt.Sprint("app/", n*perTxn+i), "Value": value}}
		}
		if err := a.app.Put(ctx, "/v1/txn", nil, ops, nil); err != nil {
			return err
		}
	}
	return nil
}

// servicesThatAre registers services of one instance each, whose check has a status.
func servicesThatAre(status string) work {
	const perNode = 20
	return func(ctx context.Context, a *agent, size int) error {
		for n := range size / perNode {
			node := fmt.Sprint("host-", n)
			ops := []object{{"Node": object{"Verb": "set", "Node": object{"Node": node, "Address": address(n)}}}}
			for i := range perNode {
				id := serviceName(n*perNode + i)
				check := object{"Node": node, "CheckID": id, "Name": "alive", "ServiceID": id, "Status": status}
				ops = append(ops,
					object{"Service": object{"Verb": "set", "Node": node, "Service": object{"ID": id, "Service": id}}},
					object{"Check": object{"Verb": "set", "Check": check}})
			}
			if err := a.app.Put(ctx, "/v1/txn", nil, ops, nil); err != nil {
				return err
			}
		}
		return nil
	}
}

func saveSnapshot(ctx context.Context, a *agent, _ int) error {
	_, err := readIndex(ctx, a, "/v1/snapshot", "")
	return err
}

// reloadWith gives the agent one more configuration file.
func reloadWith(ctx context.Context, a *agent, name, text string) error {
	if err := os.WriteFile(filepath.Join(a.configDir(), name), []byte(text), 0o600); err != nil {
		return err
	}
	return a.admin.Put(ctx, "/v1/agent/reload", nil, nil, nil)
}

func awaitBackups(ctx context.Context, a *agent, _ int) error {
	dir := filepath.Join(a.dir, "backups")
	if err := reloadWith(ctx, a, "backup.yaml", fmt.Sprintf("backup: {directory: %q, interval: 1s}", dir)); err != nil {
		return err
	}
	return benchkit.Poll(ctx, 10*time.Millisecond, func() error {
		files, _ := filepath.Glob(filepath.Join(dir, "*.snap")) // the pattern is well-formed
		return expect("backups", min(len(files), 3), 3)
	})
}

func awaitNotifications(ctx context.Context, a *agent, size int) error {
	var mu sync.Mutex
	down := map[string]bool{}
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var event struct{ Problem struct{ ID, Kind string } }
		if json.NewDecoder(r.Body).Decode(&event) == nil && event.Problem.Kind == "service-down" {
			mu.Lock()
			defer mu.Unlock()
			down[event.Problem.ID] = true
		}
	}))
	defer receiver.Close()
	if err := reloadWith(ctx, a, "notify.yaml", fmt.Sprintf("notify: {webhook: %q, delay: 1s}", receiver.URL)); err != nil {
		return err
	}
	return benchkit.Poll(ctx, 10*time.Millisecond, func() error {
		mu.Lock()
		defer mu.Unlock()
		return expect("notifications", len(down), size)
	})
}
