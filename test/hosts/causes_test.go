//go:build hosts

package hosts

import (
	"fmt"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestCauses breaks things on a client, and reads what the server says of them.
func TestCauses(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2, exampleImage)
	server, a := hosts[0], hosts[1]
	onlyProblem := func(text string) {
		t.Helper()
		server.Await(fmt.Sprintf(`berth doctor -format=json >list || true; cat list; [ $(grep -c '"ID"' list) = 1 ]; grep -q %q list`, text))
	}

	t.Log("a stopped proxy")
	startOwnProxies(l, a)
	server.Sh("berth domain add -proxy-labels -proof=false example.com")
	a.Sh("for n in a b c; do docker run -d --name app-$n -l caddy=$n.example.com berth-webapp 8080; done; berth wait app-a app-b app-c")
	a.Sh("docker stop proxy")
	onlyProblem("The proxy proxy on " + a.Name + " does not serve a.example.com and 2 more")
	a.Sh("docker start proxy")
	server.Await("berth doctor")

	t.Log("a container in no network")
	a.Sh("docker network disconnect bridge app-a")
	onlyProblem("the container is in no network")
	a.Sh("docker network connect bridge app-a; berth wait app-a")

	t.Log("the owner of a network")
	a.Sh(`docker run -d --name vpn -p 9091-9092:9091-9092 -l SERVICE_IGNORE=true berth-webapp 8080
		for n in 1 2; do docker run -d --name s$n --network container:vpn -l SERVICE_909${n}_NAME=s$n berth-webapp 909$n; done
		berth wait s1 s2; docker stop vpn`)
	onlyProblem("The container vpn on " + a.Name + " provides no network for s1 and 1 more")
	a.Sh("docker start vpn; docker restart s1 s2; berth wait s1 s2; docker network disconnect bridge vpn")
	onlyProblem("network owner vpn is in no network")
	a.Sh("docker network connect bridge vpn")
	server.Await("berth doctor")

	t.Log("a container that keeps crashing")
	a.Sh("docker run -d --name job --restart always -p 8081:8080 -l SERVICE_NAME=jobs berth-webapp -no-such-flag")
	server.Await("berth explain jobs >said; cat said; grep '^Crashed.*exited with code 2' said")
	a.Sh(`docker rm -f job; docker run -d --name job --restart always -v /usr:/usr:ro -p 8081:8080 -l SERVICE_NAME=jobs \
		--health-cmd true --health-interval 5m glibc sleep 11`)
	onlyProblem("before it was healthy")
	server.Sh("berth wait -timeout 1s jobs 2>said || true; grep 'job crashed' said")
	a.Sh("docker rm -f job")

	t.Log("a check that fails without an output")
	a.Sh("echo 'discard_check_output: true' >/etc/berth/quiet.yaml; systemctl restart berth")
	a.Sh("docker run -d --name mute -p 8082:9 -l SERVICE_NAME=mute -l SERVICE_CHECK_HTTP=/ berth-webapp 8080")
	onlyProblem("mute is down")
	a.Sh("docker rm -f mute")

	t.Log("only_passing on one host")
	a.Sh(`echo 'dns_config: {only_passing: true}' >/etc/berth/strict.yaml
		echo 'services: [{name: busy, check: {ttl: 1h, status: warning}}]' >>/etc/berth/strict.yaml; berth reload`)
	a.Await("berth instances busy | grep 'not in DNS'")
	a.Sh("getent hosts busy.service.consul. && exit 1; true")
	onlyProblem("busy is down")
	onlyProblem("only_passing is set on 1 of 2 hosts")
}
