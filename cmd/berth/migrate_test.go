package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/cmd/berth/internal/migrate"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

// migration has two clusters of one agent each. berth stands in for Consul.
type migration struct {
	t         *testing.T
	old, next *liveAgent
	log       lockedBuffer
}

func newMigration(t *testing.T) *migration {
	t.Helper()
	return &migration{t: t, old: startLive(t, "-node", "old"), next: startLive(t, "-node", "new")}
}

// mirror runs the mirror until stop is called or the test ends.
func (m *migration) mirror(toConsul bool) (stop func()) {
	return m.mirrorWith(migrate.Config{Consul: m.old.client(), Berth: m.next.client(), ToConsul: toConsul})
}

func (m *migration) mirrorWith(cfg migrate.Config) (stop func()) {
	cfg.Log = func(line string) { fmt.Fprintln(&m.log, line) }
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- migrate.Run(ctx, cfg) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			m.t.Errorf("mirror: %v", err)
		}
	})
	m.t.Cleanup(stop)
	return stop
}

func (m *migration) awaitLog(text string) {
	m.t.Helper()
	testutil.Eventually(m.t, 30*time.Second, 10*time.Millisecond, func() error {
		if !strings.Contains(m.log.String(), text) {
			return fmt.Errorf("no %q in\n%s", text, m.log.String())
		}
		return nil
	})
}

func (a *liveAgent) catalogPut(verb, body string) {
	a.t.Helper()
	testutil.NoError(a.t, a.client().Put(a.t.Context(), "/v1/catalog/"+verb, nil, []byte(body), nil))
}

func (a *liveAgent) entries(service string) (entries []berth.HealthEntry) {
	a.t.Helper()
	testutil.NoError(a.t, a.client().Get(a.t.Context(), "/v1/health/service/"+service, nil, &entries))
	return entries
}

// awaitInstances waits for the instances of a service, each as "node/ID=status".
func (a *liveAgent) awaitInstances(service string, want ...string) {
	a.t.Helper()
	api := a.client() // one connection: the agent admits only 200 from an address
	testutil.Eventually(a.t, 30*time.Second, 10*time.Millisecond, func() error {
		var entries []berth.HealthEntry
		if err := api.Get(a.t.Context(), "/v1/health/service/"+service, nil, &entries); err != nil {
			return err
		}
		var got []string
		for _, e := range entries {
			got = append(got, fmt.Sprintf("%s/%s=%s", e.Node.Name, e.Service.ID, e.Status()))
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("%s has %q, want %q", service, got, want)
		}
		return nil
	})
}

func (a *liveAgent) nodeNames() (names []string) {
	a.t.Helper()
	var nodes []berth.Node
	testutil.NoError(a.t, a.client().Get(a.t.Context(), "/v1/catalog/nodes", nil, &nodes))
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

func (r result) mustSay(t *testing.T, status int, texts ...string) {
	t.Helper()
	all := strings.Join(strings.Fields(r.stdout+r.stderr), " ")
	for _, text := range texts {
		if r.status != status || !strings.Contains(all, text) {
			t.Fatalf("want status %d and %q, got %d:\n%s%s", status, text, r.status, r.stdout, r.stderr)
		}
	}
}

const externalDB = `{"Node": "Ext", "Address": "192.0.2.1", "NodeMeta": {"rack": "a"},
	"Service": {"ID": "db-1", "Service": "db", "Port": 5432, "Tags": ["primary"], "Meta": {"v": "16"},
		"Weights": {"Passing": 7, "Warning": 2}, "TaggedAddresses": {"wan": {"Address": "192.0.2.9", "Port": 1}}},
	"Check": {"CheckID": "ping", "Name": "ping", "ServiceID": "db-1", "Status": "%s", "Output": "pong"}}`

func TestMigrate_MirrorsInstancesAndHealth(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	m.old.catalogPut("register", fmt.Sprintf(externalDB, "passing"))
	m.old.want("services", "register", "-name", "web", "-port", "80")
	m.next.want("services", "register", "-name", "web", "-port", "81")
	m.mirror(false)

	m.next.awaitInstances("db", "Ext/db-1=passing")
	got, original := m.next.entries("db")[0], m.old.entries("db")[0]
	original.Service.Meta["migrate-origin"] = "consul"
	if !got.Service.Same(original.Service) || got.Node.Meta["rack"] != "a" || got.Checks[0].Output != "pong" {
		t.Errorf("the copy is %+v on %+v with %+v", got.Service, got.Node, got.Checks[0])
	}
	m.next.awaitInstances("web", "new/web=passing", "old/web=passing")
	m.next.awaitInstances("consul", "new/consul=passing")

	m.old.catalogPut("register", fmt.Sprintf(externalDB, "critical"))
	m.next.awaitInstances("db", "Ext/db-1=critical")
	m.old.want("maint", "-enable")
	m.next.awaitInstances("web", "new/web=passing", "old/web=critical")
	m.old.want("maint", "-disable")
	m.next.awaitInstances("web", "new/web=passing", "old/web=passing")
	m.old.want("services", "deregister", "-id", "web")
	m.next.awaitInstances("web", "new/web=passing")
	m.old.catalogPut("deregister", `{"Node": "ext"}`)
	m.next.awaitInstances("db")
	testutil.Equal(t, m.next.nodeNames(), []string{"new", "old"})
	testutil.Equal(t, m.old.nodeNames(), []string{"old"}) // it was not asked to write there
}

func TestMigrate_StopsAndContinues(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m := newMigration(t)
	m.old.catalogPut("register", fmt.Sprintf(externalDB, "passing"))
	m.next.want("services", "register", "-name", "web", "-address", "192.0.2.2", "-port", "80")
	stop := m.mirror(true)
	m.next.awaitInstances("db", "Ext/db-1=passing")
	m.old.awaitInstances("web", "new/web=passing")
	m.next.run("migrate", "status", m.old.addr).mustSay(t, 0,
		"Ext Consul 1 1 external; moves with the snapshot", "new berth 1 1 server",
		"Nodes in berth: 1. Left in Consul: 2 (Ext, old)", "up to date")
	stop()
	m.next.run("migrate", "status").mustSay(t, 0, "Ext Consul 1 1 as last mirrored", "Left in Consul: 2 (Ext, old)")
	written := m.next.entries("db")[0].Service.ModifyIndex

	m.next.want("services", "register", "-name", "web", "-address", "192.0.2.3", "-port", "80")
	m.next.run("migrate", "status", m.old.addr).mustSay(t, 2,
		"Consul lacks web at 192.0.2.3:80", "Consul still has web at 192.0.2.2:80")
	m.mirror(true)
	m.next.awaitOutput("up to date", "migrate", "status", m.old.addr)
	m.next.run("migrate", "status", m.old.addr).mustSay(t, 0, "up to date")
	testutil.Equal(t, m.next.entries("db")[0].Service.ModifyIndex, written)
	m.old.awaitInstances("db", "Ext/db-1=passing") // no copy of a copy
}

func TestMigrate_RemovesOnlyWhatItWrote(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	m.next.catalogPut("register", `{"Node": "both", "Address": "192.0.2.5", "Service": {"Service": "mail", "Port": 25}}`)
	m.old.catalogPut("register", `{"Node": "both", "Address": "192.0.2.5", "Service": {"Service": "mail", "Port": 25}}`)
	m.old.catalogPut("register", `{"Node": "both", "Address": "192.0.2.5", "Service": {"Service": "ldap", "Port": 389}}`)
	m.old.catalogPut("register", fmt.Sprintf(externalDB, "passing"))
	m.next.want("services", "register", "-name", "web", "-port", "80")
	stop := m.mirror(true)
	m.next.awaitInstances("ldap", "both-consul/ldap=passing")
	m.next.awaitInstances("mail", "both/mail=passing")
	m.next.awaitInstances("db", "Ext/db-1=passing")
	m.next.catalogPut("register", `{"Node": "Ext", "SkipNodeUpdate": true, "Service": {"Service": "mine", "Port": 1}}`)
	m.old.awaitInstances("mine", "Ext-berth/mine=passing")
	stop()

	m.next.run("migrate", "cleanup", m.old.addr).mustSay(t, 1, "would lose db at 192.0.2.1:5432, ldap at", "-force")
	m.next.awaitInstances("db", "Ext/db-1=passing")
	m.next.run("migrate", "cleanup", m.old.addr, "-force").mustSay(t, 0,
		"Removed from berth: nodes 2, instances 2", "Removed from Consul: nodes 2, instances 2")
	testutil.Equal(t, m.next.nodeNames(), []string{"both", "Ext", "new"})
	testutil.Equal(t, m.old.nodeNames(), []string{"both", "Ext", "old"})
	m.next.awaitInstances("db")
	m.next.awaitInstances("mail", "both/mail=passing")
	testutil.Equal(t, m.next.entries("mine")[0].Node.Meta, map[string]string{"rack": "a"})
	m.old.awaitInstances("db", "Ext/db-1=passing")
}

func TestMigrate_StatusNamesAnExternalNodeThatBothClustersOwn(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	m.old.catalogPut("register", fmt.Sprintf(externalDB, "critical"))
	m.next.catalogPut("register", fmt.Sprintf(externalDB, "passing"))
	m.mirror(true)
	m.next.run("migrate", "status", m.old.addr).mustSay(t, 2, "db at 192.0.2.1:5432 is healthy in only one cluster")
	m.next.catalogPut("deregister", `{"Node": "Ext"}`)
	m.next.awaitInstances("db", "Ext/db-1=critical")
}

// The marks are a stored format: a later version must know these as a mirror's.
func TestMigrate_KnowsTheMarksOfFormat1(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	m.next.catalogPut("register", `{"Node": "gone", "Address": "192.0.2.1", "NodeMeta": {"migrate-origin": "consul"},
		"Service": {"Service": "web", "Meta": {"migrate-origin": "consul"}},
		"Check": {"CheckID": "mirrored:serfHealth", "Status": "passing", "Notes": "[mirrored]"}}`)
	m.next.catalogPut("register", `{"Node": "h1-moving", "Address": "192.0.2.2", "NodeMeta": {"migrate-origin": "berth",
		"migrate-hold-node": "h1", "migrate-hold-until": "2999-01-01T00:00:00Z", "migrate-hold-from": "consul",
		"migrate-hold-ready": "true"}, "Service": {"Service": "web", "Meta": {"migrate-origin": "berth"}}}`)
	m.mirror(false)
	m.next.awaitInstances("web", "h1-moving/web=passing")
	m.next.run("migrate", "status", m.old.addr).mustSay(t, 0, "h1 Consul 0 0 in neither cluster yet; held until", "for web")
}

// The test stands in for a mirror of 0.3.0, which confirms a hold with these marks.
func TestMigrate_KnowsTheSkipMarkOfFormat1(t *testing.T) {
	t.Parallel()
	a := startLive(t, "-node", "h1")
	a.awaitInstances("consul", "h1/consul=passing")
	hold := make(chan result, 1)
	go func() { hold <- a.run("migrate", "hold", "h1") }()
	testutil.Eventually(t, 30*time.Second, 10*time.Millisecond, func() error {
		if !slices.Contains(a.nodeNames(), "h1-moving") {
			return errors.New("the command has not asked for a hold")
		}
		return nil
	})
	a.catalogPut("register", `{"Node": "h1-moving", "Address": "192.0.2.2", "NodeMeta": {"migrate-origin": "berth",
		"migrate-hold-node": "h1", "migrate-hold-until": "2999-01-01T00:00:00Z", "migrate-hold-from": "consul",
		"migrate-hold-ready": "true", "migrate-hold-skipped": "\"a//b\", \"..\""}}`)
	(<-hold).mustSay(t, 0, "does not cover", `first: "a//b", ".."`, "Stop Consul there now")
}

// proxyTo serves an agent's API, and lets intercept answer first.
func proxyTo(t *testing.T, a *liveAgent, intercept func(http.ResponseWriter, *http.Request) bool) *client.Client {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: a.addr})
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !intercept(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return clientFor("BERTH_HTTP_ADDR=" + server.URL)
}

func TestMigrate_LeavesANodeThatIsTakenBetweenReadAndWrite(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	m.old.catalogPut("register", fmt.Sprintf(externalDB, "passing"))
	stop := m.mirror(false)
	m.next.awaitInstances("db", "Ext/db-1=passing")
	stop()
	m.old.catalogPut("deregister", `{"Node": "Ext"}`)

	take := sync.OnceFunc(func() {
		m.next.catalogPut("register", `{"Node": "Ext", "Address": "192.0.2.1", "Service": {"Service": "mine"}}`)
	})
	racing := proxyTo(t, m.next, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/v1/txn" {
			take()
		}
		return false
	})
	m.mirrorWith(migrate.Config{Consul: m.old.client(), Berth: racing})
	m.next.awaitInstances("db")
	m.next.awaitInstances("mine", "Ext/mine=passing")
}

func TestMigrate_KeepsTheCopiesWhileConsulCannotBeRead(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	m.old.catalogPut("register", fmt.Sprintf(externalDB, "passing"))
	var fault struct {
		sync.Mutex
		handler http.Handler
	}
	set := func(h http.Handler) {
		fault.Lock()
		defer fault.Unlock()
		fault.handler = h
	}
	faulty := proxyTo(t, m.old, func(w http.ResponseWriter, r *http.Request) bool {
		fault.Lock()
		h := fault.handler
		fault.Unlock()
		if h != nil {
			h.ServeHTTP(w, r)
		}
		return h != nil
	})
	m.mirrorWith(migrate.Config{Consul: faulty, Berth: m.next.client()})
	m.next.awaitInstances("db", "Ext/db-1=passing")
	for i, c := range []struct {
		message string
		handler http.Handler
	}{
		{"No cluster leader", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "No cluster leader", http.StatusInternalServerError)
		})},
		{"give -consul-token-file a token", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Consul-Results-Filtered-By-ACLs", "true")
			fmt.Fprint(w, "{}")
		})},
		// The host at ADDRESS has moved.
		{"agents of the same cluster", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: m.next.addr})},
	} {
		set(c.handler)
		m.next.want("services", "register", "-name", fmt.Sprint("wake", i))
		m.awaitLog(c.message)
		m.next.awaitInstances("db", "Ext/db-1=passing")
	}
	set(nil)
	m.awaitLog("The mirror works again")
}

func TestMigrate_HoldOutlastsConsulsLastServer(t *testing.T) {
	t.Parallel()
	m := newMigration(t)
	m.old.want("services", "register", "-name", "web", "-port", "80")
	m.old.want("services", "register", "-name", "drained", "-port", "81")
	m.old.want("maint", "-enable", "-service", "drained")
	m.mirror(true)
	m.next.awaitInstances("web", "old/web=passing")
	m.next.run("migrate", "hold", "OLD").mustSay(t, 0, "Healthy instances: 1. Stop Consul there now")
	m.old.awaitInstances("web", "old-moving/web=passing", "old/web=passing")
	testutil.NoError(t, m.old.stop())

	ip, _, _ := strings.Cut(m.next.addr, ":")
	moved := startLiveWith(t, "", "-node", "old", "-data-dir", t.TempDir(), "-retry-join", ip+":18301")
	m.next.awaitInstances("web", "old-moving/web=passing")
	moved.want("services", "register", "-name", "web", "-id", "another-id", "-port", "80")
	m.next.awaitInstances("web", "old/another-id=passing")
	m.awaitLog("old has moved to berth")
}

func TestMigrate_HoldEnds(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m := newMigration(t)
	m.next.run("migrate", "hold", "old").mustSay(t, 1, "start `berth migrate consul ADDRESS` first")
	m.old.want("services", "register", "-name", "web", "-port", "80")
	m.mirror(true)
	m.next.awaitInstances("web", "old/web=passing")
	m.next.run("migrate", "hold", "odl").mustSay(t, 1, `there is no node "odl"`)

	m.next.want("migrate", "hold", "old")
	m.next.want("migrate", "hold", "old", "-for", "1h")
	m.next.awaitInstances("web", "old-moving/web=passing", "old/web=passing")
	m.next.want("migrate", "hold", "-release", "old")
	m.old.awaitInstances("web", "old/web=passing")
	m.next.run("migrate", "hold", "-release", "old").mustSay(t, 1, "is not held")

	m.next.want("migrate", "hold", "old")
	m.next.run("migrate", "hold", "old", "-for", "1ns").mustSay(t, 1, "give -for more time")
	m.awaitLog("The hold of old has expired while it waited for web")
	m.old.awaitInstances("web", "old/web=passing")
}

func TestMigrate_RefusesTheWrongAgents(t *testing.T) {
	t.Parallel()
	next, elsewhere := startLive(t), startLive(t, "-datacenter", "dc2")
	closed := startClosed(t, t.TempDir(), managementSecret, "")
	next.run("migrate", "consul").mustSay(t, 1, "give one ADDRESS")
	next.run("migrate", "consul", next.addr).mustSay(t, 1, "agents of the same cluster")
	next.run("migrate", "cleanup", next.addr).mustSay(t, 1, "agents of the same cluster")
	next.run("migrate", "status", "127.0.0.1:1").mustSay(t, 1, "no agent answers at ADDRESS")
	next.run("migrate", "consul", elsewhere.addr).mustSay(t, 1, `"dc2" in Consul and "dc1" in berth`)
	newFakeAgent(t, nil).ask(t, "migrate", "consul", next.addr).mustSay(t, 1, "-http-addr is Consul's")

	// berth's token is not sent to Consul.
	environ := []string{"BERTH_HTTP_ADDR=" + next.addr, "BERTH_HTTP_TOKEN=" + managementSecret}
	berthCommand(t, environ, "", "migrate", "consul", closed.addr).mustSay(t, 1, "give -consul-token-file a token")
	next.run("migrate", "status", "-consul-token", managementSecret, closed.addr).mustSay(t, 0, "n1 both")
}
