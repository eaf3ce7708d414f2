//go:build hosts

package hosts

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/problems/notify"
	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

const routedName = "app.example.com"

// The proxy is the hosts' own HAProxy in a container, so that nothing has to be fetched. It has the route in a mounted
// file, and logs the backend and the status of each request, and each handshake without one.
const (
	routeConfig = "global\nlog stdout format raw local0\n" + haproxyDefaults + `mode http
frontend proxy
bind :443 ssl crt /conf/cert.pem
log global
log-format "%%[ssl_fc_sni] %%b %%ST"
default_backend unknown
%s
backend unknown
http-request return status 404
backend app
server app 172.30.0.100:8080`
	withRoute, withoutRoute = "use_backend app if { hdr(host) " + routedName + " }", ""

	runRouteProxy = "docker run -d --name proxy --network proxy -p 443:443 -v /usr:/usr:ro -v /root/proxy:/conf:ro %s " +
		"glibc haproxy -W -db -f /conf/haproxy.cfg\n"
	restartProxy = "docker restart proxy\n"
	// The engine does not learn of a reload. It is complete when the former worker has ended.
	reloadProxy = `master=$(docker inspect -f '{{.State.Pid}}' proxy); worker=$(cut -d' ' -f1 /proc/$master/task/$master/children)
		kill -USR2 $master; timeout 60 tail -s 0.1 --pid $worker -f /dev/null
		`
	askAgain = "berth domain add example.com"
)

func writeRoute(route string) string {
	return "cat >proxy/haproxy.cfg <<'END'\n" + fmt.Sprintf(routeConfig, route) + "\nEND\n"
}

func useCertificate(file string) string {
	return fmt.Sprintf("cat /shared/%s.crt /shared/%[1]s.key >proxy/cert.pem\n", file)
}

// routed has hosts that each serve routedName. The upstream has another address for that name.
type routed struct {
	*lab.Lab
	hosts  []*lab.Host
	server *lab.Host
}

func newRouted(t *testing.T, size int, proxyOptions string) *routed {
	l := lab.New(t)
	shareCertificate(l, "own", "*.example.com", 24*time.Hour)
	start := "mkdir proxy; docker network create --subnet 172.30.0.0/24 proxy\n" + useCertificate("own") + writeRoute(withRoute) +
		"docker run -d --name app --network proxy --ip 172.30.0.100 -l caddy=" + routedName + " berth-webapp -name $(hostname) 8080\n" +
		fmt.Sprintf(runRouteProxy, proxyOptions)
	hosts := l.Cluster(size, exampleImage, start)
	r := &routed{l, hosts, hosts[0]}
	testutil.Equal(t, r.server.Sh(addressOf(routedName)), "192.0.2.80")
	r.server.Sh("berth domain add -proxy-labels example.com")
	r.leadsTo(hosts...)
	r.server.Await("berth wait -timeout 5s -count " + fmt.Sprint(size) + " " + routedName)
	return r
}

// hasAddresses returns a script that succeeds if the name has the addresses of these hosts, and no others.
func hasAddresses(hosts ...*lab.Host) string {
	var addresses []string
	for _, h := range hosts {
		addresses = append(addresses, h.IP)
	}
	return fmt.Sprintf(`got=$(%s | sort | xargs); echo "$got"; [ "$got" = %q ]`, addressOf(routedName), strings.Join(addresses, " "))
}

// leadsTo waits until all hosts resolve the name to these.
func (r *routed) leadsTo(hosts ...*lab.Host) {
	r.T.Helper()
	for _, h := range r.hosts {
		h.Await(hasAddresses(hosts...))
	}
}

// arrivesAt sends HTTPS requests by name from each host, which all have to reach the application on one.
func (r *routed) arrivesAt(want *lab.Host) {
	r.T.Helper()
	for _, h := range r.hosts {
		got := h.Sh("for i in $(seq 5); do curl -sS -m 20 --cacert /shared/own.crt -w '%{http_code}\\n' https://" + routedName + "; done")
		testutil.Equal(r.T, got, strings.TrimSpace(strings.Repeat(want.Name+"\n200\n", 5)))
	}
}

// hasProblems waits until doctor lists exactly these problems, each as KIND@HOST, and checks its exit status. A full disk
// is a problem of the test machine, and hides the status 0.
func (r *routed) hasProblems(status int, problems ...string) {
	r.T.Helper()
	r.server.Await(fmt.Sprintf(`status=0; berth doctor -format json >doctor.json || status=$?; cat doctor.json
		got=$(python3 -c 'import json, sys
print(*sorted(p["Kind"] + "@" + p.get("Node", "") for p in json.load(sys.stdin) or [] if "is nearly full" not in p["What"]))' <doctor.json)
		[ "$got" = %q ]; [ $status = %d ] || grep 'is nearly full' doctor.json`, strings.Join(problems, " "), status))
}

// shows checks the words that a command shows to a person on a host.
func (r *routed) shows(h *lab.Host, command, pattern string) {
	r.T.Helper()
	out := h.Sh("NO_COLOR=1 script -qec 'stty cols 120 rows 50; " + command + "; echo status $?' /dev/null")
	r.T.Logf("%s# %s\n%s", h.Name, command, out)
	if !regexp.MustCompile(pattern).MatchString(strings.Join(strings.Fields(out), " ")) {
		r.T.Errorf("%s lacks %q", command, pattern)
	}
}

// TestDomain_RouteBreaks restarts proxies without their route, and mends them. Both break at once, so that the test waits
// only once for a proof to lapse.
func TestDomain_RouteBreaks(t *testing.T) {
	r := newRouted(t, 2, "")
	a, b := r.hosts[0], r.hosts[1]
	hook := newProblemHook(t, r.Address(1))
	a.Sh("echo 'notify: {webhook: " + hook.url + ", delay: 1s}' >/etc/berth/notify.yaml; berth reload")
	r.hasProblems(0)

	t.Log("no host serves the name")
	for _, h := range r.hosts {
		h.Sh(writeRoute(withoutRoute) + restartProxy)
	}
	r.hasProblems(2, "route-broken@"+a.Name, "route-broken@"+b.Name)
	r.leadsTo(a, b)
	r.shows(a, "berth domain list", routedName+" .*broken")
	a.Refuses("berth wait -timeout 1s app", "its proxy no longer serves")
	hook.await("opened route-broken " + a.Name)

	t.Log("one host serves it again")
	b.Sh(writeRoute(withRoute) + restartProxy)
	r.hasProblems(0, "route-lost@"+a.Name)
	r.leadsTo(b)
	r.arrivesAt(b)
	r.shows(a, "berth doctor", "WARNING.* "+a.Name+" no longer serves "+routedName+" .*404")
	r.shows(a, "berth explain "+routedName, `Leads to: \S+ on `+b.Name+" ")
	b.Refuses("berth drain -node "+b.Name+" "+routedName, "whose proxy")

	t.Log("both do")
	a.Sh(writeRoute(withRoute) + restartProxy)
	r.leadsTo(a, b)
	r.hasProblems(0)
	r.shows(a, "berth domain list", routedName+" .*taken")
	hook.await("closed route-broken " + a.Name)
}

// TestDomain_RouteChanges has one of two proxies load slowly, lose its route in a reload, and outlive its certificate.
func TestDomain_RouteChanges(t *testing.T) {
	testutil.Long(t)
	r := newRouted(t, 2, "")
	a, b := r.hosts[0], r.hosts[1]

	t.Log("a proxy that loads its route 15 s after its start")
	a.Sh(writeRoute(withoutRoute) + restartProxy + "cat >load.sh <<'LOAD'\nsleep 15\n" + writeRoute(withRoute) + reloadProxy +
		"sleep 30; touch loaded\nLOAD\nsystemd-run -d sh -e load.sh")
	a.Await("docker logs proxy | grep '^" + routedName + " unknown 404'") // the agent has asked, so the warm-up is over
	r.leadsTo(a, b)
	a.Sh("for i in $(seq 600); do " + hasAddresses(a, b) + "; [ ! -e loaded ] || exit 0; sleep 0.3; done; exit 1")
	r.hasProblems(0)

	t.Log("a reload that drops the route")
	a.Sh(writeRoute(withoutRoute) + reloadProxy + hasAddresses(a, b))
	a.Sh(askAgain)
	r.leadsTo(b)
	r.hasProblems(0, "route-lost@"+a.Name)
	r.arrivesAt(b)
	a.Sh(writeRoute(withRoute) + reloadProxy) // a host whose proof has lapsed keeps asking
	r.leadsTo(a, b)
	r.hasProblems(0)

	t.Log("a certificate in the last tenth of its life")
	shareAgedCertificate(r.Lab, "old", "*.example.com", 24*time.Hour, time.Hour)
	a.Sh(useCertificate("old") + reloadProxy + askAgain)
	r.hasProblems(0, "route-certificate@"+a.Name)
	a.Sh(hasAddresses(a, b))

	t.Log("a certificate that expires while nobody asks")
	shareAgedCertificate(r.Lab, "last", "*.example.com", 24*time.Hour, 15*time.Second)
	a.Sh(useCertificate("last") + reloadProxy + askAgain)
	r.leadsTo(b)
	r.hasProblems(0, "route-lost@"+a.Name)
	r.shows(a, "berth doctor", "expired certificate")
	r.arrivesAt(b)
	a.Sh(useCertificate("own") + reloadProxy + askAgain)
	r.leadsTo(a, b)
	r.hasProblems(0)
}

// TestDomain_Sleeper stops the container of a name. The agent knows a caddy-docker-proxy that keeps such routes by its variable.
func TestDomain_Sleeper(t *testing.T) {
	testutil.Long(t)
	r := newRouted(t, 1, "-e CADDY_DOCKER_SCAN_STOPPED_CONTAINERS=true")
	h := r.server
	const requests = "docker logs proxy 2>&1 | grep -c ' app '"
	// HAProxy has the second form if the connection closes before it has made a session of it.
	const handshakes = "docker logs proxy 2>&1 | grep -c -e '^" + routedName + " proxy ' -e 'proxy/1: Success'"
	h.Await(requests)
	proof := h.Sh(requests)
	// keepsName watches the name for longer than the agent needs to notice a change.
	keepsName := func() {
		t.Helper()
		h.Sh("for i in $(seq 50); do " + hasAddresses(h) + "; sleep 0.2; done")
		r.hasProblems(0)
	}

	t.Log("a repeated proof is only a handshake")
	h.Sh("(" + handshakes + " || true) >handshakes; " + askAgain)
	h.Await("[ $(" + handshakes + ") -gt $(cat handshakes) ]")

	t.Log("the container sleeps")
	h.Sh("docker stop app")
	keepsName()
	r.shows(h, "berth explain "+routedName, "still routes")
	h.Sh("systemctl restart berth")
	keepsName()
	h.Sh(askAgain + "; docker start app; berth wait app")
	keepsName()
	testutil.Equal(t, h.Sh(requests), proof)
	r.arrivesAt(h)

	t.Log("a proxy without the variable")
	h.Sh("docker rm -f proxy; " + fmt.Sprintf(runRouteProxy, ""))
	h.Await(requests)
	h.Sh("berth wait app")
	r.leadsTo(h)
	h.Sh("docker stop app")
	r.leadsTo()
}

// problemHook is a webhook that keeps each notification as "EVENT KIND HOST".
type problemHook struct {
	t    *testing.T
	url  string
	seen sync.Map
}

func newProblemHook(t *testing.T, ip string) *problemHook {
	listener, err := net.Listen("tcp", ip+":0")
	testutil.NoError(t, err)
	hook := &problemHook{t: t, url: "http://" + listener.Addr().String()}
	server := &http.Server{Handler: http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		var e notify.Event
		if json.NewDecoder(req.Body).Decode(&e) == nil {
			hook.seen.Store(fmt.Sprintf("%s %s %s", e.Event, e.Problem.Kind, e.Problem.Node), true)
		}
	})}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return hook
}

func (h *problemHook) await(want string) {
	h.t.Helper()
	testutil.Eventually(h.t, lab.Patience, 100*time.Millisecond, func() error {
		if _, ok := h.seen.Load(want); ok {
			return nil
		}
		var got []any
		for event := range h.seen.Range {
			got = append(got, event)
		}
		return fmt.Errorf("the notifications %q lack %q", got, want)
	})
}
