//go:build hosts

package hosts

import (
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestReplaceADeadServer follows docs/operations.md, with the two mistakes that are easy to make.
func TestReplaceADeadServer(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	next := l.NewHost(4)
	hosts := l.Cluster(3)
	first, second, dead := hosts[0], hosts[1], hosts[2]
	next.Install("hostname " + dead.Name)
	printed := first.Sh("berth join-token create")
	for _, h := range hosts[1:] {
		h.Sh("berth init -yes -server -join " + l.JoinToken(printed))
	}
	first.Await("berth status | grep 'failure tolerance 1'")

	dead.PowerOff()
	second.Refuses("berth leave", "would break the quorum", "first start or remove "+dead.Name)
	second.Await("berth kv put a b; systemctl is-active berth")
	first.Await("berth members -status failed | grep " + dead.Name)

	if out := next.Sh("berth init -yes -join " + l.JoinToken(printed)); !strings.Contains(out, dead.Name+" was a server") {
		t.Errorf("the join does not say that the host was a server:\n%s", out)
	}
	next.Await("[ $(berth operator raft list-peers | grep -cw true) = 2 ] && [ $(getent hosts consul.service.consul | wc -l) = 2 ]")
	first.Await("berth doctor | grep 'two servers vote'")

	next.Sh("berth init -yes -server -join " + l.JoinToken(printed))
	for _, h := range []*lab.Host{first, second, next} {
		h.Await("berth status | grep 'failure tolerance 1' && berth doctor")
	}
	first.PowerOff()
	second.Await("berth kv put a c")
}
