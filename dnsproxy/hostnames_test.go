package dnsproxy

import (
	"testing"

	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func TestHostNameInstances(t *testing.T) {
	c := newCatalog()
	for _, node := range []string{"a", "b", "idle", "down"} {
		c.node(node, "10.0.0.7")
	}
	c.add("a", "db", "a.node.consul", 1)
	c.add("b", "db", "b.node.consul", 1)
	c.add("idle", "db", "idle.node.consul", 1, weights(0, 0))
	c.add("down", "db", "down.node.consul", 1, status("critical"))
	s := start(t, c)
	for _, name := range []string{"db.service.consul", "db"} {
		for _, typ := range []string{"A", "AAAA", "CNAME", "ANY", "TXT"} {
			targets := map[string]bool{}
			for range 40 {
				for _, r := range ask(t, s, name, typ, "tcp").Answer {
					if alias, ok := r.(*dns.CNAME); ok {
						targets[alias.Target] = true
					}
				}
			}
			testutil.Equal(t, targets, map[string]bool{"a.node.consul.": true, "b.node.consul.": true})
		}
	}
	srv := ask(t, s, "db.service.consul", "SRV")
	testutil.Equal(t, []int{len(srv.Answer), len(srv.Extra)}, []int{3, 3})
}
