package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// shapeIn returns the outline of the first icon in the element that has a text.
func (p *page) shapeIn(selector, text string) string {
	p.t.Helper()
	element := fmt.Sprintf(`[...document.querySelectorAll(%s)].find((e) => e.innerText.includes(%s))`,
		quote(selector), quote(text))
	p.until(element)
	return value[string](p, `document.querySelector(`+element+`.querySelector("use").getAttribute("href")).innerHTML`)
}

// An outage and one bad replica differ in shape, for those who do not see colours.
func TestMeaning_OutageAndBadReplica(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.service("mailer", "mailer-1", "critical", "connection refused")
	a.service("shop", "shop-1", "critical", "503")
	a.service("shop", "shop-2", "passing", "")
	p := newPage(t, a.url, "services")
	for screen, rows := range map[string]string{"services": "tr", "": ".problems li"} {
		p.show(screen)
		outage, replica := p.shapeIn(rows, "mailer"), p.shapeIn(rows, "shop")
		p.picture("shapes-" + screen)
		if outage == replica {
			t.Errorf("on %q both are %s", screen, outage)
		}
	}

	checkFoldedRemedy(p, a)

	// The headline, and the header of every screen, have the shape of the worst problem.
	outage, replica := p.shapeIn(".problems li", "mailer"), p.shapeIn(".problems li", "shop")
	checkVerdict(p, "One thing is broken", "1 broken", outage)
	a.check("mailer-1", "passing", "")
	checkVerdict(p, "One thing needs attention", "1 warning", replica)
	a.check("shop-1", "passing", "")
	p.until(`document.querySelector("aside").innerText.includes("Healthy")`)
}

// checkFoldedRemedy opens one remedy on a phone. It stays open while the problems change.
func checkFoldedRemedy(p *page, a *agent) {
	const shown = `[...document.querySelectorAll(".todo")].filter((e) => e.checkVisibility()).length`
	p.show("")
	p.until(shown + ` === 2`)
	p.size(390, 844)
	p.until(shown + ` === 0`)
	p.click("Remedy") // that of mailer, which comes first
	p.until(shown + ` === 1`)
	a.check("mailer-1", "critical", "no route to host")
	a.service("cart", "cart-1", "critical", "503")
	p.headline("2 things are broken")
	p.says("no route to host")
	testutil.Equal(p.t, value[int](p, shown), 1)
	p.until(`document.querySelector("li:has(details[open]) .what").innerText.includes("mailer")`)
	a.check("cart-1", "passing", "")
}

// greenMarks counts the marks in the colour of health, in the header and beside the headline.
const greenMarks = `(() => {
	const probe = document.body.appendChild(document.createElement("i"))
	probe.style.color = "var(--ok)"
	const green = getComputedStyle(probe).color
	probe.remove()
	return [...document.querySelectorAll("aside *, .head *")].filter((e) => {
		const style = getComputedStyle(e)
		return e.checkVisibility() && [style.color, style.backgroundColor].includes(green)
	}).length
})()`

func checkVerdict(p *page, headline, short, shape string) {
	p.t.Helper()
	for _, width := range []int64{390, 1440} {
		p.size(width, 900)
		p.show("")
		testutil.Equal(p.t, p.shapeIn("h1", headline), shape)
		for _, screen := range []string{"", "keys"} {
			p.show(screen)
			testutil.Equal(p.t, p.shapeIn("aside > a", short), shape)
			testutil.Equal(p.t, value[int](p, greenMarks), 0)
		}
	}
}

// The servers warn when the list of problems does: a lone one is fine, two are not, and nor are two of three.
func TestMeaning_FailureTolerance(t *testing.T) {
	t.Parallel()
	const warns = `document.querySelector(".servers .state.degraded")?.innerText === "one failure stops writes"`
	a := startServer(t, "host-1", "")
	p := newPage(t, a.url, "")
	p.headline("Everything is healthy")
	p.says("1 of 1 up")
	testutil.Equal(t, value[bool](p, warns), false)

	join := fmt.Sprint("-retry-join=127.0.0.1:", a.lan)
	startAgent(t, "host-2", "", "-server", join)
	p.says("dc1 has no failure tolerance")
	p.until(warns)

	third := startAgent(t, "host-3", "", "-server", join)
	p.says("tolerates 1 failure")
	p.says("3 of 3 up")
	p.picture("tolerance")

	third.kill()
	p.says("2 of 3 up")
	p.until(warns)
}

// A problem counts the instances of its datacenter, so the counts beside it do too.
func TestMeaning_CountsNameTheirDatacenter(t *testing.T) {
	t.Parallel()
	dc1, _ := federate(t)
	p := newPage(t, dc1.url, "services/web")
	p.says("2 instances in dc1 and dc2, all healthy")
	dc1.service("web", "web-3", "critical", "503")
	p.show("")
	p.says("2 of 3 instances on 2 hosts in 2 datacenters are healthy")
	p.show("services")
	p.says("1 of 2 out in dc1")
	p.show("services/web")
	p.says("1 of 2 instances")
	p.says("1 of 2 out in dc1")
	p.click("Drain") // that of web-3, which comes first
	p.says("1 healthy instance will be left in dc1")
}

// Entries have seconds and plain words, and no exit code is folded into another entry or hidden between two failures.
func TestMeaning_HistoryEntries(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	start := time.Now().Add(-time.Minute)
	const accessor = "98ecce01-0000-0000-0000-000000000000"
	entries := []struct{ container, kind, status, text, by, want string }{
		{"pay-1", "health", "critical", "connection refused", "", "pay-1 became unhealthy 2 times since"},
		{"pay-1", "deregistered", "", "was killed for lack of memory (OOM), exit code 137", "",
			"pay-1 was removed: container was killed for lack of memory (OOM), exit code 137\n"},
		{"pay-1", "registered", "passing", "", "", "pay-1 was registered\n"},
		{"pay-1", "deregistered", "", "exited with code 1", "", "pay-1 was removed: container exited with code 1\n"},
		{"pay-1", "health", "critical", "connection refused", "", start.Format("15:04:05")},
		{"blog-2", "deregistered", "", "Docker: stopping", "", "blog-1 and blog-2 were removed: container stopped\n"},
		{"blog-1", "deregistered", "", "Docker: stopping", "", ""},
		{"blog-1", "health", "critical", "Docker: stopping", "", "blog-1 left DNS: container stopped\n"},
		{"db-1", "health", "critical", "Docker: paused", "", "db-1 became unhealthy: container paused\n"},
		{"wiki-1", "health", "critical", "Docker: unhealthy: 503", "", "wiki-1 became unhealthy: HEALTHCHECK failed: 503\n"},
		{"cart-1", "health", "warning", "slow", "", "cart-1 got a warning: slow\n"},
		{"cart-1", "returned", "passing", "its time is over", "", "cart-1 was put back: the time was up\n"},
		{"cart-1", "drained", "maintenance", "new disk", accessor, "cart-1 was drained: new disk\nhost-1, through the API"},
		{"", "health", "critical", "Agent not live or unreachable", "",
			"host-1 left DNS with its instances: its agent does not answer"},
		{"", "deregistered", "", "with 2 instances", "", "host-1 was removed with 2 instances"},
	}
	var changes []map[string]any
	for i, e := range entries {
		service, _, _ := strings.Cut(e.container, "-")
		changes = append(changes, map[string]any{
			"Number": len(entries) - i, "Time": start.Add(-time.Duration(i) * time.Second), "Kind": e.kind,
			"Status": e.status, "Text": e.text, "By": e.by,
			"Node": "host-1", "Service": service, "ServiceID": e.container, "Container": e.container,
		})
	}
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		return r.URL.Path == "/v1/catalog/changes" && json.NewEncoder(w).Encode(changes) == nil
	}), "activity")
	for _, e := range entries {
		p.says(e.want)
	}
	p.picture("history")

	p.fill("Filter", accessor[:8]) // as `berth history` names the token
	p.until(`document.querySelectorAll(".events time").length === 1`)
	p.says("cart-1 was drained")
}

// Containers with the same reason and different titles each get their own headline and remedy.
func TestMeaning_ContainersAreGroupedByTitle(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v1/catalog/explain" {
			return false
		}
		fmt.Fprint(w, `[{"Node": "host-1", "Containers": [
			{"Name": "job", "Reason": "no-ports", "Title": "The container has no port", "Remedy": "Publish one."},
			{"Name": "news", "Reason": "no-ports", "Title": "A label is misspelt", "Remedy": "Correct it."}]}]`)
		return true
	}), "containers")
	p.says("news on host-1")
	p.picture("titles")
	testutil.Equal(t, value[[]string](p, `[...document.querySelectorAll(".reason")].map((e) => e.innerText.replace(/\s+/g, " "))`),
		[]string{"The container has no port job on host-1 Publish one.", "A label is misspelt news on host-1 Correct it."})
}

// With only_passing, DNS omits an instance in warning, so the page must not count on it.
func TestMeaning_OnlyPassing(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "", "-config", "dns_config: {only_passing: true}")
	a.service("shop", "shop-1", "passing", "")
	a.service("shop", "shop-2", "warning", "429")
	p := newPage(t, a.url, "services/shop")
	p.says("1 of 2 out")
	p.until(`[...document.querySelectorAll("tr:has([title=shop-1]) button.act")].map((b) => b.click()).length`)
	p.says("No healthy instance will be left")
}
