package httpapi_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"berth/httpapi"
	"berth/internal/testkit/testutil"
)

const (
	site    = "http://evil.example"
	mozilla = "Mozilla/5.0 (X11; Linux x86_64) Gecko/20100101 Firefox/140.0"
)

// No endpoint does anything for a page of another site, whatever its method.
func TestServer_ForeignPagesGetNothing(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) { c.UI, c.UIForAll, c.Debug = httpapi.UI(), true, true })
	refuse := func(method, path string, header ...string) {
		t.Helper()
		w := h.want(method, path, "x", 403, "", header...)
		if got := w.Header().Get("Access-Control-Allow-Origin"); got != "" || method != "HEAD" && !strings.Contains(w.Body.String(), "http_config.allowed_origins") {
			t.Errorf("%s %s: %q, allowed origin %q", method, path, w.Body.String(), got)
		}
	}
	for _, route := range append(httpapi.Endpoints(), httpapi.Endpoint{Path: "/debug/pprof/profile", Methods: "GET,POST"}, httpapi.Endpoint{Path: "/ui/", Methods: "GET"}) {
		for method := range strings.SplitSeq(route.Methods+",OPTIONS", ",") {
			refuse(method, route.Path, "Origin", site, "Content-Type", "text/plain")
			refuse(method, route.Path, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "no-cors", "Sec-Fetch-Dest", "image")
		}
	}
	refuse("POST", "/v1/kv/a", "Origin", "null", "Sec-Fetch-Site", "cross-site")
	refuse("PUT", "/v1/kv/a", "Origin", "http://localhost:3000", "Sec-Fetch-Site", "same-site")
	refuse("POST", "/v1/txn", "Origin", site, "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document") // a form
	refuse("GET", "/v1/snapshot", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "iframe")
	h.want("GET", "/v1/kv/a", "", 404, "")

	h.want("GET", "/ui/", "", 200, "", "Sec-Fetch-Site", "cross-site", "Sec-Fetch-Mode", "navigate", "Sec-Fetch-Dest", "document")  // a link
	h.want("PUT", "/v1/kv/a", "x", 200, "true", "Origin", "http://example.com", "Sec-Fetch-Site", "same-origin", "X-Berth-UI", "1") // the agent's own pages
	h.want("PUT", "/v1/kv/a", "x", 200, "true", "Origin", "http://example.com", "X-Berth-UI", "1")
	h.want("PUT", "/v1/kv/a", "x", 403, "X-Berth-UI", "Origin", "http://example.com", "Sec-Fetch-Site", "same-origin") // a stored value shown as a page
	h.want("PUT", "/v1/kv/a", "x", 200, "true")
}

func TestServer_AllowedOrigins(t *testing.T) {
	const friend = "https://dash.example:3000"
	h := newHarness(t, func(c *httpapi.Config) { c.AllowedOrigins = []string{friend} })
	w := h.want("OPTIONS", "/v1/kv/a", "", 200, "", "Origin", friend, "Access-Control-Request-Method", "PUT", "Access-Control-Request-Headers", "x-consul-token")
	testutil.Equal(t, w.Header().Get("Access-Control-Allow-Origin"), friend)
	testutil.Equal(t, w.Header().Get("Access-Control-Allow-Methods"), "OPTIONS,GET,PUT,DELETE")
	testutil.Equal(t, w.Header().Get("Access-Control-Allow-Headers"), "x-consul-token")
	w = h.want("PUT", "/v1/kv/a", "x", 200, "true", "Origin", friend, "Sec-Fetch-Site", "cross-site")
	testutil.Equal(t, w.Header().Get("Access-Control-Allow-Origin"), friend)
	testutil.Equal(t, w.Header().Get("Vary"), "Accept-Encoding, Origin")
	h.want("PUT", "/v1/kv/a", "x", 403, "a web page of http://evil.example", "Origin", site)
	testutil.Equal(t, h.do("GET", "/v1/kv/a", "").Header().Get("Access-Control-Allow-Origin"), "")

	_, err := httpapi.New(httpapi.Config{Logger: testutil.Logger(t), Store: h.store, Agent: h.agent, AllowedOrigins: []string{"dash.example"}})
	if err == nil || !strings.Contains(err.Error(), "http_config.allowed_origins") {
		t.Errorf("a name without a scheme is taken: %v", err)
	}
}

// With Consul's response header, all pages may read and none may write.
func TestServer_OpenReadsStayReads(t *testing.T) {
	h := newHarness(t, func(c *httpapi.Config) { c.ResponseHeaders = map[string]string{"Access-Control-Allow-Origin": "*"} })
	h.want("GET", "/v1/catalog/nodes", "", 200, "", "Origin", site)
	h.want("PUT", "/v1/kv/a", "x", 403, "allowed_origins", "Origin", site)
	testutil.Equal(t, h.do("OPTIONS", "/v1/kv/a", "", "Origin", site).Header().Get("Access-Control-Allow-Methods"), "")
}

// statusOver asks over a connection of its own, with exactly the given header lines.
func statusOver(t *testing.T, network, addr string, lines ...string) (status string) {
	t.Helper()
	conn, err := net.Dial(network, addr)
	testutil.NoError(t, err)
	defer conn.Close()
	_, err = fmt.Fprintf(conn, "GET /v1/status/leader HTTP/1.1\r\n%s\r\nConnection: close\r\n\r\n", strings.Join(lines, "\r\n"))
	testutil.NoError(t, err)
	answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
	testutil.NoError(t, err)
	defer answer.Body.Close()
	return answer.Status[:3]
}

func TestServer_HostNames(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	h := newHarness(t, func(c *httpapi.Config) {
		c.Addrs, c.AllowedHosts = []string{"127.0.0.1:0", "0.0.0.0:0", "unix://" + socket}, []string{"proxy.example"}
	})
	testutil.Start(t, h.srv.Run)
	addrs := h.srv.Addrs()
	_, port, err := net.SplitHostPort(addrs[1].String())
	testutil.NoError(t, err)
	loopback, everywhere := addrs[0].String(), "127.0.0.1:"+port
	for _, c := range []struct {
		network, addr, host string
		header              []string
		want                string
	}{
		{"tcp", loopback, loopback, nil, "200"},
		{"tcp", loopback, "berth:8500", nil, "200"},
		{"tcp", loopback, "proxy.example", nil, "200"},
		{"tcp", loopback, "evil.example:8500", nil, "403"},
		{"tcp", everywhere, "consul.corp.example:8500", []string{"User-Agent: curl/8"}, "200"},
		{"tcp", everywhere, "consul.corp.example", []string{"accept-language: *", "sec-fetch-mode: cors", "User-Agent: node"}, "200"},
		{"tcp", everywhere, "evil.example", []string{"User-Agent: " + mozilla}, "403"},
		{"tcp", everywhere, "evil.example", []string{"Accept-Language:", "User-Agent: node"}, "403"},
		{"tcp", everywhere, "evil.example", []string{"Origin: http://evil.example"}, "403"},
		{"tcp", everywhere, "evil.example", []string{"Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors"}, "403"},
		{"tcp", everywhere, "proxy.example", []string{"User-Agent: " + mozilla}, "200"},
		{"tcp", everywhere, "10.1.2.3:8500", []string{"User-Agent: " + mozilla}, "200"},
		{"unix", socket, "consul.corp.example", []string{"User-Agent: " + mozilla}, "200"},
	} {
		if got := statusOver(t, c.network, c.addr, append(c.header, "Host: "+c.host)...); got != c.want {
			t.Errorf("host %s with %v at %s: %s, want %s", c.host, c.header, c.addr, got, c.want)
		}
	}
	h.want("GET", "/ui/", "", 403, "http_config.allowed_hosts", "Accept-Language", "en") // httptest asks for example.com
}
