//go:build fault

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"berth/internal/join/enroll"
	"berth/internal/testkit/testutil"
)

// likeInit gives a host the settings that `berth init` writes on all hosts, except for ACLs. Servers
// are promoted sooner than by default, and a busy machine does not make them unhealthy.
func likeInit(h *host) {
	h.set(map[string]any{"encrypt": testKey, "rejoin_after_leave": true})
	if h.server {
		h.set(map[string]any{"autopilot": map[string]any{
			"server_stabilization_time": "1s", "last_contact_threshold": "1s",
		}})
	}
}

// initFirst starts the first host of a cluster as `berth init` does, and waits until it takes writes.
func (c *Cluster) initFirst(h *host) {
	c.t.Helper()
	h.set(map[string]any{"bootstrap_expect": 1, "retry_join": []string{}})
	h.Start()
	c.eventually(patience(20*time.Second), func() error { return h.put("/v1/kv/founded", "x") })
}

// markInit leaves the traces by which a first host knows that `berth init` set it up, and that its
// data directory is empty on purpose.
func (h *host) markInit() {
	h.t.Helper()
	h.file = enroll.ConfigFile // JSON is YAML
	testutil.NoError(h.t, os.WriteFile(filepath.Join(h.dataDir(), enroll.NewClusterFile), nil, 0o644))
}

// initJoin configures a server as a join token does: it founds nothing, and knows the present servers.
func initJoin(h *host, servers []*host) {
	var seeds []string
	for _, other := range servers {
		if other != h {
			seeds = append(seeds, other.fqdn())
		}
	}
	h.set(map[string]any{"bootstrap_expect": 0, "retry_join": seeds})
}

// writeMany does what writeKeys does, with concurrent requests.
func (c *Cluster) writeMany(h *host, prefix string, n int) {
	c.t.Helper()
	const workers = 8
	errs := make([]error, workers)
	var wg sync.WaitGroup
	for w := range workers {
		wg.Go(func() {
			for i := w; i < n && errs[w] == nil; i += workers {
				errs[w] = h.put(fmt.Sprint("/v1/kv/", prefix, "/", i), "x")
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		testutil.NoError(c.t, err)
	}
}

// raftStats is a server's own view of its log.
type raftStats struct {
	State  string
	Term   uint64 `json:"term,string"`
	Last   uint64 `json:"last_log_index,string"`
	Commit uint64 `json:"commit_index,string"`
}

func (h *host) raftStats() (raftStats, error) {
	var self struct{ Stats struct{ Raft raftStats } }
	err := h.getJSON("/v1/agent/self", &self)
	return self.Stats.Raft, err
}

// nodeName is the name under which the host runs next. It differs from name after a rename.
func (h *host) nodeName() string { return h.config["node_name"].(string) }
