package browser

import (
	"fmt"
	"path/filepath"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// newInstall is the argument for the settings that berth init writes.
func newInstall(t *testing.T) string {
	path, err := filepath.Abs("../../internal/config/newinstall/defaults.yaml")
	testutil.NoError(t, err)
	return "-config-file=" + path
}

func inProject(project, service string, more ...string) []string {
	return append(more, "-l", "com.docker.compose.project="+project, "-l", "com.docker.compose.service="+service)
}

// atBothWidths checks the screen on a phone and on a desk.
func (p *page) atBothWidths(name string) {
	p.t.Helper()
	for _, width := range []int64{390, 1440} {
		p.size(width, 900)
		p.whole(fmt.Sprint(name, "-", width))
	}
}

func TestContainers_LabelsWorkWhenPasted(t *testing.T) {
	t.Parallel()
	const markup = "<img src=x onerror=alert(1)>"
	engine := dockertest.Start(t)
	a := startServer(t, "host-1", engine.Host(), newInstall(t))
	run := func(name string, args ...string) {
		engine.Docker(append(append([]string{"run", "-d", "--name", name}, args...), dockertest.Image, "8080")...)
	}
	run("wiki_1", "-p", "8080", "-l", "SERVICE_8080_NAME=docs", "-l", "SERVICE_8080_ID="+markup)
	containers := map[string]struct{ args, labels []string }{
		"blog-app-1": {inProject("blog", "app", "-p", "8080"), []string{"SERVICE_NAME=blog-app"}},
		"odd-app-1":  {inProject(markup, "app", "-p", "8080"), []string{"SERVICE_NAME=img-src-x-onerror-alert-1---app"}},
		"blog-db-1":  {inProject("blog", "db", "--expose", "8080"), []string{"SERVICE_NAME=db"}},
		"My_Git":     {[]string{"-p", "22", "-p", "8080"}, []string{"SERVICE_22_NAME=my-git-22", "SERVICE_8080_NAME=my-git-8080"}},
	}
	for name, c := range containers {
		run(name, c.args...)
	}
	p := newPage(t, a.url, "containers")
	p.headline("4 containers not registered")
	p.says("wiki_1")
	p.says("Also publish its port")
	p.atBothWidths("unlabelled")
	for name, c := range containers {
		testutil.Equal(t, value[[]string](p, `[...document.querySelectorAll(".unlabelled")]
			.filter((row) => row.querySelector("b").innerText === `+quote(name)+`)
			.flatMap((row) => [...row.querySelectorAll("code")].map((label) => label.innerText))`), c.labels)
	}
	for screen, text := range map[string]string{
		"containers": "odd-app-1", "hosts/dc1/host-1": "4 containers not registered", "services/docs": markup, "activity": "wiki_1 was registered",
	} {
		p.show(screen)
		p.says(text)
		testutil.Equal(t, value[int](p, `document.querySelectorAll("main img").length`), 0)
	}

	for name, c := range containers {
		engine.Docker("rm", "-f", name)
		for _, label := range c.labels {
			c.args = append(c.args, "-l", label)
		}
		if name == "blog-db-1" { // as its note says
			c.args = append(c.args, "-p", "8080")
		}
		run(name, c.args...)
	}
	p.show("containers")
	p.says("6 instances come from containers")
	p.headline("Every running container is registered")
}

func TestMap_DropsTheSharedDomainAndCutsNoName(t *testing.T) {
	t.Parallel()
	const long = "payment-gateway-reconciliation-worker"
	a := startServer(t, "host-1", "")
	for _, name := range []string{"paperless.example.com", "wiki.example.com", "wiki", "shop.example.org", long} {
		a.service(name, name, "passing", "")
	}
	for _, node := range []string{"host-2.example.com", "host-3.example.com"} {
		a.put("/v1/catalog/register", map[string]any{"Node": node, "Address": "127.0.0.2", "Service": map[string]any{"Service": "wiki"}})
	}
	p := newPage(t, a.url, "services")
	p.says(long)
	value[bool](p, `(() => {
		const pen = CanvasRenderingContext2D.prototype, fillText = pen.fillText
		window.written = new Set()
		pen.fillText = function (text, ...at) { written.add(text); fillText.call(this, text, ...at) }
		return true
	})()`)
	p.show("")
	p.atBothWidths("map")
	testutil.Equal(t, value[[]string](p, `[...written].filter((text) => !/^host-.$|hosts|dc1/.test(text)).sort()`),
		[]string{"paperless", long, "shop.example.org", "wiki", "wiki.example.com"})
}

func TestLinks_OnlyThoseThatWork(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.service("vault", "vault", "passing", "", "https")
	a.put("/v1/agent/service/register", map[string]any{"Name": "refused", "Port": 6000, "Tags": []string{"http"}})
	a.service("web", "web", "passing", "")
	const links = `[...document.querySelectorAll("a.external")].map((a) => a.innerText).join()`
	p := newPage(t, a.url, "services")
	p.says("http://web.service.consul:8080")
	testutil.Equal(t, value[string](p, links), "http://web.service.consul:8080")
	p.show("services/vault")
	p.says("The certificate check fails")
	testutil.Equal(t, value[string](p, links), "")
	p.atBothWidths("caveat")
}

func TestLinks_APhoneGetsTheAddress(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	for name, address := range map[string]string{"nas": "192.0.2.7", "printer": "2001:db8::9"} {
		a.put("/v1/catalog/register", map[string]any{
			"Node": name, "Address": address, "Service": map[string]any{"Service": name, "Port": 5000, "Tags": []string{"http"}},
		})
	}
	const links = `[...document.querySelectorAll("a.external")].map((a) => a.host).join(" ")`
	p := newPage(t, a.url, "services")
	p.until(links + ` === "nas.service.consul:5000 192.0.2.7:5000 printer.service.consul:5000 [2001:db8::9]:5000"`)
	p.atBothWidths("by-address-list")
	p.show("services/nas")
	p.says("as on a phone")
	testutil.Equal(t, value[string](p, links), "nas.service.consul:5000 192.0.2.7:5000")
	p.atBothWidths("by-address")
}

func TestContainers_AdviceShowsCommandsAsCode(t *testing.T) {
	t.Parallel()
	engine := dockertest.Start(t)
	a := startServer(t, "host-1", engine.Host(), newInstall(t))
	engine.Docker("network", "create", "--internal", "closed")
	engine.Docker("run", "-d", "--network", "closed", "-p", "8080", "-l", "SERVICE_NAME=wiki", dockertest.Image, "8080")
	p := newPage(t, a.url, "containers")
	p.until(`[...document.querySelectorAll(".reason code")].some((e) => e.innerText === "internal: true")`)
	p.until(`!document.querySelector("main").innerText.includes("\x60")`)
}

func TestActivity_SaysWhyAHostLeftDNS(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.put("/v1/agent/check/register", map[string]any{"Name": "disk", "TTL": "1h", "Status": "passing"})
	a.put("/v1/agent/check/fail/disk?note=full", nil)
	newPage(t, a.url, "activity").says("host-1 left DNS with its instances: disk: full")
}
