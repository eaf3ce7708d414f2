package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

const problemsPath = "/v1/health/problems"

// headline waits until the screen has exactly this headline.
func (p *page) headline(text string) {
	p.t.Helper()
	p.until(`document.querySelector("main h1").innerText === ` + quote(text))
}

// counts waits for the numbers in the navigation, written as "Services 2, Hosts 1".
func (p *page) counts(want string) {
	p.t.Helper()
	p.until(`[...document.querySelectorAll("#nav a:has(b)")]
		.map((a) => a.firstChild.data + " " + a.lastChild.textContent).join(", ") === ` + quote(want))
}

// intercepting serves the agent, except for the requests that answer reports to have handled.
func (a *agent) intercepting(answer func(http.ResponseWriter, *http.Request) bool) string {
	return a.behind(func(proxy http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !answer(w, r) {
				proxy.ServeHTTP(w, r)
			}
		})
	})
}

// The page is healthy only by a list that it has, that is whole, and that is empty.
func TestProblems_HealthyOnlyWhenKnown(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	var status atomic.Int64
	var filtered atomic.Bool
	loaded := make(chan struct{})
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != problemsPath {
			return false
		}
		select {
		case <-loaded:
		case <-r.Context().Done():
			return true
		}
		if filtered.Load() {
			w.Header().Set("X-Consul-Results-Filtered-By-ACLs", "true")
		}
		w.Header().Set("X-Consul-Index", "1")
		w.WriteHeader(int(status.Load()))
		fmt.Fprint(w, "[]")
		return true
	}), "")
	p.headline("Looking for problems")
	status.Store(http.StatusOK)
	close(loaded)
	p.headline("Everything is healthy")

	status.Store(http.StatusInternalServerError)
	p.says("The problems of dc1 are not known")
	p.headline("One thing needs attention")
	status.Store(http.StatusNotFound)
	p.says("Its servers run an older version of berth")

	filtered.Store(true)
	status.Store(http.StatusOK)
	p.click("Live, host-1")
	p.headline("No problem in what your token may read")
}

// Each problem is shown whole and as text, counts on its screen, leads there, and lights up what it affects.
func TestProblems_Rows(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.service("shop", "shop-1", "passing", "")
	const evil = `<img src=x onerror="window.hit=1">`
	list := []map[string]any{
		{"Kind": "host-silent", "Severity": "critical", "Node": "host-1", "Down": []string{"db", "shop"}},
		{"Kind": "service-degraded", "Severity": "warning", "Service": "shop"},
		{"Kind": "misspelt-label", "Severity": "warning", "Node": "host-1", "Container": "news"},
		{"Kind": "backup-failed", "Severity": "warning", "Node": "host-1"},
	}
	for range 8 {
		list = append(list, map[string]any{"Kind": "of-a-later-version", "Severity": "warning"})
	}
	now := time.Now()
	for i, problem := range list {
		problem["ID"], problem["Datacenter"] = fmt.Sprint(i), "dc1"
		problem["Since"] = now.Add(-time.Duration(i) * time.Minute) // the page shows the newest first
		problem["What"], problem["Why"], problem["Remedy"] = fmt.Sprint("what ", i, evil), evil, evil
	}
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		return r.URL.Path == problemsPath && json.NewEncoder(w).Encode(list) == nil
	}), "")
	p.headline("One thing is broken")
	p.says("Down: db, shop")
	p.until(`document.querySelector(".head p").innerText === "1 of 1 instance on 1 host is healthy."`)
	p.says(evil + "\n\nRemedy: " + evil)
	p.counts("Services 2, Hosts 1, Containers 1, Cluster 9")
	links := `[...document.querySelectorAll(".problems .what a")].map((a) => a.hash)`
	testutil.Equal(t, value[[]string](p, links)[:5],
		[]string{"#/hosts/dc1/host-1", "#/services/shop", "#/containers", "#/cluster", "#/cluster"})

	lit := func(row int) string {
		return fmt.Sprintf(`(document.querySelectorAll(".problems li")[%d].dispatchEvent(new Event("pointerenter")),
			document.querySelector("canvas.faded"))`, row)
	}
	p.until(lit(0))
	p.until("!" + lit(4))
	p.until(lit(1))

	p.click("Show all 12 problems")
	p.until(links + ".length === 12")
	for screen, want := range map[string]int{"hosts/dc1/host-1": 2, "services/db": 1, "containers": 1, "cluster": 9} {
		p.show(screen)
		testutil.Equal(t, len(value[[]string](p, links)), want)
	}
	testutil.Equal(t, value[bool](p, `Boolean(window.hit)`), false)
}

// Datacenters that hang do not take the browser's six connections: the agent's own stays live.
func TestProblems_DatacentersThatHang(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	var hanging, most atomic.Int64
	release := make(chan struct{})
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/v1/catalog/datacenters" {
			fmt.Fprint(w, `["dc1", "far-1", "far-2", "far-3", "far-4", "far-5", "far-6"]`)
			return true
		}
		if !strings.HasPrefix(r.URL.Query().Get("dc"), "far-") {
			return false
		}
		if n := hanging.Add(1); n > most.Load() {
			most.Store(n)
		}
		select {
		case <-release:
		case <-r.Context().Done():
		}
		hanging.Add(-1)
		http.Error(w, "No path to datacenter", http.StatusInternalServerError)
		return true
	}), "")
	p.says("Waiting for far-1, far-2 and 4 more")
	p.headline("Looking for problems")
	a.service("shop", "shop-1", "passing", "")
	p.says("1 of 1 instance")
	close(release)
	p.says("far-6 does not answer")
	p.headline("6 things are broken")
	if n := most.Load(); n > 3 {
		t.Errorf("%d connections waited for other datacenters, want at most 3", n)
	}
}

// A label without effect is shown with the right one, whether or not its container is registered.
func TestProblems_LabelsWithoutEffect(t *testing.T) {
	engine := dockertest.Shared(t)
	a := startServer(t, "host-1", engine.Host())
	p := newPage(t, a.url, "")
	p.open("containers")
	for i, c := range []struct{ labels, meant string }{
		{"SERVICE_18081_NAME=x", "SERVICE_8080_NAME"},
		{"SERVICE_8080_NAME=x SERVICE_18082_CHECK_HTTP=/health", "SERVICE_8080_CHECK_HTTP"},
		{"SERVICE_8080_NAME=x SERVICE_HOSTS=app.example.com", "SERVICE_HOSTS=app.lan"},
	} {
		args := []string{"run", "-d", "-p", fmt.Sprint(18081+i, ":8080")}
		for label := range strings.FieldsSeq(c.labels) {
			args = append(args, "-l", label)
		}
		id := engine.Docker(append(args, dockertest.Image, "8080")...)
		p.says("did you mean " + c.meant + "?")
		if i > 0 { // the service's own page must not say that all is well
			p.open("services/x")
			p.says("did you mean " + c.meant + "?")
			p.open("containers")
		}
		engine.Docker("rm", "-f", id)
	}
}
