package httpapi_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"berth"
	"berth/httpapi"
	"berth/internal/choice"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

// The advice names another service on the same port only to those who may read that service.
func TestReach_FollowsACLs(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny, func(c *httpapi.Config) {
		c.DNSDomain = "lan.test."
	})
	for _, x := range []struct {
		host, port int
		service    string
	}{{1, 81, "web"}, {2, 82, "web"}, {2, 81, "vault"}} {
		body := fmt.Sprintf(`{"Node":"h%d","Address":"10.0.0.%[1]d","Service":{"Service":%q,"Port":%d}}`,
			x.host, x.service, x.port)
		g.want("n0", managementSecret, "PUT", "/v1/catalog/register", body, 200, "")
	}
	const path = "/v1/agent/reach/web"
	g.want("n0", managementSecret, "GET", path, "", 200, "web.service.lan.test:81 reaches another service: vault")

	reader, _ := g.token(`node_prefix "" { policy = "read" } service "web" { policy = "read" }`)
	a := g.want("n0", reader, "GET", path, "", 200, "web.service.lan.test:81 is refused, unless")
	testutil.Equal(t, strings.Contains(a.body, "vault"), false)
	for _, service := range []string{"vault", "missing"} {
		a = g.want("n0", reader, "GET", "/v1/agent/reach/"+service, "", 200, "")
		testutil.Equal(t, strings.TrimSpace(a.body), "{}")
	}

	oneHost, _ := g.token(`node "h1" { policy = "read" } service "web" { policy = "read" }`)
	a = g.want("n0", oneHost, "GET", path, "", 200, "ACLs hide some instances")
	testutil.Equal(t, []bool{a.filtered, strings.Contains(a.body, "10.0.0.2")}, []bool{true, false})

	urlsFollowACLs(t, g)
}

// A proxied name and the gateway are services of their own, and so need their own permissions.
func urlsFollowACLs(t *testing.T, g *guarded) {
	register := func(node, address, service, names, scheme string) {
		meta := map[string]string{berth.MetaContainer: "c", berth.MetaNames: names, proxied.MetaScheme: scheme}
		testutil.NoError(t, g.Nodes[0].Store.Register(t.Context(), &berth.Registration{Node: node, Address: address,
			Service: &berth.ServiceInstance{ID: service, Name: service, Port: 443, Tags: []string{"http", "gateway"}, Meta: meta},
		}))
	}
	register("h1", "10.0.0.1", "wiki", "", "")
	register("h1", "10.0.0.1", "wiki.example.com", "wiki.example.com.", "https")
	register("h2", "10.0.0.2", "berth-gateway", "*.apps.lan.", "")
	for service, url := range map[string]string{
		"none": "http://wiki.service.lan.test:443", "berth-gateway": "https://wiki.apps.lan", "wiki.example.com": "https://wiki.example.com",
	} {
		token, _ := g.token(`node "h1" { policy = "read" } service "wiki" { policy = "read" } service "` + service + `" { policy = "read" }`)
		g.want("n0", token, "GET", "/v1/agent/urls", "", 200, `"wiki":"`+url+`"`)
		a := g.want("n0", token, "GET", "/v1/agent/reach/wiki", "", 200, `"URLs":[{"URL":"`+url+`"`)
		testutil.Equal(t, []bool{a.filtered, strings.Contains(a.body, "10.0.0.2")}, []bool{false, false})
	}
}

// A name that has failed over shows the other datacenter's nodes only to those who may read them.
func TestReach_FailoverFollowsACLs(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny, func(c *httpapi.Config) {
		c.Situation = func(context.Context, string) choice.Situation {
			return choice.Situation{Standbys: []choice.Standby{{Datacenter: "dc2", Reachable: true, Entries: []*berth.HealthEntry{
				{Node: &berth.Node{Name: "far", Address: "10.2.0.1"}, Service: &berth.ServiceInstance{Name: "web", Port: 80}},
			}}}}
		}
		c.Resolve = func(context.Context, string, string) (berth.Resolution, error) {
			return berth.Resolution{Answers: []berth.DNSRecord{{Data: "10.2.0.1"}}}, nil
		}
	})
	const path, resolve = "/v1/agent/reach/web", "/v1/agent/resolve?name=web.service.consul"
	const rules = `agent_prefix "" { policy = "read" } service "web" { policy = "read" } `
	reader, _ := g.token(rules + `node "far" { policy = "read" }`)
	g.want("n0", reader, "GET", path, "", 200, "10.2.0.1:80")
	g.want("n0", reader, "GET", resolve, "", 200, "10.2.0.1")

	noNodes, _ := g.token(rules)
	a := g.want("n0", noNodes, "GET", path, "", 200, "ACLs hide some instances")
	testutil.Equal(t, strings.Contains(a.body, "10.2.0.1"), false)
	g.want("n0", noNodes, "GET", resolve, "", 403, "node")

	noService, _ := g.token(`node_prefix "" { policy = "read" }`)
	testutil.Equal(t, strings.TrimSpace(g.want("n0", noService, "GET", path, "", 200, "").body), "{}")
}

func TestResolve_TheDecisionFollowsACLs(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny, func(c *httpapi.Config) {
		c.Resolve = func(context.Context, string, string) (berth.Resolution, error) { return berth.Resolution{}, nil }
		c.ExplainName = func(context.Context, string, string) (berth.Resolution, error) { // web is an alias of vault
			return berth.Resolution{Decision: &berth.Decision{Source: berth.FromCatalog, Service: "vault", Datacenter: "dc2"}}, nil
		}
	})
	const path = "/v1/agent/resolve?name=web.service.consul"
	g.want("n0", managementSecret, "GET", path+"&why", "", 200, `"Service":"vault"`)
	testutil.Equal(t, strings.Contains(g.want("n0", managementSecret, "GET", path, "", 200, "").body, "Decision"), false)

	reader, _ := g.token(`agent_prefix "" { policy = "read" } service "web" { policy = "read" }`)
	body := g.want("n0", reader, "GET", path+"&why", "", 200, `"Source":"catalog"`).body
	testutil.Equal(t, strings.Contains(body, "vault") || strings.Contains(body, "dc2"), false)
	g.want("n0", reader, "GET", "/v1/agent/resolve?name=printer.lan&why", "", 403, "service:read")
}

// A report waits for DNS only briefly. What DNS says of a lookup that was cut short does not count.
func TestReach_ASlowUpstreamLeavesNoNameAlone(t *testing.T) {
	var slow atomic.Bool
	g := newGuarded(t, berth.ACLDeny, func(c *httpapi.Config) {
		c.Situation = func(context.Context, string) choice.Situation {
			meta := map[string]string{proxied.MetaScheme: "https", berth.MetaNames: "wiki.lan."}
			return choice.Situation{Entries: []*berth.HealthEntry{
				{Node: &berth.Node{Name: "a", Address: "10.0.0.1"}, Service: &berth.ServiceInstance{Name: "wiki.lan", Port: 443, Meta: meta}},
			}}
		}
		c.ExplainName = func(ctx context.Context, _, _ string) (berth.Resolution, error) {
			if slow.Load() {
				<-ctx.Done()
			}
			return berth.Resolution{Status: "SERVFAIL", Decision: &berth.Decision{LeftAlone: "wiki.lan"}}, nil
		}
	})
	g.want("n0", managementSecret, "GET", "/v1/agent/reach/wiki.lan", "", 200, `"LeftAlone":true`)
	slow.Store(true)
	g.want("n0", managementSecret, "GET", "/v1/agent/reach/wiki.lan", "", 200, `"URL":"https://wiki.lan"`)
}
