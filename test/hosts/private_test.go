//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestPrivatePorts follows "Publish on the private address" of docs/calling.md. host-2 also has a public address.
func TestPrivatePorts(t *testing.T) {
	testutil.Long(t)
	const public, vpn = "203.0.113.5", "100.64.0.2"
	l := lab.New(t)
	hosts := l.Cluster(2, lab.EnableUFW)
	h1, h2 := hosts[0], hosts[1]
	page, j := l.ReadTutorial("docs/calling.md"), l.NewJudge(hosts...)
	page.Dir = "/root/shop"
	h2.Sh("ip address add " + public + "/32 dev eth0")

	j.CleanStep("on the private address")
	service := func(name, port string) string {
		return "\n  " + name + ": {" + responds(name) + `, restart: always, ports: ["` + port + `"],
    labels: {SERVICE_8080_NAME: ` + name + ", SERVICE_8080_CHECK_HTTP: /health, SERVICE_8080_CHECK_INTERVAL: 1s}}"
	}
	shop := project(h2, "shop", "services:"+service("fixed", "${PRIVATE_IP:?}:8080:8080")+
		service("random", "${PRIVATE_IP:?}::8080")+service("open", "8081:8080"))
	h2.Refuses(shop+"up -d", "PRIVATE_IP")
	page.Run("berth address", h2)
	for _, h := range hosts {
		testutil.Equal(t, h.Sh("setpriv --reuid nobody --regid nogroup --clear-groups berth address"), h.IP)
	}
	h2.Sh(shop + "up -d; berth wait fixed; berth wait random; berth wait open")
	h1.Sh("berth wait fixed.service.consul; berth wait random.service.consul")
	h1.Sh("berth instances fixed | grep -F " + h2.IP + ":8080")
	j.Send(j.Clients, lab.Call{Name: "fixed", Port: 8080, Want: "fixed"}, lab.Call{Name: "random.service.consul", Want: "random"})
	j.Arrive(j.Clients)
	testutil.Equal(t, h2.Sh("curl -sS http://"+public+":8081"), "open")
	h2.Refuses("curl -sS http://"+public+":8080", "Failed to connect")
	testutil.Equal(t, h1.Sh("berth explain | grep public"), "- shop-open-1 on host-2: port 8081 is also open on the public address "+
		public+", and Docker's rules bypass ufw; for the cluster alone, publish on the private address: -p "+h2.IP+":8081:8080")
	h2.Sh(shop + "stop open; berth explain shop-open-1 >explained; ! grep public explained")
	h2.Sh(shop + "rm -f open")
	j.Quiet()
	j.Send(j.Clients)

	j.Step("Docker starts before the VPN")
	const up, down = "ip address add " + vpn + "/32 dev eth0", "ip address del " + vpn + "/32 dev eth0"
	const run = "docker run -d --name late --restart always -p " + vpn + ":8082:8080 --entrypoint /webapp webapp -name late 8080"
	h2.Sh(up + "; " + run)
	h2.Sh(down + "; systemctl restart docker; " + up)
	h2.Await("docker inspect -f '{{.State.Status}} {{.State.Error}}' late | grep '^exited .*cannot assign requested address'")
	l.ReadTutorial("docs/reference/addresses.md#published-ports").Run("sysctl", h2)
	h2.Sh("docker rm late; " + run + "; " + down + "; systemctl restart docker; " + up)
	h2.Await("curl -sS http://" + vpn + ":8082 | grep -x late")
}
