package registrator

import (
	"encoding/pem"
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
	r.state.settings.nodeAddr, r.state.settings.nodeAddr6 = r.cfg.nodeAddresses()
	r.state.engineID = "E"
	return r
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
