package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"berth/cmd/berth/internal/migrate"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
)

type jsonObject = map[string]any

// editObjects calls edit for each object of a JSON body. Other bodies pass unchanged.
func editObjects(body io.ReadCloser, edit func(jsonObject)) (io.ReadCloser, int64) {
	defer body.Close()
	var walk func(any)
	walk = func(v any) {
		switch v := v.(type) {
		case jsonObject:
			edit(v)
			for _, member := range v {
				walk(member)
			}
		case []any:
			for _, element := range v {
				walk(element)
			}
		}
	}
	text, _ := io.ReadAll(body)
	var root any
	if json.Unmarshal(text, &root) == nil {
		walk(root)
		text, _ = json.Marshal(root)
	}
	return io.NopCloser(bytes.NewReader(text)), int64(len(text))
}

// otherConsul makes an agent behave like a version of Consul.
type otherConsul struct {
	txn, response func(jsonObject)
	writes        atomic.Int64
}

// consul187 has what was observed of Consul 1.8.7.
func consul187() *otherConsul {
	return &otherConsul{
		txn: func(o jsonObject) {
			delete(o, "Type")
			if _, instance := o["Service"].(string); instance {
				delete(o, "TaggedAddresses")
			}
		},
		response: func(o jsonObject) {
			if o["build"] != nil {
				o["build"], o["acls"] = "1.8.7:", "1"
			}
		},
	}
}

func (c *otherConsul) serve(t *testing.T, a *liveAgent) *liveAgent {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: a.addr})
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy.ModifyResponse = func(r *http.Response) error {
		r.Header.Del("Content-Length")
		r.Header.Del("X-Consul-Results-Filtered-By-ACLs")
		r.Header.Del("X-Consul-Default-ACL-Policy")
		r.Body, r.ContentLength = editObjects(r.Body, c.response)
		return nil
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		if r.URL.Path == "/v1/txn" {
			c.writes.Add(1)
			r.Body, r.ContentLength = editObjects(r.Body, c.txn)
		}
		switch clean := path.Clean(r.URL.Path); {
		case !plain.Printable(r.URL.Path):
			w.WriteHeader(http.StatusBadRequest)
		case clean != strings.TrimSuffix(r.URL.Path, "/"):
			http.Redirect(w, r, clean, http.StatusMovedPermanently)
		default:
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return &liveAgent{t: t, addr: server.Listener.Addr().String()}
}

func (a *liveAgent) putJSON(path string, body any) {
	a.t.Helper()
	testutil.NoError(a.t, a.client().Put(a.t.Context(), path, nil, body, nil))
}

func TestMigrate_HoldsAndIdlesWhereTransactionsDropFields(t *testing.T) {
	t.Parallel()
	m, consul := newMigration(t), consul187()
	for _, a := range []*liveAgent{m.old, m.next} {
		a.putJSON("/v1/agent/service/register", []byte(`{"Name": "web", "Address": "192.0.2.1", "Port": 80,
			"Check": {"TTL": "1h", "Status": "passing"}}`))
	}
	m.mirrorWith(migrate.Config{Consul: consul.serve(t, m.old).client(), Berth: m.next.client(), ToConsul: true})
	m.next.awaitInstances("web", "new/web=passing", "old/web=passing")
	m.old.awaitInstances("web", "new/web=passing", "old/web=passing")
	m.next.run("migrate", "hold", "old").mustSay(t, 0, "Healthy instances: 1")
	m.awaitLog("copies in Consul have no tagged addresses")

	pass := func(status string) {
		m.old.catalogPut("register", fmt.Sprintf(externalDB, status))
		m.next.awaitInstances("db", "Ext/db-1="+status)
	}
	pass("passing")
	before := consul.writes.Load()
	pass("critical")
	pass("passing")
	testutil.Equal(t, consul.writes.Load(), before)
	testutil.Equal(t, len(m.next.entries("db")[0].Service.TaggedAddresses), 1)
}

func TestMigrate_WarnsWhereConsulFiltersSilently(t *testing.T) {
	t.Parallel()
	old, next := startClosed(t, t.TempDir(), managementSecret, ""), startLive(t, "-node", "new")
	consul := consul187().serve(t, old)
	status := func(token string) result { return next.run("migrate", "status", "-consul-token", token, consul.addr) }
	const nodes, services = `node_prefix "" { policy = "read" } `, `service_prefix "" { policy = "read" } `
	for i, c := range []struct{ rules, warning, verdict string }{
		{nodes + `service "web" { policy = "read" }`, "only some services", "may be incomplete"},
		{services + `node "n1" { policy = "read" }`, "only some nodes", "may be incomplete"},
		{nodes + services + `service "db" { policy = "deny" }`, "deny rule", "up to date"},
	} {
		name := fmt.Sprint("p", i)
		old.want("acl", "policy", "create", "-name", name, "-rules", c.rules)
		consul.token = strings.TrimSpace(old.want("acl", "token", "create", "-policy-name", name, "-format=secret"))
		status(consul.token).mustSay(t, 0, "Warning: Consul 1.8.7", c.warning, c.verdict)
		m := &migration{t: t}
		stop := m.mirrorWith(migrate.Config{Consul: consul.client(), Berth: next.client()})
		m.awaitLog(c.warning)
		stop()
	}
	withoutACLs := consul187().serve(t, startLive(t))
	for _, r := range []result{status(managementSecret), next.run("migrate", "status", withoutACLs.addr)} {
		r.mustSay(t, 0, "up to date")
		testutil.Equal(t, strings.Contains(r.stdout+r.stderr, "Warning"), false)
	}
}

func TestMigrate_SkipsAndNamesServicesThatNoPathReaches(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	consul := consul187().serve(t, m.old)
	skipped := []string{"a\u00a0b", "a\nb", "a\u200b", "a//b", "/a", ".", ".."}
	for node, a := range map[string]*liveAgent{"x": m.old, "y": m.next} {
		for _, name := range append(skipped, "a b/ü?%") {
			service := jsonObject{"Service": name}
			a.putJSON("/v1/catalog/register", jsonObject{"Node": node, "Address": "192.0.2.1", "Service": service})
		}
	}
	m.mirrorWith(migrate.Config{Consul: consul.client(), Berth: m.next.client(), ToConsul: true})
	for _, a := range []*liveAgent{m.old, m.next} {
		a.awaitInstances(url.PathEscape("a b/ü?%"), "x/a b/ü?%=passing", "y/a b/ü?%=passing")
	}
	status := m.next.run("migrate", "status", consul.addr)
	hold := m.next.run("migrate", "hold", "old")
	for _, name := range skipped {
		hold.mustSay(t, 0, fmt.Sprintf("%q", name), "does not cover")
		m.awaitLog(fmt.Sprintf("%q", name))
		status.mustSay(t, 0, fmt.Sprintf("%q", name), "of Consul are not mirrored", "of berth are not mirrored")
	}
}

func TestMigrate_TakesTheDefaultPortAndNamesDroppedFields(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	consul := (&otherConsul{response: func(o jsonObject) {
		if o["Service"] == "db" {
			o["Port"], o["Locality"] = 0, jsonObject{"Zone": "a"}
			o["Ports"] = []jsonObject{{"Name": "admin", "Port": 81}, {"Name": "sql", "Port": 80, "Default": true}}
		}
	}}).serve(t, m.old)
	m.old.catalogPut("register", fmt.Sprintf(externalDB, "passing"))
	m.mirrorWith(migrate.Config{Consul: consul.client(), Berth: m.next.client()})
	m.next.awaitInstances("db", "Ext/db-1=passing")
	testutil.Equal(t, m.next.entries("db")[0].Service.Port, 80)
	const dropped = `"db: Locality", "db: Ports (admin=81)"`
	m.awaitLog(dropped)
	m.next.run("migrate", "status", consul.addr).mustSay(t, 0, dropped)
}
