//go:build fault

package fault

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// lock runs the host's `berth lock` with a job that ignores SIGTERM, and keeps appending the host's name to a file.
func (h *host) lock(retries int, file string) {
	job := fmt.Sprintf("trap '' TERM; while :; do echo %s >>%s; sleep 0.1; done", h.name, file)
	cmd := exec.Command("ip", "netns", "exec", h.ns, cmp.Or(h.binary, testagent.Binary()),
		"lock", "-monitor-retry", fmt.Sprint(retries), "job", job)
	cmd.Env, cmd.SysProcAttr = h.environ(), &syscall.SysProcAttr{Setpgid: true}
	testutil.NoError(h.t, cmd.Start())
	h.t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have ended
		_ = cmd.Wait()
	})
}

// The holder's command lives on until its lease is over, while its host is cut off or has left.
func TestLock_HasOneHolderBesideRelease060(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	for _, loss := range []struct {
		name    string
		retries int // above 52, the lease outlasts a lock delay
		happens func(c *Cluster, h *host)
	}{
		{"cut off", 3, func(c *Cluster, h *host) { c.unplug([]*host{h}) }},
		{"cut off", 10, func(c *Cluster, h *host) { c.unplug([]*host{h}) }},
		{"cut off", 60, func(c *Cluster, h *host) { c.unplug([]*host{h}) }},
		{"left", 70, func(_ *Cluster, h *host) { h.Stop() }},
	} {
		for _, old := range []string{"none", "server", "holder", "successor"} {
			t.Run(fmt.Sprint(loss.name, ", ", loss.retries, " retries, of 0.6.0: ", old), func(t *testing.T) {
				beside(t)
				c := newCluster(t, options{servers: 1, clients: 2, stopped: true, configure: likeInit})
				c.certify()
				holder, successor := c.hosts[1], c.hosts[2]
				for i, role := range []string{"server", "holder", "successor"} {
					if role == old {
						c.hosts[i].binary = testrelease.Binary(t, testrelease.Seventh)
					}
					c.hosts[i].Start()
				}
				file := filepath.Join(t.TempDir(), "holders")
				works := func(h *host) func() error {
					return func() error {
						if text, err := os.ReadFile(file); !strings.Contains(string(text), h.name) {
							return fmt.Errorf("%s has no lock: %v", h.name, err)
						}
						return nil
					}
				}
				for _, h := range []*host{holder, successor} {
					c.says(h, "lock ready true", true)
				}
				holder.lock(loss.retries, file)
				c.eventually(patience(joinLimit), works(holder))
				successor.lock(loss.retries, file)
				loss.happens(c, holder)
				lost := time.Now()
				c.eventually(10*time.Minute, works(successor))
				t.Logf("the successor starts after %.0f s", time.Since(lost).Seconds())
				time.Sleep(time.Second) // for a second holder to show
				text, err := os.ReadFile(file)
				testutil.NoError(t, err)
				if _, later, _ := strings.Cut(string(text), successor.name); strings.Contains(later, holder.name) {
					t.Error("both hosts have run the command at once")
				}
			})
		}
	}
}
