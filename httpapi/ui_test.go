package httpapi_test

import (
	"compress/gzip"
	"io"
	"io/fs"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"berth/httpapi"
	"berth/internal/testkit/testutil"
)

// The pages load nothing from elsewhere and use only endpoints that the API has.
func TestUI_ServesItsOwnFilesOnly(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) { c.UI, c.UIForAll = httpapi.UI(), true })
	for _, entry := range []string{"/", "/ui"} {
		testutil.Equal(t, h.want("GET", entry, "", 301, "").Header().Get("Location"), "/ui/")
	}
	page := h.want("GET", "/ui/", "", 200, "<title>berth</title>")
	if policy := page.Header().Get("Content-Security-Policy"); !strings.Contains(policy, "default-src 'self';") || strings.Contains(policy, "unsafe") {
		t.Errorf("policy is %q", policy)
	}
	h.want("GET", "/ui/%2e%2e/server.go", "", 404, "")
	h.want("GET", "/ui/../server.go", "", 301, "use /server.go")
	h.want("GET", "/server.go", "", 404, "")
	outside, endpoint := regexp.MustCompile(`\b(src|href|import|url)[ =(]*['"](https?:)?//`), regexp.MustCompile(`'(/v1/[a-z/-]+)'`)
	testutil.NoError(t, fs.WalkDir(os.DirFS("ui"), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || name == "index.html" {
			return err
		}
		text := h.want("GET", "/ui/"+name, "", 200, "").Body.String()
		if found := outside.FindString(text); found != "" {
			t.Errorf("%s asks another server: %q", name, found)
		}
		if strings.Contains(text, "innerHTML") {
			t.Errorf("%s writes HTML: names and outputs are other people's", name)
		}
		for _, m := range endpoint.FindAllStringSubmatch(text, -1) {
			if w := h.do("OPTIONS", m[1], ""); w.Code != 200 {
				t.Errorf("%s uses %s: %d", name, m[1], w.Code)
			}
		}
		return nil
	}))
}

// The budget counts the bytes that a browser receives.
func TestUI_StaysWithinItsBudgetAsServed(t *testing.T) {
	const budget = 100_000
	h := newHarness(t, func(c *httpapi.Config) { c.UI, c.UIForAll = httpapi.UI(), true })
	size := 0
	testutil.NoError(t, fs.WalkDir(os.DirFS("ui"), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		path := "/ui/" + strings.TrimSuffix(name, "index.html")
		plain := h.do("GET", path, "", "Accept-Encoding", "gzip;q=0")
		served := h.do("GET", path, "", "Accept-Encoding", "gzip, deflate, br")
		size += served.Body.Len()
		testutil.Equal(t, plain.Header().Get("Content-Encoding"), "")
		testutil.Equal(t, served.Header().Get("Content-Encoding"), "gzip")
		testutil.Equal(t, served.Header().Get("Vary"), "Accept-Encoding")
		for _, header := range []string{"Content-Type", "Content-Security-Policy"} {
			testutil.Equal(t, served.Header().Get(header), plain.Header().Get(header))
		}
		z, err := gzip.NewReader(served.Body)
		testutil.NoError(t, err)
		text, err := io.ReadAll(z)
		testutil.Equal(t, string(text), plain.Body.String())
		return err
	}))
	t.Logf("%d bytes as served", size)
	if size > budget {
		t.Errorf("the pages have %d bytes as served, at most %d are allowed", size, budget)
	}
}

// Without ui_config.enabled only browsers on this host get the pages.
func TestUI_ForThisHost(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) { c.UI = httpapi.UI() })
	for addr, want := range map[string]int{"127.0.0.1:5000": 200, "[::1]:5000": 200, "10.0.0.7:5000": 404} {
		r := httptest.NewRequest("GET", "http://127.0.0.1:8500/ui/", nil)
		r.RemoteAddr = addr
		w := httptest.NewRecorder()
		h.srv.Handler().ServeHTTP(w, r)
		testutil.Equal(t, w.Code, want)
	}
}
