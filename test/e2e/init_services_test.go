//go:build e2e

package e2e

import "testing"

func TestInit_RootOnAClientManagesItsOwnServices(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 2)
	a, b := hosts[0], hosts[1]
	b.sh(a.initCluster(""))
	const put = "curl -sSf -X PUT --unix-socket /var/lib/berth/cli.sock http://localhost/v1/"

	b.sh("berth services register -name db -port 5432")
	a.await("berth resolve db.service.consul", `10\.9\.0\.2`)
	b.sh(put + `agent/check/register -d '{"Name": "alive", "ServiceID": "db", "TTL": "1h"}'`)
	a.await("berth instances db", "critical")
	b.sh(put + "agent/check/warn/alive")
	a.await("berth instances db", "warning")
	b.sh(put + "agent/check/deregister/alive; systemctl restart berth.service")
	a.await("berth instances db", "passing")

	// Other nodes, the servers' own name and callers without the socket stay out of reach.
	a.sh("berth services register -name db -port 5432")
	b.await("berth resolve db.service.consul", `10\.9\.0\.1`)
	b.refuses(put+`catalog/deregister -d '{"Node": "a", "ServiceID": "db"}'`, "403")
	b.refuses(put+`'agent/service/maintenance/db?enable=true&node=a'`, "403")
	b.refuses("berth services register -name Consul -id other -port 1", "403")
	b.refuses("berth services register -http-addr 127.0.0.1:8500 -name db -port 1", "403")

	b.sh("berth services deregister -id db")
	a.await("berth instances db | grep -c 5432", "^1\n")
}
