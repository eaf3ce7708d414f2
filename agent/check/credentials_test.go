package check

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestOutput_HasNoCredentials(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		switch r.URL.Path {
		case "/x":
			if password != "SECRET-1" || r.URL.RawQuery != "apikey=SECRET-2" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		case "/loop":
			http.Redirect(w, r, r.RequestURI, http.StatusFound)
		case "/hang":
			<-r.Context().Done()
		default:
			http.Error(w, fmt.Sprint("Cannot GET ", r.RequestURI, " with ", password), http.StatusNotFound)
		}
	}))
	defer srv.Close()
	live, closed := srv.Listener.Addr().String(), fmt.Sprint("127.0.0.1:", testutil.FreePort(t))
	url := func(addr, path string) string { return "http://admin:SECRET-1@" + addr + path + "?apikey=SECRET-2" }
	for want, target := range map[string]berth.CheckTarget{
		"HTTP GET http://hidden@" + live + "/x?apikey=hidden: 200 OK": {HTTP: url(live, "/x")},

		"Cannot GET /echo?":          {HTTP: url(live, "/echo")},
		"stopped after 10 redirects": {HTTP: url(live, "/loop")},
		"exceeded":                   {HTTP: url(live, "/hang"), Timeout: short},
		"connection refused":         {HTTP: url(closed, "/")},
		"dial tcp":                   {TCP: "admin:SECRET-1@" + closed},
		"dial udp":                   {UDP: url(closed, "/")},
		"HTTP2 ping hidden@":         {H2PING: "admin:SECRET-1@" + closed},
		"/service?apikey=hidden":     {GRPC: closed + "/service?apikey=SECRET-2"},
		"> GET /?hidden":             {ScriptArgs: []string{"sh", "-c", "echo '> GET /?apikey='SECRET-2 # curl -v '" + url("db", "/") + "'"}},
		"wget: http://hidden@db/?":   {ScriptArgs: []string{"echo", "wget:", url("db", "/")}},
	} {
		if r := run(t, target); strings.Contains(r.Output, "SECRET") || !strings.Contains(r.Output, want) {
			t.Errorf("got %q, want %q and no secret", r.Output, want)
		}
	}
	for invalid, want := range map[string]string{
		"http://admin:SECRET/1@db": "encoded", "http://admin:SECRET 1@db": "encoded", "db/?apikey=SECRET": "write http://",
		"http://db:80a/": "invalid port",
	} {
		_, err := NewRunners(Config{}).New(&berth.CheckDefinition{CheckTarget: berth.CheckTarget{HTTP: invalid}}, false)
		if err == nil || strings.Contains(err.Error(), "SECRET") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", invalid, err)
		}
	}
}
