//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestProxyRecipes follows the recipes of HAProxy and nginx on two hosts with ufw, whose replicas have random ports.
func TestProxyRecipes(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2, lab.EnableUFW, exampleImage)
	h1, h2 := hosts[0], hosts[1]
	l.GiveImage("haproxy", "haproxy:2.8", h1)
	l.GiveImage("nginx-srv", "nginx:1.30", h2)
	haproxy, nginx := l.ReadTutorial("docs/proxies.md#haproxy"), l.ReadTutorial("docs/proxies.md#nginx")
	j := l.NewJudge(hosts...)

	j.CleanStep("the proxies start first")
	haproxy.Run("cp -r", h1)
	nginx.Run("cp -r", h2)
	// Each proxy finds replicas that are only on the other host, or only on its own.
	haproxy.Run("mkdir -p ~/web", h2)
	haproxy.Look("curl", h2)
	nginx.Look("curl", h1)
	haproxy.Run("mkdir -p ~/web", h1)
	j.Send(j.Clients,
		lab.Call{Name: "haproxy.service.consul", Port: 8000, Want: "web"},
		lab.Call{Name: "nginx.service.consul", Port: 8001, Want: "web"})
	j.Arrive(j.Clients)

	j.CleanStep("scaling and redeploy.sh")
	changeReplicas(l, hosts, "web", "web", "http://haproxy.service.consul:8000/", "http://nginx.service.consul:8001/")
	l.RequireCalm(hosts...)

	j.CleanStep("a host has no replicas left")
	h2.Sh("berth drain -yes -wait -node host-2 web; sleep 4; cd web; docker compose down")
	j.Arrive(j.Clients)
	j.Quiet()
}
