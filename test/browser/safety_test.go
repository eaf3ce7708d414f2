package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// Names, tags, outputs, keys and values are other people's: the page shows them as text.
func TestTextsOfOthersAreText(t *testing.T) {
	t.Parallel()
	const evil = `<img src=x onerror="window.hit=1">`
	a := startServer(t, "host-1", "")
	a.service(evil, "evil/1 ?#&", "critical", `<script>window.hit=1</script>`+evil, evil, "javascript:window.hit=1")
	a.put("/v1/catalog/register", map[string]any{"Node": "db-1", "Address": "10.0.0.1", "Service": map[string]any{"Service": evil, "Address": evil, "Meta": map[string]string{"version": evil}}})
	a.put("/v1/kv/"+url.PathEscape(evil), evil)
	a.put("/v1/kv/"+url.PathEscape("javascript:alert(1)/x"), evil)
	p := newPage(t, a.url, "")
	p.says(evil)
	for _, screen := range []string{"services", "services?view=instances", "services/" + url.PathEscape(evil), "hosts/dc1/host-1", "activity", "keys/" + url.PathEscape(evil), "?q=" + url.QueryEscape("tag:"+evil)} {
		p.show(screen)
		p.until(`document.querySelector("main").innerText.includes("<img src=x") || document.querySelector("textarea")?.value.includes("<img src=x")`)
	}
	p.press("/")
	p.press("<img")
	p.until(`document.querySelector("#palette li").innerText.includes("<img src=x")`)
	p.press("\r")
	p.until(`decodeURIComponent(location.hash) === ` + quote("#/services/"+evil))
	testutil.Equal(t, value[bool](p, `Boolean(window.hit || document.querySelector("main img, main script"))`), false)
}

// A page of another site can neither read nor change what the agent has, nor lead a name of its own to the agent.
func TestOtherSites(t *testing.T) {
	t.Parallel()
	a := startServer(t, "host-1", "")
	a.put("/v1/kv/color", "blue")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, "<main><h1>another site</h1></main>")
	}))
	t.Cleanup(site.Close)
	p := newPage(t, strings.Replace(site.URL, "127.0.0.1", "localhost", 1), "")
	ask := func(options string) string {
		return value[string](p, fmt.Sprintf(`fetch(%s, %s).then((r) => r.type === "opaque" ? "hidden" : r.text(), () => "refused")`, quote(a.url+"/v1/kv/color?raw"), options))
	}
	testutil.Equal(t, ask(`{}`), "refused")
	testutil.Equal(t, ask(`{method: "PUT", body: "red"}`), "refused")
	testutil.Equal(t, ask(`{method: "PUT", body: "red", headers: {"X-Berth-UI": "1"}}`), "refused")
	testutil.Equal(t, ask(`{method: "POST", body: "red", mode: "no-cors"}`), "hidden")
	stored, err := a.try("GET", "/v1/kv/color?raw", nil)
	testutil.NoError(t, err)
	testutil.Equal(t, stored, "blue")
	p.ignoreReports()

	// Chromium takes rebound.example for this machine (page_test.go), as after a change of its DNS.
	value[bool](p, `location.href = `+quote(strings.Replace(a.url, "127.0.0.1", "rebound.example", 1)+"/ui/")+`; true`)
	p.says("DNS rebinding")
}
