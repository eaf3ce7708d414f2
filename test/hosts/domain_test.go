//go:build hosts

package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// The host's own proxy: Traefik if BERTH_TEST_TRAEFIK names one, or else a Caddy with the route in its file. Caddy cannot
// limit the age of connections, so it closes each, which only HTTP/1 does without a race.
const (
	runProxy   = "docker run -d --name proxy --restart always --network proxy -p 443:443 -v /shared:/shared:ro -v /root/proxy:/conf "
	runTraefik = `echo 'tls: {certificates: [{certFile: /shared/own.crt, keyFile: /shared/own.key}]}' >proxy/tls.yml
		` + runProxy + `-v /var/run/docker.sock:/var/run/docker.sock traefik --global.checknewversion=false \
		--providers.docker.exposedbydefault=false --providers.file.directory=/conf --entrypoints.websecure.address=:443 \
		--entrypoints.websecure.transport.keepAliveMaxTime=10s`
	runCaddy = `printf '%s\n' '{' 'auto_https off' 'servers {' 'protocols h1' '}' '}' \
		'wiki.example.com:443 {' 'tls /shared/own.crt /shared/own.key' 'header Connection close' 'reverse_proxy wiki:8080' '}' >proxy/Caddyfile
		` + runProxy + "caddy caddy run --config /conf/Caddyfile"
)

// TestDomain follows docs/domain.md on two clients with their own proxies. The server is a third host, so that it can fail.
func TestDomain(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(3, lab.EnableUFW, exampleImage)
	server, a, b, laptop := hosts[0], hosts[1], hosts[2], l.NewHost(4)
	page := l.ReadTutorial("docs/domain.md")
	page.Dir = "/root/wiki"
	startOwnProxies(l, a, b)
	for _, h := range append(hosts, laptop) {
		h.Sh("mkdir -p /etc/ssl/certs; cat /shared/own.crt >>/etc/ssl/certs/ca-certificates.crt")
	}
	const public = "192.0.2.99"
	laptop.KeepRunning("public", "dnsmasq -k -R -p 5300 --address=/example.com/"+public+" --local=/example.com/")
	b.Sh(fmt.Sprintf(`echo 'dns_config: {upstreams: [{domain: example.com, servers: ["%s:5300"]}]}' >/etc/berth/public.yaml
		berth reload; ufw allow from %[1]s to any port 53`, laptop.IP))
	laptop.Sh("printf 'nameserver " + b.IP + "\\nsearch example.com\\n' >/etc/resolv.conf")
	leadsTo := func(addresses ...string) {
		t.Helper()
		laptop.Await(fmt.Sprintf(`got=$(getent ahostsv4 wiki.example.com | awk '/STREAM/ {print $1}' | sort | xargs)
			echo "$got"; [ "$got" = %q ]`, strings.Join(addresses, " ")))
	}
	leadsTo(public)

	page.Run("domain add", server)
	page.Run("mkdir", a)
	leadsTo(a.IP)
	page.Run("curl", a, b, laptop)
	testutil.Equal(t, b.Sh("docker run --rm -v /etc/ssl:/etc/ssl:ro berth-webapp -get https://wiki.example.com"), "wiki")
	b.Sh("runuser -u nobody -- berth wait wiki.example.com")
	b.Sh("berth explain https://wiki.example.com/page | grep -x 'URL: *https://wiki.example.com'")

	t.Log("a redeploy and a move under load")
	laptop.Sh("systemd-run -u load sh -c 'exec /shared/load -rate 50 -post https://wiki.example.com/ >/root/load.log 2>&1'")
	laptop.Sh("systemd-run -u fresh sh -c 'while sleep 0.1; do curl -sS https://wiki.example.com >>/root/fresh.log 2>&1; done'")
	laptop.Await("grep sent load.log")
	page.Run("mkdir", b)
	leadsTo(a.IP, b.IP)
	a.Sh(`cd wiki; berth drain -wait -node "$(hostname)" wiki.example.com; sleep 15
		docker compose up -d --force-recreate; berth wait $(docker compose ps -aq wiki)`)
	leadsTo(a.IP, b.IP)
	page.Run("berth drain", a)
	leadsTo(b.IP)
	b.Sh("systemctl restart berth; berth wait wiki.example.com; sleep 4") // the old proxy drops its route meanwhile
	summary := laptop.Sh("systemctl stop load fresh; grep -E '^(failed|requests)' load.log; sort fresh.log | uniq -c")
	t.Log(summary)
	if !regexp.MustCompile(`requests sent \d{3,}, failed 0,.*\n *\d+ wiki$`).MatchString(summary) {
		t.Error("requests were lost")
	}
	l.RequireCalm(hosts...)

	t.Log("another host serves another path")
	server.Sh("berth domain add -proof=false example.com") // neither proxy reads this container's label
	a.Sh("docker run -d --name api -l 'caddy=wiki.example.com/api/*' berth-webapp 8080")
	server.Await("berth doctor | tr -s ' \\n' ' ' | grep '" + b.Name + " had this name first'")
	leadsTo(b.IP)
	page.Run("mkdir", a)
	leadsTo(a.IP) // which now has both paths
	b.Refuses("berth wait -timeout 1s wiki-wiki-1", "serves more of its paths")
	a.Refuses("berth drain -node "+a.Name+" wiki.example.com", "no host will be left that serves all")
	a.Sh("docker rm -f api; cd wiki; docker compose down")
	server.Sh("berth domain add -proof example.com")

	t.Log("without a leader")
	server.PowerOff()
	page.Run("mkdir", a)
	for _, fault := range [][2]string{
		{"docker stop proxy", "docker start proxy"},
		{"docker pause proxy", "docker unpause proxy"},
		{"ip link set eth0 down", "ip link set eth0 up"},
	} {
		leadsTo(a.IP, b.IP)
		a.Sh(fault[0])
		leadsTo(b.IP)
		laptop.Sh("for i in $(seq 50); do [ $(getent ahostsv4 wiki.example.com | grep -c STREAM) = 1 ]; sleep 0.1; done")
		a.Sh(fault[1])
	}
	b.Sh("cd wiki; docker compose down")
	leadsTo(a.IP)
	page.Run("curl", laptop)
	a.Sh("cd wiki; docker compose down")
	server.PowerOn()
	server.Await("berth catalog services >list; ! grep wiki list")
	leadsTo()
	b.Reboot()
	laptop.Await("getent hosts consul.service.consul.")
	leadsTo()
	server.Sh("berth domain remove example.com")
	leadsTo(public)
}

func startOwnProxies(l *lab.Lab, hosts ...*lab.Host) {
	lab.Must(l.T, "go", "build", "-o", filepath.Join(l.Shared, "load"), "./test/load")
	shareCertificate(l, "own", "*.example.com", time.Hour)
	program, run := "caddy", runCaddy
	if os.Getenv("BERTH_TEST_TRAEFIK") != "" {
		program, run = "traefik", runTraefik
	}
	l.GiveImage(program, program, hosts...)
	for _, h := range hosts {
		h.Sh("mkdir proxy; docker network create proxy\n" + run)
	}
}
