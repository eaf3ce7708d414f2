//go:build hosts

package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

const (
	inSidecar = "docker compose exec berth berth "
	// newImage gives the name berth to another image, as loading a release does.
	newImage = `docker commit -c "LABEL built=$(date +%s%N)" "$(docker create berth)" berth`
)

// TestDockerOnly follows docs/install.md#in-a-container, under requests by name and through the gateway.
func TestDockerOnly(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	page := l.ReadTutorial("docs/install.md#in-a-container")
	upgrade, reference := l.ReadTutorial("docs/upgrade.md"), l.ReadTutorial("docs/reference/container.md")
	h1, h2, h3 := l.NewHost(1), l.NewHost(2), l.NewHost(3)
	all := []*lab.Host{h1, h2, h3}
	l.ShareSidecar(h1)
	page.Script("docker build") // make image-multistage runs the Dockerfiles
	testutil.NoError(t, os.WriteFile(filepath.Join(l.Shared, "lookups.py"), []byte(lookupLoop), 0o644))
	for _, h := range all {
		h.CopySidecar()
		page.Run("docker load", h)
	}
	l.GiveImage("caddy", "caddy:2", h1, h2)
	const footprint = "cat /etc/resolv.conf /etc/docker/daemon.json 2>&1 || true; ls /usr/local/bin; ss -Hlnu sport = :53"
	before := h3.Sh(footprint)
	h3.KeepRunning("lookups", "/usr/bin/python3 /shared/lookups.py /shared/host.log")

	page.Token = l.JoinToken(page.Run("berth init", h1))
	h1.Sh(inSidecar + "operator autopilot set-config -server-stabilization-time 1s") // to save the test 20 s
	page.Run("berth init -join", h2, h3)
	testutil.Equal(t, h2.Sh(inSidecar+"address"), h2.IP)
	page.Run("berth host install", all...)
	h3.KeepRunningInContainer("lookups", "python3 /shared/lookups.py /shared/container.log")
	for _, h := range all {
		h.Await(lab.Healthy + "; " + inSidecar + "status | grep 'Resolver *berth at'")
		testutil.Equal(t, h.Sh("ss -Hltn sport = :8500 | awk '{print $4}'"), "127.0.0.1:8500")
	}
	h1.Sh("curl -sS -X PUT http://127.0.0.1:8500/v1/kv/open | grep 'Permission denied'; ls /var/backups/berth/*.snap")

	j := l.NewJudge(all...)
	j.CleanStep("by name")
	for _, h := range all[1:] {
		h.Sh(fmt.Sprintf(`docker run -d --restart always -p %[1]s:8080:8080 -l SERVICE_8080_NAME=web berth-webapp -name web 8080
			docker run -d --restart always -p %[1]s::8080 -l SERVICE_8080_NAME=shop -l SERVICE_8080_TAGS=gateway berth-webapp -name shop 8080
			berth wait web; berth wait shop`, h.IP))
	}
	for _, h := range all[:2] {
		h.Sh("cp -r /usr/local/share/doc/berth/compose/gateway .; cd gateway; berth address -env >>.env; docker compose up -d; berth wait berth-gateway")
	}
	for _, h := range all {
		h.Await("curl -f http://shop.apps.internal http://web:8080")
	}
	j.Send(j.Clients, lab.Call{Name: "web.service.consul", Port: 8080, Want: "web"}, lab.Call{Name: "shop.apps.internal", Port: 80, Want: "shop"})
	j.Arrive(j.Clients)
	l.RequireCalm(all...)

	j.CleanStep("a new image")
	noLookupFails(t, h3, "a new image", func() {
		for _, h := range all {
			old := h.Sh("docker compose ps -q berth")
			h.Sh(newImage)
			upgrade.Run("up -d --wait", h)
			h.Sh("[ $(docker compose ps -q berth) != " + old + " ]")
			j.Arrive(j.Clients)
			h.Await("berth operator autopilot state | grep 'Failure Tolerance: *1'")
		}
	})
	j.Quiet()

	j.CleanStep("the agent is killed")
	h3.Sh("pkill -KILL -f '^/berth agent'")
	j.Arrive(j.Clients)

	j.Step("without an agent")
	j.Send(j.Clients)
	noLookupFails(t, h3, "down", func() {
		h3.Sh("docker compose down -v; " + outsideOK)
		h3.Await(servfail)
		h3.Sh(typo + "docker compose up -d")
		h3.Await(inSidecar + "status 2>&1 | grep 'typo.yaml:1.*log_levle'")
		h3.Sh("rm /etc/berth/typo.yaml; docker compose restart")
		h3.Await(bothWork)
	})
	h3.Reboot()
	h3.Await(bothWork)
	j.Quiet()

	l.BuildPackage()
	h2.Refuses("dpkg -i /shared/berth_*.deb", "Move to the package")
	h2.Sh("dpkg --purge berth; " + lab.Healthy)
	reference.Run("sidecar.sock", h2)
	h2.Sh("dpkg -i /shared/berth_*.deb")
	h2.Await("berth health")
	h2.Sh("berth host install -yes; systemctl restart docker; " + bothWork)
	h1.Await("berth operator autopilot state | grep 'Failure Tolerance: *1'")

	h1.Sh("berth remove -yes host-3")
	h3.Sh("docker rm -f $(docker ps -q --filter ancestor=glibc)")
	reference.Run("berth-host-dns", h3)
	h3.Sh(outsideOK)
	testutil.Equal(t, h3.Sh(footprint), before)
}

// TestSidecar has a server in a container, with a client of each kind, and does what the package's hosts do in a bad week.
func TestSidecar(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	server, client, packaged := l.NewHost(1), l.NewHost(2), l.NewHost(3)
	l.ShareSidecar(server)
	l.BuildPackage()
	packaged.Install()
	for _, h := range []*lab.Host{server, client} {
		h.CopySidecar()
		h.Sh("docker load -i berth-images.tar")
	}
	const members = inSidecar + "members | awk 'NR > 1 {print $1, $3, $4}' | xargs | grep -x "

	const mounts = "docker run --rm -v /etc/berth -v /var/lib/berth -v /var/backups/berth "
	client.Refuses("docker run --rm -u 0 --network host berth sidecar", "/etc/berth would be lost with this container")
	client.Refuses(mounts+"-u 0 berth sidecar", "network_mode: host")
	client.Refuses(mounts+"--network host berth sidecar", `user: "0:0"`)
	client.Sh("docker run -d --name plain --network host -u 0 berth")
	client.Refuses("docker exec plain berth init", "compose/sidecar/compose.yaml")
	client.Sh("docker rm -fv plain")

	t.Log("an agent that cannot choose its address")
	server.Sh("ip address add 192.168.77.1/24 dev eth0; docker compose up -d")
	server.Await("docker compose logs berth | grep 'the agent has failed'")
	printed := server.Sh(inSidecar + "init -advertise " + server.IP)
	packaged.Sh("berth init -join " + l.ClientToken(printed))
	client.Sh("BERTH_JOIN_TOKEN=" + l.ClientToken(printed) + " docker compose up -d --wait")
	server.Await(members + "'host-1 alive server host-2 alive client host-3 alive client'")

	t.Log("the printed line for the host")
	lines := strings.Split(server.Refuses(inSidecar+"host install -yes", "Run on the host"), "\n")
	testutil.Equal(t, server.Sh(lines[len(lines)-1]+" >/dev/null; systemctl is-active berth-standby"), "active")
	server.Sh("systemctl restart docker; " + `python3 -c 'import os; assert not os.listxattr("/usr/local/bin/berth")'`)
	server.Await(lab.Healthy)

	t.Log("a replaced container is no leave")
	client.Sh("docker compose up -d --wait --force-recreate")
	server.Sh("docker compose logs berth | grep 'EventMemberJoin: host-2'; ! docker compose logs berth | grep EventMemberLeave")

	t.Log("a lost disk")
	server.Sh("berth kv put colour blue; berth snapshot save /var/backups/berth/last.snap")
	server.Sh("docker compose stop; rm -r /var/lib/berth/*; docker compose up -d")
	server.Await("ls /var/lib/berth/admin.sock; " + outsideOK)
	server.Sh(inSidecar + "recover -yes /var/backups/berth/last.snap | grep 'back: host-1, host-2, host-3'")
	testutil.Equal(t, server.Sh("berth kv get colour"), "blue")

	t.Log("a removal, and a second datacenter")
	server.Sh(inSidecar + "remove -yes host-2")
	client.Await(inSidecar + "status | grep 'In no cluster'")
	client.Sh(inSidecar + "init -datacenter dc2 -join " + server.Sh("berth join-token create -quiet"))
	server.Await("getent hosts consul.service.dc2.consul | grep " + client.IP)
	client.Sh("docker compose down; rm -r /etc/berth /var/lib/berth")

	t.Log("a token of another cluster")
	join := "BERTH_JOIN_TOKEN=%s docker compose up -d --wait"
	client.Sh(fmt.Sprintf(join, server.Sh("berth join-token create -quiet")))
	packaged.Sh("berth leave; systemctl stop berth; rm -r /etc/berth/zz-init.yaml /var/lib/berth/*; systemctl restart berth")
	join = fmt.Sprintf(join, l.ClientToken(packaged.Sh("berth init")))
	client.Sh(join + "; docker compose logs berth | grep 'join token is of another cluster'")
	client.Await(inSidecar + "members | grep 'host-1 .* alive'")
	server.Sh("docker compose down")
	client.Sh(join + " --force-recreate")
	client.Await(members + "'host-3 alive server host-2 alive client'")
}
