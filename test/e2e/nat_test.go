//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// siteBehindNAT returns a server, a client and their router, whose outer address is to be wan. All sites use the same LAN
// addresses. The router forwards berth's ports to the server, and port 8080 to the client.
func siteBehindNAT(t *testing.T, wan string) (server, client, router *machine) {
	hosts := initHosts(t, 3)
	server, client, router = hosts[0], hosts[1], hosts[2]
	router.sh(`echo 1 >/proc/sys/net/ipv4/ip_forward
		nft 'add table ip site
		add chain ip site in { type nat hook prerouting priority -100; }
		add chain ip site out { type nat hook postrouting priority 100; }
		add rule ip site in iifname wan tcp dport { 8300, 8302 } dnat to 10.9.0.1
		add rule ip site in iifname wan udp dport 8302 dnat to 10.9.0.1
		add rule ip site in iifname wan tcp dport 8080 dnat to 10.9.0.2
		add rule ip site out oifname wan masquerade'`)
	for _, m := range hosts[:2] {
		m.sh("ip route add default via 10.9.0.3; mkdir /etc/berth; echo 'advertise_addr_wan: " + wan + "' >/etc/berth/wan.yaml")
	}
	return server, client, router
}

func TestNAT_ARequestCrossesTwoDatacenters(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	east, caller, eastRouter := siteBehindNAT(t, "198.51.100.1")
	west, docker, westRouter := siteBehindNAT(t, "198.51.100.2")
	eastRouter.sh("ip link add wan up type veth peer name wan netns " + westRouter.enter[3] + "; ip addr add 198.51.100.1/24 dev wan")
	westRouter.sh("ip link set wan up; ip addr add 198.51.100.2/24 dev wan")

	engine := dockertest.StartIn(t, docker.netns)
	docker.env = append(docker.env, "DOCKER_HOST="+engine.Host())
	engine.Docker("run", "-d", "-p", "8080:8080", "-l", "SERVICE_8080_NAME=web", "-l", "SERVICE_8080_HOSTS=shop.lan",
		dockertest.Image, "-name", "web in the west", "8080")
	callerEngine := dockertest.StartIn(t, caller.netns)
	caller.env = append(caller.env, "DOCKER_HOST="+callerEngine.Host())
	caller.sh(`echo 1 >/proc/sys/net/ipv4/ip_forward
		nft 'add table ip engine
		add chain ip engine out { type nat hook postrouting priority 100; }
		add rule ip engine out iifname docker0 masquerade'`) // a test's engine adds no rules
	bridge := strings.TrimSpace(caller.says(`ip -4 -o address show docker0 | grep -oP 'inet \K[0-9.]+'`, "^10"))
	for _, m := range []*machine{caller, west} {
		m.sh("echo 'translate_wan_addrs: true' >>/etc/berth/wan.yaml")
	}
	for name, m := range map[string]*machine{"east": east, "caller": caller, "west": west, "docker": docker} {
		m.installPackage(name)
	}
	join := east.initCluster("-datacenter east")
	caller.sh(join)
	joinWest, _ := west.joinLines(join + " -datacenter west")
	docker.sh(joinWest + " -yes")

	const curl = `curl -sSf -m 5 --noproxy '*' `
	token := east.says(`berth acl token create -policy-name global-management | sed -n 's/^SecretID: *//p' | tr -d '\n'`, "-")
	api := func(path string) string {
		return fmt.Sprintf("%s -i -H 'X-Consul-Token: %s' 'http://127.0.0.1:8500/v1/%s'", curl, token, path)
	}
	east.sh("berth failover web west")
	east.sh(api("query") + ` -d '{"Name": "any", "Service": {"Service": "web", "Failover": {"Datacenters": ["west"]}}}'`)
	caller.sh("echo nameserver 127.0.0.1 >/etc/resolv.conf")
	for _, name := range []string{"web.service.west.consul", "docker.node.west.consul", "any.query.consul", "web.service.consul", "shop.lan"} {
		caller.await(curl+"http://"+name+":8080", "web in the west")
		caller.await("docker run --rm --dns "+bridge+" "+dockertest.Image+" -get http://"+name+":8080", "web in the west")
		east.await("berth resolve "+name, `10\.9\.0\.2`)
	}
	caller.says("berth resolve web.service.west.consul SRV", `8080 c6336402\.addr\.west`)
	west.says("berth resolve web.service.west.consul", `10\.9\.0\.2`)
	west.says(api("health/service/web?dc=west"), `"Address":"10\.9\.0\.2","Tagged`)

	const registered = "Address==%2210.9.0.2%22"
	for path, field := range map[string]string{
		"catalog/nodes?dc=west&filter=" + registered:              `"Address":"%s"`,
		"catalog/service/web?dc=west&filter=Service" + registered: `"Address":"%s".*"ServiceAddress":"%[1]s"`,
		"catalog/node/docker?dc=west&filter=" + registered:        `"Address":"%s".*"Address":"%[1]s","Tagged`,
		"catalog/node-services/docker?dc=west":                    `"Address":"%s".*"Address":"%[1]s","Tagged`,
		"health/service/web?dc=west&filter=Node." + registered:    `"Address":"%s","Tagged`,
		"health/service/web?dc=west&index=1":                      `"Address":"%s".*"lan_ipv4":"10.9.0.2"`,
		"health/service/web?dc=west&cached":                       `"Address":"%s","Tagged`,
		"query/any/execute":                                       `"Address":"%s","Tagged`,
		"agent/reach/web?dc=west":                                 `%s`,
		"agent/reach/web":                                         `%s`,
	} {
		caller.await(api(path), "(?s)Translate-Addresses: true.*"+fmt.Sprintf(field, "198.51.100.2"))
		east.await(api(path), fmt.Sprintf(field, "10.9.0.2"))
		east.sh("! " + api(path) + " | grep Translate-Addresses")
	}
}
