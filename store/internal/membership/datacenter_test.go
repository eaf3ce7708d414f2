package membership

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/member"
)

func TestDatacenter_PinsAndUsesOneCluster(t *testing.T) {
	in := func(cluster string) member.Server {
		return member.Server{Name: cluster, Datacenter: "dc1", Cluster: cluster, Status: berth.MemberAlive, Features: features}
	}
	failed, dev, waiting := in("A"), in("A"), in("A")
	failed.Status, dev.InMemory, waiting.Expect = berth.MemberFailed, true, 3
	for name, c := range map[string]struct {
		servers         Datacenter
		settled, usable string
		replaced        bool
	}{
		"one cluster":          {Datacenter{in("A"), in("A")}, "A", "A A", false},
		"a wiped server":       {Datacenter{in("A"), in("B"), in("")}, "", "A", false},
		"only the namesake":    {Datacenter{failed, in("B")}, "", "", true},
		"recovered":            {Datacenter{in("A"), in("A.1.ab")}, "A", "A.1.ab", false},
		"without a disk":       {Datacenter{dev}, "", "A", false},
		"the first of several": {Datacenter{waiting}, "", "A", false},
	} {
		t.Run(name, func(t *testing.T) {
			var usable []string
			for _, srv := range c.servers.Usable("A") {
				usable = append(usable, srv.Name)
			}
			testutil.Equal(t, strings.Join(usable, " "), c.usable)
			testutil.Equal(t, c.servers.Settled(), c.settled)
			testutil.Equal(t, c.servers.Replaced("A", "dc2").Kind != "", c.replaced)
		})
	}
}
