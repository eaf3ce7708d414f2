//go:build hosts

package hosts

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// exampleImage gives a host the pages' image, which unlike the lab's takes its arguments from `command`.
const exampleImage = `tar -C /shared -c webapp | docker import -c 'ENTRYPOINT ["/webapp"]' - berth-webapp`

// TestGateway follows the manual on two hosts with ufw, and changes the replicas and the gateways under requests.
func TestGateway(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2, lab.EnableUFW, exampleImage)
	l.GiveImage("caddy", "caddy:2", hosts...)
	h1, h2 := hosts[0], hosts[1]
	page, j := l.ReadTutorial("docs/proxies.md#the-gateway"), l.NewJudge(hosts...)
	shop := lab.Call{Name: "shop.apps.internal", Port: 80, Want: "shop"}
	gateways := func(h *lab.Host, count int) {
		h.Await(fmt.Sprintf("[ $(getent ahostsv4 %s | grep -c STREAM) = %d ]", shop.Name, count))
	}

	j.CleanStep("start")
	page.Run("mkdir -p ~/apps", hosts...)
	h1.Sh("berth explain shop | grep '^Gateway: .*docs/proxies.md#the-gateway'")
	page.Run("examples/gateway", hosts...)
	// With an agent in a container, containers find berth at docker0's address.
	h2.Sh(`ufw allow in on br-+ to 172.17.0.1 port 53; cd gateway
		echo 'services: {caddy: {dns: 172.17.0.1}}' >compose.override.yaml; docker compose up -d; berth wait berth-gateway`)
	for _, h := range hosts {
		gateways(h, 2)
		page.Run("curl", h)
		h.Sh("berth explain shop | grep -x 'Gateway: *http://shop.apps.internal'")
		testutil.Equal(t, h.Sh("docker ps --format '{{.Ports}}' | grep -o '[^ ]*:80->'"), h.IP+":80->")
	}
	j.Send(j.Clients, shop)
	j.Arrive(j.Clients)
	l.RequireCalm(hosts...)

	j.CleanStep("opting in")
	onlyOptedIn(l, h1, h2)

	j.CleanStep("scaling and redeploy.sh")
	changeReplicas(l, hosts, "apps", "shop", "http://"+shop.Name+"/")

	j.CleanStep("a gateway stops")
	h2.Sh("cd gateway; docker compose stop")
	gateways(h1, 1)
	j.Arrive(j.Clients)
	h2.Sh("cd gateway; docker compose start")
	gateways(h1, 2)

	j.Step("a gateway is killed")
	h1.Sh("cd gateway; docker compose kill")
	j.Arrive(j.Clients)
	h1.Sh("cd gateway; docker compose start")
	gateways(h2, 2)
	j.Arrive(j.Clients)

	j.Step("a gateway's host is lost")
	j.Send(j.Clients) // how long gossip takes to notice depends on the machine's speed
	h2.Sh("ip link set eth0 down")
	gateways(h1, 1)
	j.Send(j.ClientsOn(h1), shop)
	j.Arrive(j.ClientsOn(h1))
	h2.Sh("ip link set eth0 up")
	gateways(h1, 2)
	gateways(h2, 2)
	j.Send(j.Clients, shop)
	j.Arrive(j.Clients)
	j.Quiet()
}

// onlyOptedIn sends Host headers that name anything but the tagged instances of a service.
func onlyOptedIn(l *lab.Lab, gateway, other *lab.Host) {
	for name, labels := range map[string]string{
		"secret":   "-l SERVICE_NAME=secret -l SERVICE_TAGS=blue -l SERVICE_HOSTS=secret.lan",
		"untagged": "-l SERVICE_NAME=shop", // an instance that has not opted in, of a service that has
		"my-app":   "-l SERVICE_NAME=my-app -l SERVICE_TAGS=blue,gateway",
	} {
		other.Sh(fmt.Sprintf("docker run -d --name %s -p %s::8080 %s berth-webapp -name %[1]s 8080; berth wait %[1]s",
			name, other.IP, labels))
	}
	defer other.Sh("docker rm -f secret untagged my-app")
	gateway.Await("berth wait secret.service.consul; berth wait -count 5 shop.service.consul; curl -f http://my-app.apps.internal")
	gateway.Sh("berth explain secret | grep '^Gateway: .*add the tag gateway.* http://secret.apps.internal'")
	gateway.Sh("$(curl -s http://secret.apps.internal | sed 's/.*See: //') | grep '^Missing: *The tag gateway'")
	testutil.Equal(l.T, gateway.Sh("curl -sS 'http://shop.apps.internal/?[1-30]' | sort -u"), "shop")

	const unknown, noInstance = "This gateway serves only", "No instance of"
	for host, want := range map[string]string{
		"shop.apps.internal:80":                      "shop 200",
		"SHOP.Apps.INTERNAL.":                        "shop 200",
		"my_app.apps.internal":                       "my-app 200",
		"secret.apps.internal":                       noInstance + " secret .* 503",
		"consul.apps.internal":                       noInstance + " consul .* 503",
		"berth-gateway.apps.internal":                noInstance + " berth-gateway .* 503",
		"host-2.apps.internal":                       noInstance + " host-2 .* 503",
		"blue.secret.apps.internal":                  unknown + ".* 404",
		"blue.my-app.apps.internal":                  unknown + ".* 404",
		"_secret._tcp.apps.internal":                 unknown + ".* 404",
		"shop.service.dc1.apps.internal":             unknown + ".* 404",
		"secret.service.consul.apps.internal":        unknown + ".* 404",
		"host-2.node.consul.apps.internal":           unknown + ".* 404",
		"shop.apps.internal.secret.lan":              unknown + ".* 404",
		"secret.lan:80.apps.internal":                unknown + ".* 404",
		"shop.apps.internal:80,secret.apps.internal": unknown + ".* 404",
		"secret.service.consul":                      unknown + ".* 404",
		"apps.internal":                              unknown + ".* 404",
		"127.0.0.1:2019":                             unknown + ".* 404",
	} {
		got := strings.Join(strings.Fields(gateway.Sh("curl -sS -w ' %{http_code}' -H 'Host: "+host+"' http://"+gateway.IP)), " ")
		if !regexp.MustCompile("^" + want + "$").MatchString(got) {
			l.T.Errorf("Host %s: got %q, want %q", host, got, want)
		}
	}
}

// changeReplicas scales and redeploys a page's project on each of two hosts, and fails the test if a GET or POST request
// to one of the URLs is lost meanwhile. In the end no replica of the start is left, so the proxies must have followed.
func changeReplicas(l *lab.Lab, hosts []*lab.Host, dir, name string, urls ...string) {
	lab.Must(l.T, "go", "build", "-o", filepath.Join(l.Shared, "load"), "./test/load")
	caller := hosts[0]
	caller.Sh("systemd-run -u load sh -c 'exec /shared/load -rate 50 -post " + strings.Join(urls, " ") + " >/root/load.log 2>&1'")
	caller.Await("grep sent load.log")
	for _, h := range hosts {
		h.Sh(fmt.Sprintf(`cd %[2]s
			docker compose up -d --no-recreate --scale %[1]s=4; berth wait -count 4 %[1]s
			docker compose up -d --no-recreate --scale %[1]s=1
			sed -i 's/-drain [0-9]*s/-abrupt/' compose.yaml`, name, dir))
	}
	const redeploy = "; sh /usr/share/doc/berth/compose/redeploy.sh "
	hosts[0].Sh("cd " + dir + redeploy + name)
	hosts[0].Sh("cd " + dir + redeploy + name) // from a program that exits at once
	hosts[1].Sh("cd " + dir + redeploy + name)
	summary := caller.Sh("systemctl stop load; grep -E '^(failed|requests)' load.log")
	l.T.Log(summary)
	if !regexp.MustCompile(`requests sent \d{3,}, failed 0,`).MatchString(summary) {
		l.T.Error("requests were lost")
	}
}
