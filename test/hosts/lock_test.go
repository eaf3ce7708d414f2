//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestLock runs a job on a client, with the rights that docs/reference/locks.md names. The server waits for the same lock.
func TestLock(t *testing.T) {
	testutil.Long(t)
	hosts := lab.New(t).Cluster(2)
	server, client := hosts[0], hosts[1]
	client.Refuses("berth lock jobs/report true", "session")
	server.Sh(`berth acl policy create -name report -rules '
			key_prefix "jobs/report/" { policy = "write" }
			session "` + client.Name + `" { policy = "write" }'
		berth acl token create -policy-name report -format=secret >/shared/report.token`)
	client.Await("CONSUL_HTTP_TOKEN=$(cat /shared/report.token) berth lock -n 2 jobs/report true")
	client.Sh(`systemd-run -E CONSUL_HTTP_TOKEN=$(cat /shared/report.token) berth lock -monitor-retry 120 jobs/report \
		'echo begun >>/shared/order; until [ -e /shared/finish ]; do sleep 1; done; echo finished >>/shared/order'`)
	server.Await("grep begun /shared/order")
	server.Sh("systemd-run berth lock jobs/report 'echo next >>/shared/order'")

	t.Log("an outage beyond the longest lock delay")
	client.Sh("ip route add blackhole " + server.IP)
	server.Await("berth members | grep '" + client.Name + ".*failed'")
	client.Sh("sleep 70; ip route del blackhole " + server.IP)
	client.Sh("systemctl restart berth; touch /shared/finish")
	server.Await(`cat /shared/order; [ "$(xargs </shared/order)" = 'begun finished next' ]`)
}
