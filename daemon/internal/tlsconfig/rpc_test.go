package tlsconfig

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/agent/check"
	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// rpcOf is the server port's TLS of an agent whose certificate is for name; "": it has none.
func rpcOf(t *testing.T, a *testutil.Authority, server bool, name string, change func(*options.TLSConfig)) *RPC {
	t.Helper()
	c := loaded(t, fmt.Sprintf("server: %v\nbootstrap: false", server))
	b := options.TLSConfig{CAFile: a.CA(), MinVersion: "TLSv1_2", VerifyIncoming: true, VerifyOutgoing: true, VerifyServerHostname: true}
	if name != "" {
		b.CertFile, b.KeyFile = a.Issue(t, name)
	}
	if change != nil {
		change(&b)
	}
	c.TLS.RPC = b
	out, err := NewRPC(c)
	testutil.NoError(t, err)
	return out
}

// handshake connects a dialler with a listener for one protocol; it gives both ends' errors.
func handshake(t *testing.T, from, to *RPC, proto string) (client, server error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer l.Close()
	done := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err != nil {
			done <- err
			return
		}
		defer c.Close()
		cfg := to.Server()
		cfg.NextProtos = []string{protoRaft, "h2"}
		s := tls.Server(c, cfg)
		if err = s.Handshake(); err == nil {
			_, err = s.Write([]byte("."))
		}
		done <- err
	}()
	c, err := net.Dial("tcp", l.Addr().String())
	testutil.NoError(t, err)
	defer c.Close()
	testutil.NoError(t, c.SetDeadline(time.Now().Add(5*time.Second)))
	cfg := from.Client()
	cfg.NextProtos = []string{proto}
	tc := tls.Client(c, cfg)
	client = tc.Handshake()
	if client == nil {
		_, client = tc.Read(make([]byte, 1)) // TLS 1.3 tells of a refused certificate here
	}
	c.Close()
	return client, <-done
}

func TestRPCTLS_WhoMaySpeakWithWhom(t *testing.T) {
	ours, theirs := testutil.NewAuthority(t), testutil.NewAuthority(t)
	server := rpcOf(t, ours, true, "server.dc1.consul", nil)
	remote := rpcOf(t, ours, true, "server.dc2.consul", nil)
	client := rpcOf(t, ours, false, "client.dc1.consul", nil)
	bare := rpcOf(t, ours, false, "", nil)
	stranger := rpcOf(t, theirs, true, "server.dc1.consul", nil)
	open := rpcOf(t, ours, true, "server.dc1.consul", func(c *options.TLSConfig) { c.VerifyIncoming = false })
	for _, x := range []struct {
		name     string
		from, to *RPC
		proto    string
		ok       bool
	}{
		{"server to server, raft", remote, server, protoRaft, true},
		{"client to server", client, server, "h2", true},
		{"client poses as a server, raft", client, server, protoRaft, false},
		{"a server's place is taken by a client", client, rpcOf(t, ours, true, "client.dc1.consul", nil), "h2", false},
		{"another authority's server", stranger, server, "h2", false},
		{"to another authority's server", server, stranger, "h2", false},
		{"no certificate", bare, server, "h2", false},
		{"no certificate, none is demanded", bare, open, "h2", true},
		{"no certificate, none is demanded, raft", bare, open, protoRaft, false},
	} {
		t.Run(x.name, func(t *testing.T) {
			c, s := handshake(t, x.from, x.to, x.proto)
			if ok := c == nil && s == nil; ok != x.ok {
				t.Errorf("connected: %v, client says %v, server says %v", ok, c, s)
			}
		})
	}
}

func TestRPCTLS_Errors(t *testing.T) {
	a := testutil.NewAuthority(t)
	c := loaded(t, "")
	c.TLS.RPC = options.TLSConfig{CAFile: a.CA()}
	_, err := NewRPC(c)
	if err == nil || !strings.Contains(err.Error(), "a server needs cert_file and key_file") {
		t.Errorf("got %v", err)
	}
	c.TLS.RPC.CAFile = "/nowhere"
	if _, err = NewRPC(c); err == nil || !strings.Contains(err.Error(), "tls.internal_rpc: ") || !strings.Contains(err.Error(), "/nowhere") {
		t.Errorf("got %v", err)
	}
	c.TLS.RPC = options.TLSConfig{}
	none, err := NewRPC(c)
	testutil.NoError(t, err)
	testutil.Equal(t, none == nil, true)
}

// TestRPCTLS_Cluster: servers and clients with certificates of an authority work together, and
// go on when the certificates are replaced.
func TestRPCTLS_Cluster(t *testing.T) {
	testcluster.Simulate(t, func(t *testing.T) {
		a := testutil.NewAuthority(t)
		server, client := rpcOf(t, a, true, "server.dc1.consul", nil), rpcOf(t, a, false, "client.dc1.consul", nil)
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1, Disk: true, Configure: func(i int, cfg *store.Config) {
			if cfg.TLS = server; i == 3 {
				cfg.TLS = client
			}
		}})
		c.WaitLeader(15 * time.Second)
		c.WaitVoters(3, 15*time.Second)
		write := func() error { return c.Nodes[3].RegisterOwn("web") }
		testutil.NoError(t, write())
		for _, x := range []*RPC{server, client} { // as a reload does
			name := "server.dc1.consul"
			if x == client {
				name = "client.dc1.consul"
			}
			b := options.TLSConfig{CAFile: a.CA(), MinVersion: "TLSv1_3", VerifyIncoming: true, VerifyOutgoing: true, VerifyServerHostname: true}
			b.CertFile, b.KeyFile = a.Issue(t, name)
			apply, err := x.Prepare(b)
			testutil.NoError(t, err)
			apply()
		}
		c.Restart(3)
		testutil.Eventually(t, 10*time.Second, 20*time.Millisecond, write)
		testutil.Equal(t, c.Nodes[0].LocalMember().Tags["use_tls"], "1")
	})
}

// TestCheckTLS: with enable_agent_tls_for_checks a check shows the agent's certificate.
func TestCheckTLS(t *testing.T) {
	a := testutil.NewAuthority(t)
	cert, key := a.Issue(t, "client.dc1.consul")
	serverTLS := rpcOf(t, a, true, "localhost", nil).Server()
	serverTLS.NextProtos = nil
	l, err := tls.Listen("tcp", "127.0.0.1:0", serverTLS)
	testutil.NoError(t, err)
	defer l.Close()
	shown := make(chan string, 8)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			name := ""
			tc := c.(*tls.Conn)
			if tc.Handshake() == nil && len(tc.ConnectionState().PeerCertificates) > 0 {
				name = tc.ConnectionState().PeerCertificates[0].DNSNames[0]
			}
			c.Close()
			shown <- name
		}
	}()
	for _, on := range []bool{true, false} {
		c := loaded(t, fmt.Sprintf("enable_agent_tls_for_checks: %v", on))
		c.TLS.RPC = options.TLSConfig{CAFile: a.CA(), CertFile: cert, KeyFile: key}
		rpc, err := NewRPC(c)
		testutil.NoError(t, err)
		own, err := ForChecks(c, rpc)
		testutil.NoError(t, err)
		runners := check.NewRunners(check.Config{Logger: testutil.Logger(t), TLS: own})
		r, err := runners.New(&berth.CheckDefinition{ID: "c", CheckTarget: berth.CheckTarget{
			TCP: l.Addr().String(), TCPUseTLS: true, Interval: berth.Duration(time.Second),
		}}, false)
		testutil.NoError(t, err)
		got := r.Run(context.Background())
		want := map[bool]string{true: "passing client.dc1.consul", false: "critical "}[on]
		testutil.Equal(t, got.Status+" "+<-shown, want)
		runners.Close()
	}
}

func loaded(t *testing.T, text string) *options.Config {
	t.Helper()
	c, err := options.Load(options.Sources{Dev: true, Sources: config.Sources{Inline: []string{text}}})
	testutil.NoError(t, err)
	return c
}
