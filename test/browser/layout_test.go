package browser

import (
	_ "embed"
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"

	"github.com/chromedp/chromedp/kb"
)

//go:embed clipped.js
var clipped string

// whole fails the test when something on the screen is cut off, and keeps a picture.
func (p *page) whole(name string) {
	p.t.Helper()
	p.until(`!document.querySelector("main .slow")`)
	if faults := value[string](p, clipped); faults != "" {
		p.t.Errorf("%s:\n%s", name, faults)
	}
	p.picture(name)
}

// closeDialog presses Esc, and waits until the page takes keys and clicks again.
func (p *page) closeDialog() {
	p.t.Helper()
	p.press(kb.Escape)
	p.until(`!document.querySelector("dialog[open]")`)
}

// With long names, nothing is cut off on any screen or in any dialog, from a phone to a desk.
func TestLayout_NothingIsClipped(t *testing.T) {
	t.Parallel()
	const (
		host    = "worker-17-frankfurt-production-payments-internal"
		dc      = "europe-central-production"
		service = "payment-gateway-reconciliation-worker"
		key     = "production/payment-gateway/reconciliation/feature_flags_for_the_next_release"
	)
	a := startServer(t, host, "", "-datacenter", dc)
	output := "Get http://10.0.0.7:8080/" + strings.Repeat("health", 30) + ": connection refused"
	a.service(service, "checkout_production-"+service+"-1", "passing", "", strings.Repeat("tag", 20))
	a.service(service, "checkout_production-"+service+"-2", "critical", output)
	a.service("shop", "shop-1", "critical", "503")
	a.put("/v1/catalog/register", map[string]any{
		"Node": "db-1", "Address": "2001:db8:85a3:1234:5678:8a2e:370:7334",
		"Service": map[string]any{
			"Service": service, "Port": 54321,
			"Meta": map[string]string{"version": "2.14.0-rc.3+build.20261225.c27bf9dc"},
		},
	})
	a.put("/v1/kv/"+key, strings.Repeat("value", 50))
	screens := map[string]string{
		"overview": "", "lit": "?q=service:" + service, "services": "services",
		"instances": "services?view=instances", "service": "services/" + service,
		"hosts": "hosts", "host": "hosts/" + dc + "/" + host, "containers": "containers",
		"activity": "activity", "keys": "keys", "cluster": "cluster", "access": "access",
	}
	p := newPage(t, a.url, "")
	// Colours change no size, so the themes take turns.
	for width, theme := range map[int64]string{360: "light", 390: "dark", 768: "dark", 1440: "light"} {
		p.size(width, 900)
		value[bool](p, `document.documentElement.dataset.theme = `+quote(theme)+`, true`)
		check := func(name string) { p.whole(fmt.Sprintf("long-%s-%d", name, width)) }
		for name, screen := range screens {
			p.show(screen)
			check(name)
		}
		for _, dialog := range []struct{ name, screen, button string }{
			{"drain", screens["service"], "Drain..."},
			{"drain-last", "services/shop", "Drain..."},
			{"remove", screens["service"], "Remove..."},
			{"new-key", "keys", "New key..."},
			{"delete-key", "keys", "Delete..."},
		} {
			p.show(dialog.screen)
			p.click(dialog.button)
			p.until(`document.querySelector("dialog[open]")`)
			check(dialog.name)
			p.closeDialog()
		}
		p.press("/")
		p.until(`document.querySelector("#palette[open]")`)
		check("find")
		p.closeDialog()
	}
}

// On a phone each instance has its name, and its Drain button is on the screen.
func TestLayout_InstancesOnAPhone(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.service("shop", "shop-blue-1", "passing", "")
	a.service("shop", "shop-green-2", "warning", "slow")
	for _, node := range []string{"db-1", "db-2"} {
		a.put("/v1/catalog/register", map[string]any{
			"Node": node, "Address": "10.0.0.1", "Service": map[string]any{"Service": "mysql"},
		})
	}
	p := newPage(t, a.url, "services")
	p.size(360, 800)

	// The harbour is a canvas: its names are what is written onto it.
	value[bool](p, `(() => {
		const pen = CanvasRenderingContext2D.prototype, fillText = pen.fillText
		window.written = new Set()
		pen.fillText = function (text, ...at) { written.add(text); fillText.call(this, text, ...at) }
		return true
	})()`)
	p.show("")
	p.picture("phone-harbour")
	testutil.Equal(t, value[bool](p, `written.has("shop") && written.has("mysql")`), true)

	for _, screen := range []string{"services/shop", "services?view=instances", "hosts/dc1/host-1"} {
		p.show(screen)
		p.picture("phone-" + strings.NewReplacer("/", "-", "?", "-").Replace(screen))
		for _, name := range []string{"shop-blue-1", "shop-green-2"} {
			p.until(`[...document.querySelectorAll("tr")].some((row) => {
				const drain = row.querySelector(".act")?.getBoundingClientRect()
				return row.innerText.includes(` + quote(name) + `) && drain?.width > 0 && drain.right <= 360
			})`)
		}
	}
}
