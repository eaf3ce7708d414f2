package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"syscall"
	"testing"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/explaincmd"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// The tests of this package invent addresses and names. So `berth explain` connects only to loopback, resolves nothing,
// and asks only an engine that the test names. The service "unresolved" is one for which berth is not the resolver.
func init() {
	dial := explaincmd.Surroundings.Dial
	explaincmd.Surroundings.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		switch at, _ := netip.ParseAddrPort(address); {
		case at.Addr().IsLoopback():
			return dial(ctx, address)
		case at.Port() == 9:
			return nil, os.ErrDeadlineExceeded
		}
		return nil, syscall.ENETUNREACH
	}
	explaincmd.Surroundings.Lookup = func(_ context.Context, name string) ([]string, error) {
		switch service, _, _ := strings.Cut(name, "."); service {
		case "unresolved":
			return nil, errors.New("no such host")
		case "foreign":
			return nil, explaincmd.ForeignResolverError{Server: "192.0.2.53"}
		case "other":
			return []string{"192.0.2.80"}, nil
		}
		return []string{"127.0.0.1"}, nil
	}
	explaincmd.Surroundings.UseDocker = func(e *cli.Env) bool { return e.Getenv("DOCKER_HOST") != "" }
}

// listening returns the port of a web server on 127.0.0.1.
func listening(t *testing.T) int {
	s := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(s.Close)
	return s.Listener.Addr().(*net.TCPAddr).Port
}

// endsWith asserts the last line of a successful command.
func (r result) endsWith(t *testing.T, want string) {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(r.stdout), "\n")
	if last := strings.Join(strings.Fields(lines[len(lines)-1]), " "); r.status != 0 || !strings.HasPrefix(last, want) {
		t.Errorf("want %q at the end, got status %d:\n%s%s", want, r.status, r.stdout, r.stderr)
	}
}

func TestExplain_Service(t *testing.T) {
	a := startLive(t, "-domain", "lan.test")
	open := listening(t)
	register := func(service, node, address string, port int, more string) {
		body := fmt.Sprintf(`{"Node":%q,"Address":"127.0.0.1","Service":{"Service":%q,"Address":%q,"Port":%d,%s}`,
			node, service, address, port, more)
		a.catalogPut("register", body)
	}
	const http = `"Tags":["http"]}`
	for _, name := range []string{"web", "unresolved", "foreign", "other"} {
		register(name, "h2", "127.0.0.1", open, http)
	}
	register("closed", "h2", "127.0.0.1", testutil.FreePort(t), http)
	register("far", "h2", "192.0.2.1", 9, http)
	register("bridged", "h2", "192.0.2.2", 80, `"TaggedAddresses":{"network-1":{"Address":"192.0.2.2","Port":80}}}`)
	register("syslog", "h2", "127.0.0.1", open, `"Tags":["udp"]}`)
	register("sick", "h2", "127.0.0.1", open, http+`,"Check":{"Name":"up","ServiceID":"sick","Output":"503"}`)
	// A connection to this address would succeed, and reach something else.
	register("swarm", "h2", "127.0.0.1", open, `"TaggedAddresses":{"overlay":{"Address":"127.0.0.1"}}}`)

	direct := fmt.Sprintf("Works now: http://127.0.0.1:%d ", open)
	url := fmt.Sprintf("URL: http://web.service.lan.test:%d", open)
	for name, want := range map[string][]string{ // the last line, then other texts
		"web":                      {url, fmt.Sprintf("web h2 passing 127.0.0.1:%d ok", open)},
		"WEB.service.lan.test.":    {url},
		"web.service.dc1.lan.test": {url},
		"unresolved":               {direct, "does not resolve on this host. Run `berth host install`"},
		"foreign":                  {direct, "resolver is 192.0.2.53, not berth"},
		"other":                    {direct, "resolves to 192.0.2.80, which is not berth's"},
		"closed":                   {"No URL: From this host, http://closed", "refused: nothing listens"},
		"far":                      {"No URL:", "timeout: a firewall drops the packets, or h2 is down"},
		"bridged":                  {"No URL:", "no route: this is a container's address in a Docker network of h2"},
		"syslog":                   {fmt.Sprintf("URL: syslog.service.lan.test:%d (not tried)", open), "this is udp"},
		"sick":                     {"No URL: No instance is healthy", `not in DNS: check "up" is critical: 503`},
		"swarm":                    {"No URL: DNS withholds swarm on h2", "not tried: the address is in an overlay"},
	} {
		t.Run(name, func(t *testing.T) {
			r := a.run("explain", name)
			r.endsWith(t, want[0])
			r.mustSay(t, 0, want[1:]...)
		})
	}
	a.run("explain", "wbe.service.lan.test").mustSay(t, 1, `No service "wbe"`)
	a.run("explain", "closd").mustSay(t, 1, `No container "closd", and no service`, `did you mean "closed"?`)
	a.run("explain", "web.service.example").mustSay(t, 1, "write web.service.lan.test")
}

// In a crash loop, an instance often ends between the agent's advice and the command's lookup.
func TestExplain_InstanceEndsMeanwhile(t *testing.T) {
	a := startLive(t)
	instance := func(service, node, more string) string {
		return fmt.Sprintf(`{"Node":%q,"Address":"127.0.0.1","Service":{"Service":%q,"Port":%d}%s}`, node, service, listening(t), more)
	}
	const crashed = `,"Check":{"Name":"up","ServiceID":"%s","Output":"exited"}`
	lookup := explaincmd.Surroundings.Lookup
	t.Cleanup(func() { explaincmd.Surroundings.Lookup = lookup })
	for _, c := range []struct{ service, verb, body, want string }{
		{"loop", "register", instance("loop", "h2", fmt.Sprintf(crashed, "loop")), "No instance is healthy"},
		{"gone", "deregister", `{"Node":"h2","ServiceID":"gone"}`, "It has no instance"},
		{"pair", "register", instance("pair", "h2", fmt.Sprintf(crashed, "pair")), "does not resolve on this host"},
	} {
		a.catalogPut("register", instance(c.service, "h2", ""))
		if c.service == "pair" { // the other instance keeps the name in DNS, so the resolver is at fault
			a.catalogPut("register", instance(c.service, "h3", ""))
		}
		explaincmd.Surroundings.Lookup = func(context.Context, string) ([]string, error) {
			a.catalogPut(c.verb, c.body)
			return nil, errors.New("no such host")
		}
		r := a.run("explain", c.service)
		r.mustSay(t, 0, c.want)
		testutil.Equal(t, strings.Contains(r.stdout, "berth host install"), c.service == "pair")
	}
}

func TestExplain_TakesWhatWaitTakes(t *testing.T) {
	h := startWaitHost(t, "")
	explain := func(name string) result {
		return berthCommand(t, append(h.environ(), "DOCKER_HOST=unix://"+h.socket), "", "explain", name)
	}
	id := h.compose("renamed", "healthy")
	h.engine.Run(enginetest.Container{Name: "mute", Labels: map[string]string{"SERVICE_NAME": "cart"}})
	h.wait("web").mustSay(t, 0, "healthy")
	for _, name := range []string{"renamed", id[:12], "app", "app.shop"} {
		explain(name).mustSay(t, 0, "Container: renamed", "Service: web.service.consul Instances: 1, 1 healthy")
	}
	h.awaitOutput("mute", "explain")
	explain("cart").mustSay(t, 0, "Container: mute", "Not registered:")

	h.engine.Run(enginetest.Container{Name: "blog-web-1", Labels: map[string]string{
		"com.docker.compose.service": "web", "com.docker.compose.project": "blog",
	}})
	h.awaitOutput("blog-web-1", "explain")
	explain("web").mustSay(t, 0, "Container: blog-web-1", "Service: web.service.consul",
		"In the Compose project blog, the short name web is the project's own")
	if r := explain("web.service.consul"); strings.Contains(r.stdout, "Container:") {
		t.Errorf("the full name shows a container:\n%s", r.stdout)
	}
	h.want("drain", "-yes", "renamed")
	h.awaitOutput("not in DNS: it is drained", "explain", "web")
}

func TestExplain_ACLs(t *testing.T) {
	a := startLiveWith(t, managementSecret, "-dev", "-config",
		"acl: {enabled: true, default_policy: deny, tokens: {initial_management: "+managementSecret+"}}")
	a.catalogPut("register", `{"Node":"h2","Address":"192.0.2.2","Service":{"Service":"web","Port":80}}`)
	a.want("acl", "policy", "create", "-name", "web", "-rules",
		`service "web" { policy = "read" } node "h2" { policy = "read" }`)
	var token struct{ SecretID string }
	created := a.want("acl", "token", "create", "-policy-name", "web", "-format", "json")
	testutil.NoError(t, json.Unmarshal([]byte(created), &token))
	a.token = token.SecretID // without agent:read
	a.run("explain", "web").mustSay(t, 0, "web h2 passing 192.0.2.2:80")
	a.token = ""
	a.run("explain", "web").mustSay(t, 1, "ACLs may hide a service of this name", "The request had no token")
}

const oneWebJSON = `[{"Node":{"Node":"h2","Address":"10.0.0.2"},"Service":{"ID":"web-1","Service":"web","Port":81}}]`

func TestExplain_WithoutAdvice(t *testing.T) {
	a := newFakeAgent(t, map[string]string{
		"GET /v1/health/service/web": oneWebJSON, "GET /v1/agent/self": `{"Config":{"Datacenter":"dc1"}}`,
	})
	a.ask(t, "explain", "web").mustSay(t, 0, "web-1 h2 - passing 10.0.0.2:81", "The agent is an older release")
	a.ask(t, "explain", "web.service.dc2.consul").mustSay(t, 0, "10.0.0.2:81", "on a host of dc2")
	a = newFakeAgent(t, map[string]string{
		"GET /v1/health/service/web": oneWebJSON, "GET /v1/agent/reach/web": "403|Endpoint is blocked",
	})
	a.ask(t, "explain", "web").mustSay(t, 0, "10.0.0.2:81", "Endpoint is blocked")
}

func TestExplain_ServiceTextsStayText(t *testing.T) {
	report := strings.ReplaceAll(`{"Name":"X","Total":1,"Notes":["X"],
		"Instances":[{"Name":"X","Node":"X","Status":"X","Unhealthy":"X","Routes":[{"Address":"X","Avoid":"X"}]}],
		"Clients":[{"Who":"X","A":["X"],"SRV":["X"],"Why":"X","Warnings":["X"]},{"Who":"X","URL":"X"}]}`,
		"X", `\u001b[2J\nforged`)
	a := newFakeAgent(t, map[string]string{"GET /v1/health/service/web": oneWebJSON, "GET /v1/agent/reach/web": report})
	r := a.ask(t, "explain", "web")
	r.mustSay(t, 0, `URL: \x1b`)
	if strings.Contains(r.stdout, "\x1b") || strings.Contains(r.stdout, "\nforged") {
		t.Errorf("prints %q", r.stdout)
	}
}
