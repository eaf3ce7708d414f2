//go:build hosts

package hosts

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// layout is one way in which a name reaches a container. The proxy has the entry points plain, secure and extra, on its
// ports 80, 443 and 444. In all texts, HOST is the address of its host and SECOND another one there.
type layout struct {
	name    string
	before  string // a script
	docker  string // the proxy's options
	entry   string // of the route; "": secure
	cert    string // "": one for the domain
	labels  string // further ones for Traefik
	handler string // the same for Caddy
	public  string // where the public address passes requests on, as an HAProxy server; "": to HOST:443
	status  string // "": 200
	leadsTo string // "": it is left alone
	why     string // it is left alone
}

const (
	published = "--network proxy -p 80:80 -p 443:443"
	viaTLS    = " ssl verify none sni req.hdr(host)"
	guarded   = "-l traefik.http.routers.app.middlewares=m -l traefik.http.middlewares.m."
)

var layouts = []layout{
	{name: "plain", docker: published, leadsTo: "HOST"},
	{name: "host-network", docker: "--network host", leadsTo: "HOST"},
	{name: "login", docker: published, labels: guarded + "basicauth.users=a:b", handler: "respond 401", status: "401", leadsTo: "HOST"},
	{name: "redirect", docker: published, handler: "redir * /login", status: "302", leadsTo: "HOST",
		labels: guarded + "redirectregex.regex=/$ -l traefik.http.middlewares.m.redirectregex.replacement=/login"},
	{name: "two-proxies", before: "web first HOST:443 'respond 404'", docker: "--network proxy -p SECOND:443:443",
		public: "SECOND:443" + viaTLS, leadsTo: "SECOND"},
	{name: "nas", docker: "--network proxy -p 449:443", public: "HOST:449" + viaTLS, why: "it is served on port 449"},
	{name: "nas-with-its-own-page", before: "web first 443 'respond {host}{time.now.unix_ms}'", docker: "--network proxy -p 449:443",
		public: "HOST:449" + viaTLS, why: "any unknown name"},
	{name: "tunnel", docker: "--network proxy -p 80:80", entry: "plain", public: "HOST:80", why: "it is served on port 80"},
	{name: "tunnel-without-certificate", docker: published, cert: "other", why: "no certificate for the name"},
	{name: "entry-point", docker: published + " -p 444:444", entry: "extra", public: "HOST:444" + viaTLS, why: "any unknown name"},
	{name: "vpn", docker: "--network container:vpn", public: "HOST:9000" + viaTLS, why: "refuses connections",
		before: "docker run -d --name vpn --network proxy --ip 172.30.0.200 berth-webapp 1"},
	{name: "allow-list", docker: published, labels: guarded + "ipallowlist.sourcerange=EDGE", why: "403",
		handler: "@others not remote_ip EDGE\nrespond @others 403"},
}

// The proxy is Traefik if BERTH_TEST_TRAEFIK names one, or else a Caddy that has the route in its file. web starts another server.
const (
	layoutApp = `web() {
			printf '{\nauto_https off\n}\n:443 {\ntls /shared/own.crt /shared/own.key\n%s\n}\n' "$3" >proxy/$1
			docker run -d --name $1 --network proxy -p $2:443 MOUNTS caddy caddy run --adapter caddyfile --config /conf/$1
		}
		BEFORE
		docker run -d --name app --network proxy --ip 172.30.0.100 -l traefik.enable=true LABELS \
			-l 'traefik.http.routers.app.rule=Host("NAME")' -l traefik.http.routers.app.entrypoints=ENTRY \
			-l traefik.http.services.app.loadbalancer.server.port=8080 berth-webapp -name $(hostname) 8080
		`
	layoutTraefik = `echo 'tls: {certificates: [{certFile: /shared/CERT.crt, keyFile: /shared/CERT.key}]}' >proxy/tls.yml
		docker run -d --name proxy DOCKER MOUNTS -v /var/run/docker.sock:/var/run/docker.sock traefik --global.checknewversion=false \
		--providers.docker.exposedbydefault=false --providers.file.directory=/conf --entrypoints.plain.address=:80 \
		--entrypoints.secure.address=:443 --entrypoints.secure.http.tls --entrypoints.extra.address=:444 --entrypoints.extra.http.tls`
	layoutCaddy = `printf '%s\n' '{' 'auto_https off' 'default_sni CERT.example.org' '}' \
		':443 {' 'tls /shared/CERT.crt /shared/CERT.key' '}' 'SITE {' 'HANDLER' 'reverse_proxy 172.30.0.100:8080' '}' >proxy/Caddyfile
		docker run -d --name proxy DOCKER MOUNTS traefik caddy run --config /conf/Caddyfile`
	haproxyDefaults = "defaults\ntimeout connect 5s\ntimeout client 9s\ntimeout server 9s\n"
)

// site has the hosts of the layouts. edge has the domain's public address, and sends the requests.
type site struct {
	*lab.Lab
	edge, a, b *lab.Host
	traefik    bool
}

func newSite(t *testing.T) *site {
	l := lab.New(t)
	upstream := fmt.Sprintf(`mkdir -p /etc/berth
		echo 'dns_config: {upstreams: [{domain: example.com, servers: ["%s"]}]}' >/etc/berth/public.yaml`, l.Address(54))
	l.Serve("public", 54, "dnsmasq", "-k", "-R", "--local=/example.com/", "--address=/example.com/"+l.HostAddress(1),
		"--mx-host=plain.example.com,mail.example.com",
		"--host-record=front.example.com,"+l.HostAddress(1), "--cname=docs.example.com,front.example.com")
	hosts := l.Cluster(3, exampleImage, upstream)
	s := &site{l, hosts[0], hosts[1], hosts[2], os.Getenv("BERTH_TEST_TRAEFIK") != ""}
	shareCertificate(l, "own", "*.example.com", time.Hour)
	shareCertificate(l, "other", "other.example.org", time.Hour)
	s.equip(s.a, s.b)
	s.a.Sh("ip address add " + l.Address(99) + "/24 dev eth0\n" +
		"echo '" + haproxyDefaults + "listen vpn\nbind :9000\nserver s 172.30.0.200:443' >vpn.cfg; systemd-run haproxy -f /root/vpn.cfg")
	s.edge.Sh("cat /shared/own.crt /shared/own.key >own.pem")
	return s
}

func (s *site) equip(hosts ...*lab.Host) {
	s.GiveImage("caddy", "caddy", hosts...)
	for _, h := range hosts {
		h.Sh("mkdir proxy; docker network create --subnet 172.30.0.0/24 proxy; docker tag caddy traefik")
	}
	if s.traefik {
		s.GiveImage("traefik", "traefik", hosts...)
	}
}

func (s *site) addresses(h *lab.Host, text string) string {
	return strings.NewReplacer("HOST", h.IP, "SECOND", s.Address(99), "EDGE", s.edge.IP).Replace(text)
}

// start replaces the host's containers by those of a layout.
func (s *site) start(h *lab.Host, c layout) {
	name, entry, script := c.name+".example.com", cmp.Or(c.entry, "secure"), layoutApp+layoutCaddy
	if s.traefik {
		script = layoutApp + layoutTraefik
	}
	h.Sh("docker ps -aq | xargs -r docker rm -f")
	h.Sh(s.addresses(h, strings.NewReplacer("NAME", name, "BEFORE", c.before, "LABELS", c.labels, "ENTRY", entry, "DOCKER", c.docker,
		"CERT", cmp.Or(c.cert, "own"), "HANDLER", c.handler, "MOUNTS", "-v /shared:/shared:ro -v /root/proxy:/conf",
		"SITE", name+map[string]string{"plain": ":80", "secure": ":443", "extra": ":444"}[entry]).Replace(script)))
}

func request(name string) string {
	return "curl -sS -m 9 --cacert /shared/own.crt -o /dev/null -w '%{http_code} %{remote_ip}\\n' https://" + name
}

func (s *site) arrives(name, status, at string) {
	s.T.Helper()
	s.edge.Await(fmt.Sprintf(`got=$(%s); echo "$got"; [ "$got" = '%s %s' ]`, request(name), status, at))
}

// whileCalling fails if a request during the steps gets another status.
func (s *site) whileCalling(name, status string, steps func()) {
	s.T.Helper()
	s.edge.Sh("touch calling; cat >calls.sh <<'END'\nwhile [ -e calling ]; do " + request(name) + "; sleep 0.1; done >calls.log 2>&1\n" +
		"mv calls.log calls.done\nEND\nsystemd-run -d sh calls.sh")
	steps()
	s.edge.Await("rm -f calling; ls calls.done")
	if got := s.edge.Sh("cut -d' ' -f1 calls.done | sort -u"); got != status {
		s.T.Errorf("%s has stopped working:\n%s", name, s.edge.Sh("uniq -c calls.done"))
	}
	s.edge.Sh("rm calls.done")
}

// onTerminal returns the words that a command shows to a person.
func (s *site) onTerminal(command string) string {
	out := s.edge.Sh("NO_COLOR=1 script -qec 'stty cols 120 rows 50; " + command + "' /dev/null")
	s.T.Log(out)
	return strings.Join(strings.Fields(out), " ")
}

func (s *site) try(c layout) {
	name, status := c.name+".example.com", cmp.Or(c.status, "200")
	s.start(s.a, c)
	s.edge.Sh("systemctl stop edge || true; echo '" + haproxyDefaults + "listen edge\nmode http\nbind :443 ssl crt /root/own.pem\nserver s " +
		s.addresses(s.a, cmp.Or(c.public, "HOST:443"+viaTLS)) + "' >edge.cfg; systemd-run -G -u edge haproxy -f /root/edge.cfg")
	s.arrives(name, status, s.edge.IP)
	s.whileCalling(name, status, func() {
		at := s.addresses(s.a, cmp.Or(c.leadsTo, "EDGE"))
		listed, explained := name+" "+at+" left alone .*"+c.why, "Left alone.*"+c.why
		if c.leadsTo != "" {
			listed, explained = name+" "+at+` \S+ taken`, "URL: https://"+name+" "
		}
		s.onTerminal("berth domain add -proxy-labels example.com")
		s.a.Sh("berth wait app")
		s.arrives(name, status, at)
		for command, want := range map[string]string{"domain list": listed, "explain https://" + name: explained} {
			if !regexp.MustCompile(want).MatchString(s.onTerminal("berth " + command)) {
				s.T.Errorf("berth %s lacks %q", command, want)
			}
		}
		s.edge.Sh("berth resolve plain.example.com MX | grep mail.example.com")
		s.edge.Await("berth doctor | grep '^No problems'")
		s.edge.Sh("berth domain add -proxy-labels=false example.com")
		s.arrives(name, status, s.edge.IP)
	})
}

// TestDomain_Layouts sends HTTPS requests by name before `berth domain add`, after it, and after the undo.
func TestDomain_Layouts(t *testing.T) {
	testutil.Long(t)
	s := newSite(t)
	for _, c := range layouts {
		t.Log(c.name)
		s.try(c)
	}

	t.Log("a move to a host that lacks a middleware")
	const name = "moved.example.com"
	working := layout{name: "moved", docker: published}
	s.edge.Sh("systemctl stop edge; berth domain add -proxy-labels example.com")
	s.start(s.a, working)
	s.arrives(name, "200", s.a.IP)
	s.whileCalling(name, "200", func() {
		s.start(s.b, layout{name: "moved", docker: published, labels: "-l traefik.http.routers.app.middlewares=login@file", handler: "respond 200"})
		s.b.Await("berth wait -timeout 1s app 2>&1 | grep 'its proxy has not served'")
		s.b.Refuses("runuser -u nobody -g docker -- berth wait -timeout 1s app", "not healthy")
		s.a.Refuses("berth drain -node "+s.a.Name+" "+name, "whose proxy has served it")
		s.edge.Sh("berth instances " + name + " | grep 'not proven'")
	})
	s.a.Sh("docker stop proxy")
	s.edge.Await("berth doctor | grep 'CRITICAL.*proxy.* does not serve " + name + "'")
	s.a.Sh("docker start proxy")

	t.Log("the other datacenter takes over")
	far := s.NewHost(4)
	far.Install(exampleImage)
	far.Sh("berth init -yes -datacenter dc2 -join " + s.JoinToken(s.edge.Sh("berth join-token create")))
	s.equip(far)
	s.start(far, working)
	far.Sh("berth domain add -proxy-labels example.com; berth wait app")
	s.a.Sh("docker stop app")
	s.edge.Await("berth explain " + name + " | grep 'has no address now'")
	s.edge.Sh("berth failover " + name + " dc2")
	s.arrives(name, "200", far.IP)
	s.edge.Sh("berth failover -format json | grep '\"Healthy\": 0'") // the host without the middleware does not count
	testutil.Equal(t, regexp.MustCompile("URL: https://"+name+".*not in DNS").MatchString(s.onTerminal("berth explain "+name)), true)
	s.a.Sh("docker start app")
	s.arrives(name, "200", s.a.IP)

	t.Log("a name of SERVICE_HOSTS fails over too")
	startNamed(s.a, "git", "git.example.com")
	startNamed(far, "git", "git.example.com")
	s.edge.Sh("berth failover git dc2")
	s.a.Sh("docker stop git")
	s.edge.Await(addressOf("git.example.com") + " | grep -x " + far.IP)
	s.edge.Sh("berth explain git.example.com | grep 'Failed over to dc2'")
	s.edge.Sh("berth failover -remove git; berth failover -remove " + name)

	t.Log("a stopped container that the proxy still routes")
	s.start(s.a, layout{name: "asleep", docker: published, labels: guarded + "basicauth.users=a:b -l traefik.docker.allownonrunning=true",
		handler: "respond 401"})
	s.arrives("asleep.example.com", "401", s.a.IP)
	s.whileCalling("asleep.example.com", "401", func() {
		s.a.Sh("docker stop app; systemctl restart berth")
		s.edge.Await("berth explain asleep.example.com | grep 'still routes'")
		s.edge.Await("berth doctor | grep '^No problems'")
		s.a.Sh("docker start app; berth wait app")
	})
}
