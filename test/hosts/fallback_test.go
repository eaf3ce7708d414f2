//go:build hosts

package hosts

import (
	"fmt"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

var webCalls = []lab.Call{{Name: "web.service.consul", Port: 8080, Want: "web"}, {Name: "web.service.consul", Want: "web"}}

// runWeb is the command that starts an instance of web on an address.
func runWeb(container, ip, flags string) string {
	return fmt.Sprintf("docker run -d --name %s -p %s:8080:8080 -l SERVICE_8080_NAME=web %s "+
		"--entrypoint /webapp webapp -name web 8080", container, ip, flags)
}

// TestTwoDatacenters calls one name from a client of dc1, while the cluster grows and shrinks, and then while that
// client loses everything else in its datacenter.
func TestTwoDatacenters(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	far, spare := l.NewHost(4), l.NewHost(5)
	hosts := l.Cluster(3)
	server, worker, survivor := hosts[0], hosts[1], hosts[2]
	worker.Sh(runWeb("web", worker.IP, ""))
	server.Sh(runWeb("backup", server.IP, "-l SERVICE_DNS_BACKUP=true") + "; berth wait backup")
	survivor.Await("getent hosts web.service.consul | grep -w " + worker.IP)
	j := l.NewJudge(survivor)

	j.CleanStep("all is well")
	j.Send(j.Clients, webCalls...)
	j.ArriveAt(j.Clients, worker.IP)

	changeMembership(l, j, hosts, far, spare)
	server.Sh("berth failover web dc2")

	j.Step("the instance is killed")
	worker.Sh("docker kill web")
	j.ArriveAt(j.Clients, server.IP)

	j.Step("and starts again")
	worker.Sh("docker start web")
	j.ArriveAt(j.Clients, worker.IP)

	j.Step("its host loses power")
	worker.PowerOff()
	j.Excuse(survivor, worker.Name)
	j.ArriveAt(j.Clients, server.IP)

	j.Step("the backup is killed")
	server.Sh("docker kill backup")
	j.ArriveAt(j.Clients, far.IP)

	j.CleanStep("dc1 loses its server")
	server.PowerOff()
	survivor.Await("berth members -status failed | grep " + server.Name)
	j.ArriveAt(j.Clients, far.IP)

	second := l.Address(24)
	far.Sh("ip address add " + second + "/24 dev eth0")
	j.Step("dc2 replaces its instance")
	far.Sh(runWeb("next", second, "") + "; docker kill web")
	j.ArriveAt(j.Clients, second)

	j.CleanStep("the client's agent restarts")
	survivor.Sh("systemctl restart berth")
	j.ArriveAt(j.Clients, second)

	j.Step("dc1 has an instance again")
	survivor.Sh(runWeb("web", survivor.IP, ""))
	// A container in the instance's network gets its address there.
	j.ArriveAt(j.Clients[1:], survivor.Sh("docker inspect -f '{{.NetworkSettings.Networks.bridge.IPAddress}}' web"))
	j.ArriveAt(j.Clients[:1], survivor.IP)
}
