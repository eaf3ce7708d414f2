//go:build fault

package fault

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

func TestFederation_AClientReadsWithoutItsServers(t *testing.T) {
	beside(t)
	const root = "00000000-0000-4000-8000-00000000aaaa"
	const path, name = "/v1/health/service/web?dc=dc2&stale", "web.service.dc2.consul"
	c := newCluster(t, options{servers: 1, clients: 1, datacenters: 2, key: testKey, configure: func(h *host) {
		h.token = root
		h.set(map[string]any{"primary_datacenter": "dc1", "acl": map[string]any{
			"enabled": true, "default_policy": "deny", "dns": "all", "tokens": map[string]any{"initial_management": root},
		}})
	}})
	server, far, client := c.servers[0], c.of("dc2")[0], c.clients[0]
	c.deploy(far, "web", `"Address":"10.214.9.1"`)
	c.answers(client, name, "10.214.9.1")
	c.eventually(patience(20*time.Second), func() error {
		text, err := os.ReadFile(datadir.WANRoutes.In(client.dataDir()).Path)
		if err != nil || containsAll(string(text), `"Pinned":""`) {
			return fmt.Errorf("no pinned route yet: %s %v", text, err)
		}
		return nil
	})
	byToken := func() (results []string) {
		for _, client.token = range []string{"", "00000000-0000-4000-8000-00000000dead", root} {
			var entries []any
			err := client.getJSON(path, &entries)
			results = append(results, fmt.Sprint(len(entries), err))
		}
		return results
	}
	forwarded := byToken()
	testutil.Equal(t, []string{forwarded[0], forwarded[2]}, []string{"0 <nil>", "1 <nil>"})

	c.powerOff(server)
	c.deploy(far, "web", `"Address":"10.214.9.2"`)
	t.Log("a redeploy just after the loss is in DNS after", c.answers(client, name, "10.214.9.2"))
	testutil.Equal(t, byToken(), forwarded)

	refused := func() error {
		began := time.Now()
		if _, err := client.get(path); err == nil || !containsAll(err.Error(), "can reach "+far.addr()+":8300") {
			return fmt.Errorf("the error does not name the remedy: %v", err)
		}
		t.Log("a read fails after", time.Since(began))
		return nil
	}
	c.Partition(client, far)
	client.end(syscall.SIGUSR2)
	client.Start()
	c.eventually(patience(10*time.Second), refused)
	c.Heal()
	t.Log("a restarted client resolves after", c.answers(client, name, "10.214.9.2"))

	// An empty cluster at the same address must not pass for dc2.
	far.Kill()
	testutil.NoError(t, far.WipeData())
	far.Start()
	c.waitLeader("dc2", patience(20*time.Second))
	testutil.NoError(t, refused())
}
