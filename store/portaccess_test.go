package store_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/command"
	"berth/store/transport"
)

// clientEndpoints are all that a client's certificate opens. Before you add one, make sure that it gives no secret and
// changes nothing of another node.
var clientEndpoints = strings.Fields(`store/who store/query store/propose store/coordinate store/node store/token
	store/position store/stats store/overdue
	store/datacenters store/replica store/requests store/answer store/problems store/wan-routes store/cli-token
	store/roster store/report problems/list problems/notified problems/sent`)

// showRequest stands for the HTTP API.
func showRequest(*testcluster.Node) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintln(w, r.URL)
		_ = r.Header.Write(w)
	})
}

// portCall claims to come from the server n0, as a modified agent would.
func portCall(t *testing.T, from, to *testcluster.Node, pattern string, body []byte) *http.Response {
	t.Helper()
	method, path, _ := strings.Cut(pattern, " ")
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+to.Addr()+path, bytes.NewReader(body))
	testutil.NoError(t, err)
	r.Header = http.Header{
		"X-Berth-Node": {"n0"}, "X-Berth-As": {"n0"}, "X-Berth-Token-Hash": {"forged"}, "X-Berth-Via": {"relay"},
	}
	resp, err := from.PortRoundTrip(r)
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = resp.Body.Close() })
	return resp
}

func portText(t *testing.T, from, to *testcluster.Node, pattern string, body []byte) string {
	t.Helper()
	text, err := io.ReadAll(portCall(t, from, to, pattern, body).Body)
	testutil.NoError(t, err)
	return string(text)
}

// dialTLS returns the error of a handshake with a node's server port.
func dialTLS(t *testing.T, to *testcluster.Node, cfg *tls.Config) (*tls.Conn, error) {
	t.Helper()
	raw, err := testcluster.Dial(t.Context(), "tcp", to.Addr())
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = raw.Close() })
	conn := tls.Client(raw, cfg)
	return conn, conn.Handshake()
}

// handshakeRefused reads, because in TLS 1.3 a client learns of its refusal only then.
func handshakeRefused(t *testing.T, to *testcluster.Node, cfg *tls.Config, protocol string) {
	t.Helper()
	cfg.NextProtos, cfg.InsecureSkipVerify, cfg.VerifyConnection = []string{protocol}, true, nil
	conn, err := dialTLS(t, to, cfg)
	if err == nil {
		_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
		_, err = conn.Read(make([]byte, 1))
	}
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%s was accepted", protocol)
	}
}

func TestPort_AuthorizesByCertificate(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := certified(t, testcluster.Options{Servers: 2, Clients: 2, Handler: showRequest},
			testcluster.Options{Servers: 1, Clients: 1})
		nodes, farServer, farClient := all[0].Nodes, all[1].Nodes[0], all[1].Nodes[1]
		server, client, revoked := nodes[0], nodes[2], nodes[3]
		settles(t, func() error { return server.RevokeHost(t.Context(), revoked.Name) })
		for _, n := range []*testcluster.Node{client, farClient, revoked} {
			n.Redial() // a connection from before the conversion gets "try again"
		}

		t.Log("every endpoint")
		others := []string{"GET /internal/problems/report", "PUT /internal/problems/dismiss", "GET /debug/pprof/heap",
			"POST /internal/problems/push",
			"PUT /internal/store/agent/internal/problems/dismiss"}
		for _, pattern := range append(store.PortPatterns(), others...) {
			_, name, _ := strings.Cut(pattern, "/internal/")
			for from, want := range map[*testcluster.Node]bool{
				client: slices.Contains(clientEndpoints, name), farClient: name == "store/who",
			} {
				if status := portCall(t, from, server, pattern, nil).StatusCode; (status != http.StatusForbidden) != want {
					t.Errorf("%s from %s: status %d", pattern, from.Name, status)
				}
			}
			testutil.Equal(t, portCall(t, revoked, server, pattern, nil).StatusCode, http.StatusGone)
		}

		t.Log("raft and the gossip key")
		for _, from := range []*testcluster.Node{client, revoked, farServer} {
			handshakeRefused(t, server, from.PortTLS(), "berth-raft")
		}
		derived, err := transport.NewKeyTLS(func() [][]byte { return client.HostTrust().Gossip })
		testutil.NoError(t, err)
		handshakeRefused(t, server, derived.Client(), "berth-raft")
		handshakeRefused(t, server, derived.Client(), "h2")

		t.Log("writes, at the leader and relayed")
		onlyOwnWrites(t, client, nodes[:2])

		t.Log("the roster")
		claim := fmt.Appendf(nil, `{"Node":"n0","Datacenter":"dc1","Server":true,"ID":%q}`, client.HostTrust().Roster.ID)
		text := portText(t, client, server, "POST /internal/store/roster", claim)
		testutil.Equal(t, []bool{strings.Contains(text, "GossipKeys"), strings.Contains(text, "AuthorityKey")}, []bool{true, false})

		t.Log("a report")
		url, _, _ := strings.Cut(portText(t, client, server, "POST /internal/store/report?node=n0", nil), "\n")
		testutil.Equal(t, url, "/internal/problems/push?node=n2")

		t.Log("the API")
		for pattern, asAgent := range map[string]bool{
			"GET /v1/catalog/nodes": true, "PUT /v1/kv/_rexec/session/n2/exit": true, "PUT /v1/catalog/register": false,
			"PUT /v1/kv/_rexec/session/job": false, "PUT /v1/kv/_rexec/session/n2/job": false,
		} {
			text := portText(t, client, server, pattern, nil)
			if strings.Contains(text, "X-Berth-As: n2") != asAgent || strings.Contains(text, "n0") || strings.Contains(text, "forged") {
				t.Errorf("%s arrives as\n%s", pattern, text)
			}
		}
		testutil.Equal(t, strings.Contains(portText(t, farClient, server, "GET /v1/kv/a", nil), "Via: wan"), true)
		testutil.Equal(t, portCall(t, farClient, server, "PUT /v1/kv/a", nil).StatusCode, http.StatusForbidden)

		t.Log("a client gets no token of others")
		settles(t, func() error {
			r, w := httptest.NewRequest("GET", "/v1/agent/self?token=hush", nil), httptest.NewRecorder()
			r.Header = http.Header{"X-Consul-Token": {"hush"}, "Authorization": {"Bearer hush"}}
			server.Forward(w, r, berth.Route{Node: client.Name})
			text := w.Body.String()
			return holds(strings.Contains(text, acl.Hash("hush")) && !strings.Contains(text, "hush"), "a hash in "+text)
		})

		t.Log("a client waits for requests only under its certificate's name")
		testutil.Equal(t, portCall(t, client, server, "GET /internal/store/requests", nil).StatusCode, http.StatusConflict)

		t.Log("gossip")
		testutil.NoError(t, client.AnnounceAsServer())
		settles(t, func() error { return holds(server.Members(false)[2].Tags["port"] != "", "the new tags") })
		testutil.Equal(t, server.Members(false)[2].Tags["role"], "node")
	})
}

func onlyOwnWrites(t *testing.T, client *testcluster.Node, servers []*testcluster.Node) {
	register := func(node, id string) command.Command {
		return &command.Catalog{Ops: []berth.CatalogOp{{Register: &berth.Registration{Node: node, ID: id, Address: client.IP}}}}
	}
	token := &berth.ACLOp{Verb: berth.ACLCreate, Token: berth.ManagementToken("", "mine")}
	for name, c := range map[string]command.Command{
		"own node":          register(client.Name, client.ID()),
		"another node":      register("n0", ""),
		"another node's ID": register(client.Name, servers[0].ID()),
		"a key":             &command.KV{Op: berth.KVOp{Verb: "set", Entry: berth.KVEntry{Key: "a"}}},
		"a token":           &command.ACL{Uses: []berth.ACLUse{{}}, Op: token},
		"the roster":        &command.Roster{},
	} {
		data, err := command.Encode(c)
		testutil.NoError(t, err)
		for _, to := range servers {
			settles(t, func() error { // an election may be under way
				text := portText(t, client, to, "POST /internal/store/propose", data)
				refused := strings.Contains(text, `"n2" may not write`)
				return holds(strings.Contains(text, "Index") && refused == (name != "own node"), name+": "+text)
			})
		}
	}
}
