package browser

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
)

// Each screen, light and dark, on a desk and on a telephone: no script error, no report of the content policy, nothing clipped,
// no button or field without a name, no text that is hard to read.
//
// With BERTH_UI=http://127.0.0.1:8501 it shows the fleet of an agent that runs already, with BERTH_PICTURES=folder it keeps a picture of each screen.
func TestScreens(t *testing.T) {
	base := os.Getenv("BERTH_UI")
	if base == "" {
		base = fleet(t)
	}
	p := newPage(t, base, "")
	p.until(`document.querySelector("nav").innerText.includes("Services")`)
	host := value[string](p, `fetch("/v1/catalog/nodes").then((r) => r.json()).then((all) => all[0].Datacenter + "/" + all[0].Node)`)
	for _, theme := range []string{"light", "dark"} {
		value[bool](p, `document.documentElement.dataset.theme = `+quote(theme)+`, true`)
		for _, width := range []int64{1440, 390} {
			p.size(width, 900)
			for name, screen := range map[string]string{
				"overview": "", "lit": "?q=service:shop", "services": "services", "instances": "services?view=instances", "service": "services/shop", "hosts": "hosts", "host": "hosts/" + host,
				"containers": "containers", "activity": "activity", "keys": "keys", "cluster": "cluster", "access": "access", "missing": "services/none",
			} {
				p.show(screen)
				p.until(`document.querySelector("main h1") && !document.querySelector("main .slow")`)
				if faults := value[string](p, clipped); faults != "" {
					t.Errorf("%s, %d pixels wide:\n%s", name, width, faults)
				}
				if without := value[string](p, `[...document.querySelectorAll("a, button, input, select, textarea, canvas[tabindex]")].filter((e) => e.checkVisibility({visibilityProperty: true}) && !(e.ariaLabel || e.innerText).trim()).map((e) => e.outerHTML).join("\n")`); without != "" {
					t.Errorf("%s: nobody can hear what this is:\n%s", name, without)
				}
				if pale := value[string](p, paleTexts); pale != "" {
					t.Errorf("%s, %s: texts with a contrast below 5:\n%s", name, theme, pale)
				}
				p.picture(strings.TrimSuffix(fmt.Sprintf("%s-%s-%d", name, theme, width), "-light-1440"))
			}
		}
	}
}

// paleTexts lists texts whose colour differs too little from what is behind them; disabled buttons may be pale.
const paleTexts = `(() => {
	const rgb = (s) => s.match(/[\d.]+/g).map(Number), light = (c) => c.slice(0, 3).map((v) => (v /= 255) <= 0.03928 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4).reduce((sum, v, i) => sum + v * [0.2126, 0.7152, 0.0722][i], 0)
	const behind = (e) => { for (; e; e = e.parentElement) { const c = rgb(getComputedStyle(e).backgroundColor); if (c[3] !== 0) return c } return [255, 255, 255] }
	return [...document.querySelectorAll("body *")].filter((e) => e.checkVisibility() && !e.closest(":disabled, svg") && [...e.childNodes].some((n) => n.nodeType === 3 && n.data.trim())).map((e) => {
		const [a, b] = [light(rgb(getComputedStyle(e).color)), light(behind(e))].sort((x, y) => y - x), ratio = (a + 0.05) / (b + 0.05)
		return ratio < 5 && ratio.toFixed(1) + " " + e.innerText.slice(0, 60)
	}).filter(Boolean).join("\n")
})()`

// fleet has two hosts, of which one is dead, and containers: healthy, failing, and without a name. It returns the address of the living one.
func fleet(t *testing.T) string {
	t.Helper()
	engine := dockertest.Shared(t)
	a := startServer(t, "app-1", engine.Host())
	dead := startAgent(t, "app-2", "", "-retry-join", fmt.Sprint("127.0.0.1:", a.lan))
	dead.service("shop", "shop-3", "passing", "")
	run := func(name string, args ...string) {
		engine.Docker(append(append([]string{"run", "-d", "--name", name}, args...), dockertest.Image, "8080")...)
	}
	run("shop-1", "-p", "8080", "-l", "SERVICE_8080_NAME=shop", "-l", "SERVICE_8080_TAGS=blue")
	run("shop-2", "-p", "8080", "-l", "SERVICE_8080_NAME=shop", "-l", "SERVICE_8080_CHECK_TCP=9", "-l", "SERVICE_8080_CHECK_INTERVAL=1s")
	run("news", "--expose", "8080", "-l", "SERVICE_8O80_NAME=news")
	a.service("cart", "cart-1", "warning", "slow")
	a.service("cart", "cart-2", "warning", "slow")
	a.service("cart", "cart-3", "critical", "503")
	a.put("/v1/kv/shop/theme", "winter")
	a.put("/v1/agent/service/maintenance/cart-1?enable=true&reason=new+disk&for=1h", nil)
	dead.kill()
	p := newPage(t, a.url, "")
	p.says("app-2 does not answer")
	p.says("Container news has a misspelt label")
	for _, marker := range []string{
		"healthy", "warning, still answered", "out of DNS", "drained", "lost with its host",
		"host does not answer", "container not registered", "server",
	} {
		p.until(`[...document.querySelectorAll(".caption .state")].some((e) => e.innerText === ` + quote(marker) + `)`)
	}
	p.open("containers")
	p.says("A label is misspelt")
	return a.url
}
