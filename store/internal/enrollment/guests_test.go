package enrollment

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/internal/featuretest"
)

// leader answers from its own state.
type leader struct {
	*featuretest.Store
	Router
}

func (leader) ACLMode() string { return berth.ACLDeny }

func (l leader) TokenIndex(_ context.Context, hash string) (uint64, error) {
	if l.State().Read().TokenByHash(hash) == nil {
		return 0, nil
	}
	return l.State().Index(), nil
}

// listen lets hosts in at a server, whose port responds to members with 418.
func listen(a *featuretest.Agent) {
	a.Directory.Home.Set("HIJ3APWHAZX4ZIJMECHCEUK23K")
	a.Mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	l := leader{Store: a.Store}
	Listen(Config{Logger: a.Logger, Self: a.Self, Directory: a.Directory, RPC: a.RPC, Credentials: a.Credentials, Store: l, Router: l})
}

// issue stores an ACL token that lives for this long, and returns the join token from it.
func issue(t *testing.T, a *featuretest.Agent, description string, life time.Duration) jointoken.Token {
	t.Helper()
	issuer := jointoken.Issuer{Cluster: a.Directory.Home.ID(), Accessor: berth.NewUUID(), SecretID: berth.NewUUID()}
	_, err := a.Store.Propose(t.Context(), &command.ACL{Op: &berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{
		AccessorID: issuer.Accessor, SecretID: issuer.SecretID, Description: description, Local: true,
		Created: time.Now().Add(-time.Hour).UnixNano(), Expires: time.Now().Add(life).UnixNano(),
	}}})
	testutil.NoError(t, err)
	token, err := issuer.Token([]netip.AddrPort{netip.MustParseAddrPort(a.Self.Addr)}, time.Now().Add(life))
	testutil.NoError(t, err)
	return token
}

func TestJoinToken_EndsWhenRevokedOrExpired(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 1, Prepare: listen}, func(t *testing.T, agents []*featuretest.Agent) {
		a := agents[0]
		refused := func(token jointoken.Token, text string) {
			t.Helper()
			_, _, err := enroll.Enroll(t.Context(), token, enroll.Request{Node: "new"})
			if !errors.Is(err, enroll.ErrRefused) || !strings.Contains(err.Error(), text) {
				t.Errorf("want a refusal with %q, got %v", text, err)
			}
		}
		refused(issue(t, a, jointoken.Description, -time.Second), "expired at")
		refused(issue(t, a, "some program", time.Hour), "revoked")

		token := issue(t, a, jointoken.Description, time.Hour)
		got, _, err := enroll.Enroll(t.Context(), token, enroll.Request{Node: "n0"})
		testutil.NoError(t, err)
		if !slices.Equal(got.Keys, []string{featuretest.Key}) || got.Namesake != a.Self.AdvertiseAddr {
			t.Errorf("%+v", got)
		}
		revoke := berth.ACLOp{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: token.ID()}}
		_, err = a.Store.Propose(t.Context(), &command.ACL{Op: &revoke})
		testutil.NoError(t, err)
		refused(token, "revoked")
	})
}

func TestJoinToken_ReachesOnlyEnrollment(t *testing.T) {
	featuretest.Run(t, featuretest.Options{Servers: 1, Prepare: listen}, func(t *testing.T, agents []*featuretest.Agent) {
		a := agents[0]
		token := issue(t, a, jointoken.Description, time.Hour)
		config, err := token.ClientTLS()
		testutil.NoError(t, err)
		post := func(config *tls.Config, path, body string) (int, error) {
			transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true, DialContext: a.RPC.Network.DialContext}
			defer transport.CloseIdleConnections()
			url := "https://" + a.Self.Addr + path
			resp, err := (&http.Client{Transport: transport}).Post(url, "", strings.NewReader(body))
			if err != nil {
				return 0, err
			}
			return resp.StatusCode, resp.Body.Close()
		}
		for _, r := range []struct {
			path, body string
			want       int
		}{
			{enroll.PathEnroll, "{}", 200},
			{"/v1/kv/x", "", 404},
			{"/internal/store/propose", "", 404},
			{"/internal/store/cli-token", "", 404},
			{enroll.PathEnroll, `{"Node":"` + strings.Repeat("x", enroll.MaxRequest) + `"}`, 400},
			{enroll.PathProbe, `{"Addr":"` + a.Self.AdvertiseAddr + `","TCP":[18300,18300,18300,18300]}`, 400},
		} {
			if status, err := post(config.Clone(), r.path, r.body); status != r.want {
				t.Errorf("%s: %d, want %d: %v", r.path, status, r.want, err)
			}
		}

		onlyID := config.Clone()
		onlyID.Certificates = nil
		if status, err := post(onlyID, enroll.PathEnroll, "{}"); err == nil {
			t.Errorf("without the secret: %d", status)
		}
		asMember := config.Clone()
		asMember.ServerName, asMember.VerifyConnection = "agent.berth.internal", nil
		if status, err := post(asMember, "/v1/kv/x", ""); err == nil {
			t.Errorf("as a member: %d", status)
		}
		raft := config.Clone()
		raft.NextProtos = []string{"berth-raft"}
		conn, err := a.RPC.Network.DialContext(t.Context(), "tcp", a.Self.Addr)
		testutil.NoError(t, err)
		defer func() { _ = conn.Close() }()
		if tls.Client(conn, raft).Handshake() == nil {
			t.Error("a guest may speak raft")
		}
	})
}
