package httpapi_test

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"berth/httpapi"
	"berth/internal/acl"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

func rightsOf(t *testing.T, rules string) *acl.Rights {
	t.Helper()
	p, _, err := acl.Parse("test", rules)
	testutil.NoError(t, err)
	return &acl.Rights{Rules: acl.Compile([]*acl.Policy{p}, acl.Deny)}
}

func TestFindings_OpenAPI(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs iproute2")
	}
	testutil.Offline(t, func(t *testing.T) {
		ip := exec.Command("ip", "-batch", "-")
		ip.Stdin = strings.NewReader("addr add 10.9.0.1/24 dev lo\n" +
			"link add docker0 up type bridge\naddr add 172.17.0.1/16 dev docker0\n")
		testutil.NoError(t, ip.Run())
		const (
			all     = "0.0.0.0:8500"
			allOpen = "it listens on port 8500 of all addresses, and ACLs are off"
			lanOpen = "it listens on 10.9.0.1:8500, and ACLs are off"
		)
		for name, c := range map[string]struct {
			http, https, openTo, writers, anonymous string
			clientAuth                              tls.ClientAuthType
			want                                    string
		}{
			"all addresses":        {http: all, want: allOpen},
			"the LAN's address":    {http: "10.9.0.1:8500", want: lanOpen},
			"loopback":             {http: "127.0.0.1:8500"},
			"Docker's bridge":      {http: "172.17.0.1:8500"},
			"open to containers":   {openTo: "containers"},
			"open to the LAN":      {openTo: "lan", want: lanOpen},
			"HTTPS":                {http: "127.0.0.1:8501", https: all, want: allOpen},
			"client certificates":  {https: all, clientAuth: tls.RequireAndVerifyClientCert},
			"HTTP beside them":     {http: all, https: "0.0.0.0:8501", clientAuth: tls.RequireAndVerifyClientCert, want: allOpen},
			"local writers":        {http: all, writers: "127.0.0.0/8 ::1/128 10.9.0.1/32 172.17.0.0/16"},
			"a neighbour writes":   {http: all, writers: "127.0.0.0/8 10.9.0.2/32", want: allOpen},
			"wider than a bridge":  {http: all, writers: "172.17.0.0/12", want: allOpen},
			"anonymous only reads": {http: all, anonymous: `key_prefix "" { policy = "read" }`},
			"anonymous writes one key": {http: all, anonymous: `key "a" { policy = "write" }`,
				want: "it listens on port 8500 of all addresses, and the anonymous token has write permissions"},
		} {
			h := newHarness(t, func(cfg *httpapi.Config) {
				cfg.Addrs, cfg.TLSAddrs = strings.Fields(c.http), strings.Fields(c.https)
				cfg.TLS = &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
					return &tls.Config{ClientAuth: c.clientAuth}, nil
				}}
				cfg.Open = httpapi.Open{To: strings.Fields(c.openTo), LANAddr: netip.MustParseAddr("10.9.0.1"), Port: 8500}
				for network := range strings.FieldsSeq(c.writers) {
					cfg.AllowWriteFrom = append(cfg.AllowWriteFrom, netip.MustParsePrefix(network))
				}
			})
			if c.anonymous != "" {
				h.store.tokens = map[string]*acl.Rights{"": rightsOf(t, c.anonymous)}
			}
			got := ""
			for _, f := range h.srv.Findings() {
				got += f.Why
			}
			if got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
			testutil.NoError(t, h.srv.Close())
		}
	})
}

func TestProblems_OnlyAnOperatorDismissesAnOpenAPI(t *testing.T) {
	p := problems.KindOpenAPI.New(problems.Problem{Node: "n1"}, "n1")
	h := newHarness(t, func(c *httpapi.Config) { c.Monitor = &fakeMonitor{list: []problems.Problem{p}} })
	const reads = `node_prefix "" { policy = "read" }` + "\n"
	h.store.tokens = map[string]*acl.Rights{
		"application": rightsOf(t, reads+`service_prefix "" { policy = "write" }`),
		"operator":    rightsOf(t, reads+`operator = "write"`),
	}
	dismiss := func(token string) int {
		return h.do("DELETE", "/v1/health/problem/"+p.ID, "", "X-Consul-Token", token).Code
	}
	testutil.Equal(t, dismiss("application"), http.StatusForbidden)
	testutil.Equal(t, dismiss("operator"), http.StatusOK)
}
