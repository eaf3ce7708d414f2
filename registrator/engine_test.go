package registrator

import (
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/registrator/labels"
)

type nullSink struct{}

func (nullSink) Replace(string, []berth.ServiceDefinition) error { return nil }

// testRegistrator returns a Registrator on a node with the addresses 192.0.2.1 and 2001:db8::1.
func testRegistrator(t testing.TB, change func(*Config)) *Registrator {
	t.Helper()
	cfg := Config{Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Sink: nullSink{}, Node: "host",
		NodeAddress:  func() netip.Addr { return netip.MustParseAddr("192.0.2.1") },
		NodeAddress6: func() netip.Addr { return netip.MustParseAddr("2001:db8::1") }}
	if change != nil {
		change(&cfg)
	}
	r, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r.state.nodeAddr, r.state.nodeAddr6 = r.cfg.nodeAddresses()
	r.state.engineID = "E"
	return r
}

func TestSignalNumber(t *testing.T) {
	for in, want := range map[string]int{"": 0, "15": 15, "SIGTERM": 15, "quit": 3, "SIGRTMIN+3": 37, "RTMAX-1": 63, "SIGNONE": 0, "37": 37} {
		if got := signalNumber(in); got != want {
			t.Errorf("%q: %d, want %d", in, got, want)
		}
	}
}

func TestFindEngine(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		p := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(p), 0o755), os.WriteFile(p, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	id := contextID("remote")
	write("config.json", `{"currentContext":"remote"}`)
	write("contexts/meta/"+id+"/meta.json", `{"Name":"remote","Endpoints":{"docker":{"Host":"tcp://ctx:2376","SkipTLSVerify":true}}}`)
	write("contexts/tls/"+id+"/docker/ca.pem", "")
	for name, tc := range map[string]struct {
		engine string
		env    map[string]string
		host   string
		tls    bool
		bad    string
	}{
		"setting":         {engine: "/x.sock", env: map[string]string{"DOCKER_HOST": "unix:///y"}, host: "unix:///x.sock"},
		"DOCKER_HOST":     {env: map[string]string{"DOCKER_HOST": "tcp://h:2375", "DOCKER_CONTEXT": "remote", "DOCKER_CONFIG": dir}, host: "tcp://h:2375"},
		"TLS":             {env: map[string]string{"DOCKER_HOST": "tcp://h:2376", "DOCKER_TLS_VERIFY": "1", "DOCKER_CERT_PATH": "/certs"}, host: "tcp://h:2376", tls: true},
		"DOCKER_CONTEXT":  {env: map[string]string{"DOCKER_CONTEXT": "remote", "DOCKER_CONFIG": dir}, host: "tcp://ctx:2376", tls: true},
		"current context": {env: map[string]string{"DOCKER_CONFIG": dir}, host: "tcp://ctx:2376", tls: true},
		"no such context": {env: map[string]string{"DOCKER_CONTEXT": "other", "DOCKER_CONFIG": dir}, bad: "docker context \"other\""},
		"ssh":             {engine: "ssh://me@host", bad: "forward the socket"},
		"no scheme":       {engine: "host:2375", bad: "want unix:///path"},
		"odd scheme":      {engine: "consul://x", bad: "not supported"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := Config{Engine: tc.engine, Getenv: func(k string) string { return tc.env[k] }}
			ep, err := findEngine(&cfg)
			if tc.bad != "" {
				if err == nil || !strings.Contains(err.Error(), tc.bad) {
					t.Fatalf("error %v", err)
				}
				return
			}
			if err != nil || ep.host != tc.host || (ep.tls != nil) != tc.tls {
				t.Fatalf("%+v, %v", ep, err)
			}
		})
	}
}

func TestConfigProblemsAreAllTold(t *testing.T) {
	_, err := New(Config{Deregister: "z", Options: labels.Options{Profile: "x",
		Addresses: labels.Addresses{AddressMode: "y", IP: "0.0.0.0"}, Naming: labels.Naming{AllowNames: []string{"["}}}})
	if err == nil {
		t.Fatal("taken")
	}
	for _, want := range []string{"logger", "node", "profile", "address_mode", "deregister", "ip", "pattern"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%s is not in: %v", want, err)
		}
	}
}

func TestFailure_PanicInOneContainer(t *testing.T) {
	r := testRegistrator(t, func(c *Config) {
		c.Own = func(_ string, a netip.AddrPort) bool {
			if a.Port() == 666 {
				panic("boom")
			}
			return false
		}
	})
	inspect(r, web("evil", 666))
	inspect(r, web("good", 1000))
	r.state.synced = true
	set, _, _ := r.gather(time.Now())
	if len(set) != 1 || set[0].ID != "host:good:80" || r.Stats().Panics != 1 || r.Explain("evil")[0].Reason != labels.ReasonError {
		t.Fatalf("set %+v, stats %+v", set, r.Stats())
	}
}

// Other parts of the agent get clients for the configured engine, with TLS.
func TestClients_TalkToTheConfiguredEngine(t *testing.T) {
	srv := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		fmt.Fprintf(w, `{"ID":"by-tls"}`)
	}))
	defer srv.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	testutil.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw}), 0o600))
	dial := Clients(Config{Engine: "tcp://" + srv.Listener.Addr().String(), EngineTLS: EngineTLS{CA: ca}})
	c, err := dial()
	testutil.NoError(t, err)
	defer c.Close()
	info, err := c.Info(t.Context())
	testutil.NoError(t, err)
	testutil.Equal(t, info.ID, "by-tls")
	testutil.Equal(t, c.ClientVersion(), "1.41")
}

func TestEngine_InspectKnowsWhenAContainerIsGone(t *testing.T) {
	for _, c := range []struct {
		status  int
		message string
		gone    bool
	}{
		{404, "No such container: abc", true},
		{404, "page not found", false},
		{500, "container abc does not exist in database: no such container", true}, // Podman 4.3, while it is removed
		{500, "server error", false},
	} {
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(c.status)
			fmt.Fprintf(w, `{"message":%q}`, c.message)
		}))
		e, err := newEngine(engineEndpoint{host: "tcp://" + srv.Listener.Addr().String()}, nil, false)
		testutil.NoError(t, err)
		if _, err = e.inspect(t.Context(), "abc"); err == nil || errors.Is(err, errGone) != c.gone {
			t.Errorf("%d %q: %v", c.status, c.message, err)
		}
		e.close()
		srv.Close()
	}
}

func TestHTTPGet(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/zone" {
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprint(w, "z1")
	}))
	defer srv.Close()
	for url, want := range map[string]string{srv.URL + "/zone": "z1", srv.URL + "/other": "", "http://127.0.0.1:1": ""} {
		testutil.Equal(t, string(httpGet(url)), want)
	}
}
