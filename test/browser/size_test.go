package browser

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"berth/internal/testkit/testutil"

	"github.com/chromedp/chromedp"
)

// fill registers 10,000 instances of 400 services on 500 hosts; some fail.
func (a *agent) fill() {
	a.t.Helper()
	const hosts, each = 500, 20
	for host := range hosts {
		node := fmt.Sprintf("host-%03d", host)
		ops := []any{map[string]any{"Node": map[string]any{"Verb": "set", "Node": map[string]any{"Node": node, "Address": fmt.Sprintf("10.0.%d.%d", host/250, host%250+1)}}}}
		for i := range each {
			n := host*each + i
			id, status := fmt.Sprintf("i-%05d", n), "passing"
			if n%20 == 7 {
				status = "critical"
			}
			ops = append(ops,
				map[string]any{"Service": map[string]any{"Verb": "set", "Node": node, "Service": map[string]any{"ID": id, "Service": fmt.Sprintf("service-%03d", n%400), "Port": 8080, "Tags": []string{"blue"}}}},
				map[string]any{"Check": map[string]any{"Verb": "set", "Check": map[string]any{"Node": node, "CheckID": id, "ServiceID": id, "Name": "HTTP /health", "Status": status, "Output": "503"}}})
		}
		a.put("/v1/txn", ops)
	}
}

// With 10,000 instances and 20 services that are down, the page stays small, whatever screen it shows, and each instance has its place.
func TestTenThousandInstances(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.fill()
	p := newPage(t, a.url, "")
	p.until(`document.querySelector(".harbour").dataset.instances === "10000"`)

	// A request for the containers goes on to every host, so a change must not cause one.
	const asked = `performance.getEntriesByType("resource").filter((r) => r.name.includes("/explain")).length`
	for n := 1; n <= 3; n++ {
		a.service("late", fmt.Sprint("added-", n), "passing", "")
		p.until(fmt.Sprintf(`document.querySelector(".harbour").dataset.instances === "%d"`, 10000+n))
	}
	p.until(asked + " > 0") // the browser lists a request only when it has ended
	if n := value[int](p, asked); n > 2 {
		t.Errorf("%d requests for the containers of 500 hosts, want the first and at most one more", n)
	}

	for _, screen := range []string{"", "services", "services?view=instances", "services/service-007", "hosts", "activity", "services?view=instances&q=" + url.QueryEscape("status:out")} {
		p.show(screen)
		p.until(`document.querySelector("main h1") && !document.querySelector("main .slow")`)
		if n := value[int](p, `document.querySelectorAll("*").length`); n >= 2000 {
			t.Errorf("%q has %d elements, want fewer than 2000", screen, n)
		}
	}

	p.show("activity")
	p.click("Show older changes")
	p.until(`document.querySelectorAll(".events time").length > 400`) // one for each service, at least

	// Rows are higher on a phone; scrolling still fills the screen and ends at the last one.
	p.size(360, 800)
	p.show("services?view=instances")
	p.whole("ten-thousand-360")
	p.until(`scrollTo(0, document.body.scrollHeight / 2), document.elementFromPoint(100, 400).closest("tr:not(.space)")`)
	p.until(`scrollTo(0, document.body.scrollHeight), document.querySelector("tbody").innerText.includes("i-09999")`)
}

// BenchmarkHarbour prints how long a page with 10,000 instances takes until its first picture, and how long each frame is shown
// while a pointer moves over the harbour, next to those of an empty page.
func BenchmarkHarbour(b *testing.B) {
	a := startServer(b, "host-1", "")
	a.fill()
	p := newPage(b, a.url, "")
	for range b.N {
		value[bool](p, `window.old = true, location.reload(), true`)
		p.until(`!window.old && document.querySelector(".harbour")?.dataset.instances === "10000"`)
		b.ReportMetric(value[float64](p, `performance.getEntriesByName("harbour")[0].startTime`), "ms/first-picture")
		median, late := p.frames(`document.querySelector(".harbour canvas:last-of-type")`)
		empty, _ := p.frames(`document.querySelector("aside")`)
		b.ReportMetric(median, "ms/frame")
		b.ReportMetric(late, "ms/frame-p95")
		b.ReportMetric(empty, "ms/frame-beside-it")
		b.ReportMetric(value[float64](p, `performance.memory.usedJSHeapSize / 1e6`), "MB")
		b.ReportMetric(value[float64](p, `document.querySelectorAll("*").length`), "elements")
		b.ReportMetric(0, "ns/op")
	}
}

// frames moves the pointer over an element for three seconds and returns the median and the 95th percentile of the time between two frames.
func (p *page) frames(element string) (median, late float64) {
	p.t.Helper()
	value[bool](p, `(() => { window.times = []; let last = performance.now(); window.counting = true;
		const next = (now) => { times.push(now - last); last = now; if (counting) requestAnimationFrame(next) }; requestAnimationFrame(next); return true })()`)
	box := value[struct{ X, Y, W, H float64 }](p, `(() => { const e = `+element+`; e.scrollIntoView(); const r = e.getBoundingClientRect(); return {X: r.x, Y: r.y, W: r.width, H: Math.min(r.height, innerHeight - r.y)} })()`)
	for began, i := time.Now(), 0; time.Since(began) < 3*time.Second; i++ {
		x, y := box.X+box.W*float64(i%97)/97, box.Y+box.H*float64(i%31)/31
		_, err := chromedp.Run(p.ctx, chromedp.MouseEvent("mouseMoved", x, y))
		testutil.NoError(p.t, err)
		time.Sleep(4 * time.Millisecond) // a fast mouse
	}
	got := value[[]float64](p, `(counting = false, times.slice(1).sort((a, b) => a - b))`)
	return got[len(got)/2], got[len(got)*95/100]
}
