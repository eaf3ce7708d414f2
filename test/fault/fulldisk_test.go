//go:build fault

package fault

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestFullDisk_OfTheOnlyServerIsNamedOnEveryHost(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, clients: 1, stopped: true, configure: func(h *host) {
		h.set(map[string]any{"raft_logstore": map[string]any{"wal": map[string]any{"segment_size_mb": 1}}})
	}})
	for _, h := range c.hosts {
		c.SmallDisk(h, 32)
		h.Start()
	}
	wantAll := func(command, words string) {
		t.Helper()
		for _, h := range c.hosts {
			args := []string{command}
			if command == "recover" {
				args = append(args, "-data-dir", h.dataDir())
			}
			c.eventually(patience(20*time.Second), func() error {
				if out := fmt.Sprint(h.berth(args...)); !strings.Contains(out, words) || strings.Contains(out, "`berth recover") {
					return fmt.Errorf("%s on %s: %s", command, h.name, out)
				}
				return nil
			})
		}
	}
	wantAll("health", "leader is")
	free := c.exhaustDisk(c.waitLeader("dc1", patience(5*time.Second)))
	for _, command := range []string{"health", "status", "doctor", "recover"} {
		wantAll(command, "disk is full")
	}
	free()
	wantAll("health", "leader is")
	wantAll("recover", "nothing to recover")
}
