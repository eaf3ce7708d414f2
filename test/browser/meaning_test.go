package browser

import (
	"fmt"
	"net/http"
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
}

// A failure tolerance of 0 is a warning, also for a lone server.
func TestMeaning_FailureTolerance(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	// Without the list of voters each server counts, and the test need not wait for promotions.
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v1/operator/raft/configuration" {
			return false
		}
		http.Error(w, "Permission denied", http.StatusForbidden)
		return true
	}), "cluster")
	p.says("1 of 1 up")
	p.until(`document.querySelector(".servers .state:has(.icon.degraded)")?.innerText === "one failure stops writes"`)
	for _, node := range []string{"host-2", "host-3"} {
		startAgent(t, node, "", "-server", "-retry-join", fmt.Sprint("127.0.0.1:", a.lan))
	}
	p.until(`document.querySelector(".servers b")?.innerText === "tolerates 1 failure"`)
	p.says("3 of 3 up")
	p.picture("tolerance")
}

// Entries have seconds, and no exit code is folded into another entry or hidden between two failures.
func TestMeaning_HistoryHasSecondsAndExitCodes(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	start := time.Now().Add(-time.Minute)
	changes := "["
	for i, c := range []struct{ kind, status, text string }{
		{"health", "critical", "connection refused"},
		{"deregistered", "", "was killed for lack of memory (OOM), exit code 137"},
		{"registered", "passing", ""},
		{"deregistered", "", "exited with code 1"},
		{"health", "critical", "connection refused"},
	} {
		changes += fmt.Sprintf(`{"Number": %d, "Time": %q, "Kind": %q, "Status": %q, "Text": %q,
			"Node": "host-1", "Service": "pay", "ServiceID": "pay-1"},`,
			9-i, start.Add(-time.Duration(i)*time.Second).Format(time.RFC3339), c.kind, c.status, c.text)
	}
	p := newPage(t, a.intercepting(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v1/catalog/changes" {
			return false
		}
		fmt.Fprint(w, changes[:len(changes)-1], "]")
		return true
	}), "activity")
	p.says("pay-1 out")
	p.picture("history")
	p.says("pay-1 removed: was killed for lack of memory (OOM), exit code 137")
	p.says("pay-1 removed: exited with code 1\n")
	p.says(start.Format("15:04:05"))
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
