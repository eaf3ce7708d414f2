//go:build fault

package fault

import (
	"fmt"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth/internal/testkit/testutil"
)

// The first server has bootstrap_expect 1 and no retry_join, and nothing says that `berth init` made it so.
func TestFirstHost_WipedRejoinsWithoutDenyingNames(t *testing.T) {
	beside(t)
	c := grownToThree(t, 5)
	first := c.servers[0]
	name := c.publish(first, "steady")
	first.Kill()
	c.write(c.waitLeader("dc1", patience(20*time.Second)), "meanwhile")
	testutil.NoError(t, first.WipeData())
	first.Start()
	c.eventually(patience(30*time.Second), func() error {
		addrs, rcode, err := first.lookup(name, time.Second)
		if rcode == dns.RcodeNameError && first.logged("leadership gained") == nil && first.isAlone() {
			t.Fatalf("%s has founded a cluster, and denies %s", first.name, name)
		}
		if err == nil && len(addrs) == 0 {
			err = fmt.Errorf("%s: %s", name, dns.RcodeToString[rcode])
		}
		return err
	})
	c.allHold("alone", 5)
}

func (h *host) isAlone() bool {
	var peers []string
	stats, err := h.raftStats()
	return err == nil && stats.State == "Leader" && h.getJSON("/v1/status/peers", &peers) == nil && len(peers) == 1
}

// It could not know better while it was cut off, and gives way when it hears of the others.
func TestFirstHost_WipedAndCutOffJoinsLater(t *testing.T) {
	beside(t)
	c := grownToThree(t, 5)
	first := c.servers[0]
	first.Kill()
	testutil.NoError(t, first.WipeData())
	c.Isolate(first)
	first.Start()
	c.says(first, "health", true)
	c.Heal()
	c.eventually(patience(40*time.Second), func() error { return first.logged("joins the cluster of another server") })
	c.allHold("alone", 5)
}
