package proxyprobe

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
	"berth/registrator/internal/proxylabels"
)

const wiki = "wiki.example.com" // httptest's certificate covers it

var prober = Prober{Dial: DialOwn}

// reply responds with a text in which HOST and TOKEN vary. It is the location of a redirect.
func reply(status int, text string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		text := strings.NewReplacer("HOST", r.Host, "TOKEN", rand.Text()).Replace(text)
		if status/100 == 3 {
			w.Header().Set("Location", text)
		}
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, text)
	}
}

func hangUp(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

// strictSNI refuses a Host that is not the SNI.
func strictSNI(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.TLS.ServerName != r.Host {
			w.WriteHeader(http.StatusMisdirectedRequest)
			return
		}
		next(w, r)
	}
}

// proxy starts one with a route for a pattern of http.ServeMux, unless route is nil.
func proxy(t *testing.T, pattern string, route, unknown http.HandlerFunc) proxylabels.Target {
	mux := http.NewServeMux()
	mux.Handle("/", unknown)
	if route != nil {
		mux.Handle(pattern, route)
	}
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)
	return proxylabels.Target{Address: "127.0.0.1", Port: server.Listener.Addr().(*net.TCPAddr).Port, TLS: true, Usual: true}
}

func prove(t *testing.T, r proxylabels.Route, targets ...proxylabels.Target) proxylabels.Verdict {
	return prober.Prove(t.Context(), proxylabels.Trial{Route: r, Targets: targets})
}

func TestProve_TellsARouteFromAnUnknownName(t *testing.T) {
	traefik, caddy, nginx := reply(404, "404 page not found\n"), reply(200, ""), reply(503, "unavailable")
	const doubt = "any unknown name"
	for name, c := range map[string]struct {
		route, unknown http.HandlerFunc
		why            string // "": it is served
	}{
		"a page":                         {reply(200, "wiki"), traefik, ""},
		"a login":                        {reply(401, ""), traefik, ""},
		"a redirect":                     {reply(302, "https://127.0.0.1:1/"), traefik, ""},
		"an API's own 404":               {reply(404, `{"id":"TOKEN"}`), traefik, ""},
		"a 404 behind nginx":             {traefik, nginx, ""},
		"a page behind Caddy":            {reply(200, "wiki TOKEN"), caddy, ""},
		"a page, and others are dropped": {reply(200, "wiki"), hangUp, ""},
		"a page, with strict SNI":        {reply(200, "wiki"), strictSNI(caddy), ""},
		"a redirect beside a catch-all":  {reply(302, "/login"), reply(302, "/home?s=TOKEN"), ""},
		"no route in Traefik":            {nil, traefik, doubt},
		"no route in Caddy":              {nil, caddy, doubt},
		"no route, with strict SNI":      {nil, strictSNI(caddy), doubt},
		"no route in nginx":              {nil, nginx, "503"},
		"only a certificate in Traefik":  {traefik, hangUp, doubt},
		"only a certificate in Caddy":    {caddy, hangUp, doubt},
		"a NAS's own login page":         {nil, reply(200, "HOST TOKEN"), doubt},
		"a long page with the name":      {nil, reply(200, strings.Repeat("HOST.", 5000)), doubt},
		"a redirect of all names":        {nil, reply(301, "https://HOST:5001/?TOKEN"), doubt},
		"a rate limit":                   {traefik, reply(429, ""), doubt},
		"an allow list":                  {reply(403, ""), traefik, "403"},
		"an unreachable container":       {reply(502, ""), traefik, "502"},
		"no HTTP":                        {nil, hangUp, "ends the connection"},
	} {
		v := prove(t, proxylabels.Route{Host: wiki}, proxy(t, wiki+"/", c.route, c.unknown))
		if (v.Proof == proxied.Served) != (c.why == "") || !strings.Contains(v.Why, c.why) {
			t.Errorf("%s: got %+v, want %q", name, v, c.why)
		}
	}
}

func TestProve_PathsAndWildcards(t *testing.T) {
	target := proxy(t, "berth-probe.example.com/secret", reply(200, "wiki"), http.NotFound)
	for path, want := range map[string]proxied.Proof{"/secret": proxied.Served, "^/secret/.+": proxied.Served, "/secret 2%": proxied.Unserved} {
		v := prove(t, proxylabels.Route{Host: "*.example.com", Paths: []string{path}}, target)
		if v.Proof != want || strings.Contains(v.Why, "secret") {
			t.Errorf("%s: %+v", path, v)
		}
	}
	catchAll := proxy(t, "berth-probe.example.com/", http.NotFound, reply(200, ""))
	testutil.Equal(t, prove(t, proxylabels.Route{Host: "*.example.com"}, catchAll).Proof, proxied.Unserved)
}

func TestProve_TakesTheBestTarget(t *testing.T) {
	closed := proxylabels.Target{Address: "127.0.0.1", Port: testutil.FreePort(t), TLS: true, Usual: true}
	other, right := proxy(t, "", nil, http.NotFound), proxy(t, wiki+"/", reply(200, "wiki"), http.NotFound)
	testutil.Equal(t, prove(t, proxylabels.Route{Host: wiki}, closed, other, right), proxylabels.Verdict{Target: right})

	right.Usual = false
	testutil.Equal(t, prove(t, proxylabels.Route{Host: wiki}, closed, right), proxylabels.Verdict{Proof: proxied.Partly, Target: right,
		Why: fmt.Sprintf("%s refuses connections; it is served on port %d", closed.HostPort(), right.Port)})

	uncertified := proxy(t, "wiki.lan/", reply(200, "wiki"), http.NotFound)
	testutil.Equal(t, prove(t, proxylabels.Route{Host: "wiki.lan"}, uncertified), proxylabels.Verdict{Proof: proxied.Partly,
		Target: uncertified, Why: uncertified.HostPort() + " has no certificate for the name"})
	if checkCertificate(&x509.Certificate{DNSNames: []string{wiki}, NotAfter: time.Now().Add(-time.Hour)}, wiki) == nil {
		t.Error("an expired certificate counts")
	}
}

func TestProve_AnUpstreamsOutageChangesNothing(t *testing.T) {
	p := Prober{Elsewhere: func(context.Context, string) (bool, error) { return false, errors.New("timeout") }}
	testutil.Equal(t, p.Prove(t.Context(), proxylabels.Trial{LeftAlone: true}).LeftAlone, true)
}

func TestDialOwn_RefusesOtherHosts(t *testing.T) {
	testutil.Offline(t, func(t *testing.T) {
		for _, addr := range []string{"192.0.2.1:443", "localhost:443"} {
			if _, err := DialOwn(t.Context(), "tcp", addr); !errors.Is(err, errForeign) {
				t.Errorf("%s: %v", addr, err)
			}
		}
	})
}

func TestProve_AProxyThatWantsAClientCertificateSaysNothing(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		server := httptest.NewUnstartedServer(reply(200, "wiki"))
		server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: version}
		server.StartTLS()
		t.Cleanup(server.Close)
		guarded := proxylabels.Target{Address: "127.0.0.1", Port: server.Listener.Addr().(*net.TCPAddr).Port, TLS: true, Usual: true}
		for target, unsure := range map[proxylabels.Target]bool{guarded: true, proxy(t, "", nil, hangUp): false} {
			v := prober.Prove(t.Context(), proxylabels.Trial{Route: proxylabels.Route{Host: wiki}, Targets: []proxylabels.Target{target}, Proven: target})
			if v.Proof != proxied.Unserved || v.Unsure != unsure {
				t.Errorf("TLS %x: got %+v, want Unsure to be %v", version, v, unsure)
			}
		}
	}
}
