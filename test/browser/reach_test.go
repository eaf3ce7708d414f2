package browser

import (
	"fmt"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// The service page has the advice of `berth explain`, follows the catalog, and shows users' names as text.
func TestReach_ServicePageSaysHowToCallIt(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "", "-domain", "lan.test")
	register := func(host, address, service string, port int) {
		a.put("/v1/catalog/register", map[string]any{
			"Node": host, "Address": address,
			"Service": map[string]any{"Service": service, "Port": port, "Tags": []string{"http"}},
		})
	}
	register("host-2", "192.0.2.2", "web", 8080)
	p := newPage(t, a.url, "services/web")
	p.until(`document.querySelector(".reach code")?.innerText === "http://web.service.lan.test:8080"`)

	register("host-3", "192.0.2.3", "<b>admin", 8080)
	register("host-3", "192.0.2.3", "web", 8081)
	p.until(`[...document.querySelectorAll(".reach code")].map((e) => e.innerText).join() === "http://192.0.2.2:8080"`)
	p.click("Details")
	p.says("The instances have the ports 8080 and 8081")
	p.says("On host-3 (192.0.2.3), web.service.lan.test:8080 reaches another service: <b>admin.")
	p.until(`!document.querySelector(".answer b")`)
	p.picture("reach-no-url")
}

// Replicas on random ports get one line: how to get a URL at the gateway, and then that URL.
func TestReach_GatewayURLComesFirst(t *testing.T) {
	t.Parallel()
	engine := dockertest.Start(t)
	a := startServer(t, "host-1", engine.Host())
	for _, project := range []string{"blue", "green"} {
		engine.Docker("run", "-d", "-p", "8080", "-l", "SERVICE_8080_NAME=shop", "-l", "SERVICE_8080_TAGS=gateway",
			"-l", "com.docker.compose.project="+project, "-l", "com.docker.compose.service=app",
			"-l", "traefik.enable=true", dockertest.Image, "8080")
	}
	p := newPage(t, a.url, "services/shop")
	p.says("2 instances, all healthy")
	p.says("The instances of shop are of different Compose projects, blue and green")
	const first = `document.querySelector(".reach p")?.innerText`
	p.until(first + `?.includes("gateway")`)
	testutil.Equal(t, value[[]string](p, `[...document.querySelectorAll("main h2")].map((e) => e.innerText)`),
		[]string{"How to call it", "Instances", "Who looks it up", "What changed", "DNS names"})
	p.picture("reach-random")

	engine.Docker("run", "-d", "-p", "8080", "-l", "SERVICE_8080_NAME=berth-gateway",
		"-l", "SERVICE_HOSTS=*.apps.internal", dockertest.Image, "8080")
	p.until(first + `?.startsWith("http://shop.apps.internal:")`) // Docker chose the gateway's port too
	p.picture("reach-gateway")
	url := value[string](p, `document.querySelector(".reach a").href`)

	a.put("/v1/agent/service/register", map[string]any{"Name": "db", "Port": 5432, "Tags": []string{"caddy_1=db.lan", "caddy"}})
	a.service("example.com/", "odd", "passing", "")
	p.show("services")
	p.says("db.service.consul:5432")
	p.says("example.com/")
	testutil.Equal(t, value[[]string](p, `[...document.querySelectorAll("[data-column=URL] a")].map((e) => e.href)`), []string{url})
	testutil.Equal(t, value[[]string](p, `[...document.querySelectorAll(".tag, .chip")].map((e) => e.innerText).sort()`),
		[]string{"by:API", "caddy", "gateway", "tag:caddy", "tag:gateway"})
	testutil.Equal(t, value[bool](p, `import("./url.js").then(({ urlLink }) =>
		["https://*.x.lan", "javascript:80", "http://a@b"].every((url) => urlLink(url) === url))`), true)
	p.picture("services-urls")
	p.size(360, 720)
	p.whole("services-urls-narrow")
}

func TestNames_UseTheAgentsDomain(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "", "-domain", "lan.test.")
	a.put("/v1/catalog/register", map[string]any{
		"Node": "host-2", "Address": "192.0.2.2",
		"Service": map[string]any{"Service": "web", "Port": 8080, "Tags": []string{"blue"}},
	})
	p := newPage(t, a.url, "services/web")
	p.says("blue.web.service.lan.test")
	p.until(`[...document.querySelectorAll(".answer code")].filter((e) => e.innerText === "192.0.2.2").length === 2`)
}

func TestReach_ServicePageShowsBackupsAndFailover(t *testing.T) {
	t.Parallel()
	wan := fmt.Sprint(testutil.FreePort(t))
	east := startServer(t, "host-1", "", "-datacenter", "east", "-serf-wan-port", wan)
	west := startServer(t, "host-1", "", "-datacenter", "west", "-retry-join-wan", "127.0.0.1:"+wan)
	register := func(a *agent, id, address, backup string) {
		a.put("/v1/agent/service/register", map[string]any{
			"Name": "web", "ID": id, "Address": address, "Port": 8080, "Meta": map[string]string{"dns_backup": backup},
		})
	}
	register(east, "main", "192.0.2.1", "false")
	register(east, "<b>spare", "192.0.2.2", "true")
	register(west, "far", "192.0.2.3", "false")
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		_, err := east.try("PUT", "/v1/failover/web", map[string]any{"Datacenters": []string{"west"}})
		return err
	})
	p := newPage(t, east.url, "services/web")
	p.says("DNS omits <b>spare: backups wait")
	p.until(`document.querySelector(".instances").innerText.includes("backup")`)
	p.picture("reach-backup")

	east.put("/v1/agent/service/deregister/main", nil)
	east.put("/v1/agent/service/deregister/%3Cb%3Espare", nil)
	p.says("web has failed over to west")
	p.click("Details")
	p.says("A: 192.0.2.3")
	p.picture("reach-failover")
}

func TestReach_ServicePageMarksAnUnprovenInstance(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.put("/v1/catalog/register", map[string]any{"Node": "nas", "Address": "127.0.0.2", "Service": map[string]any{
		"Service": "wiki.lan", "Port": 443, "Meta": map[string]string{"berth-unproven": "it is served on port 449"},
	}})
	newPage(t, a.url, "services/wiki.lan").says("not proven")
}

func TestReach_EachNameOfAProxyHasItsProblem(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	for _, name := range []string{"blog.lan", "wiki.lan"} {
		a.put("/v1/catalog/register", map[string]any{"Node": "nas", "Address": "127.0.0.2", "Service": map[string]any{
			"Service": name, "Port": 443, "Meta": map[string]string{"berth-proof": "unserved", "berth-unproven": "it sends 403"},
		}})
	}
	newPage(t, a.url, "services/wiki.lan").says("blog.lan and 1 more")
}
