package clitoken

import (
	"context"
	"fmt"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"berth"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

// servers issue one secret. While it is empty they have no leader.
type servers struct {
	secret  atomic.Value
	changed signal.Broadcast
	revoked bool
}

func (s *servers) CLIToken(context.Context, string) (string, error) {
	if secret, _ := s.secret.Load().(string); secret != "" {
		return secret, nil
	}
	return "", berth.ErrNoLeader
}

func (*servers) WANToken(_ context.Context, local string, wait bool) string {
	return fmt.Sprint("wan of ", local, ", wait ", wait)
}

func (s *servers) EndCLIToken(context.Context) error { s.revoked = true; return nil }
func (s *servers) RightsChanged() <-chan struct{}    { return s.changed.Wait() }
func (s *servers) LeaderChanged() <-chan struct{}    { return s.changed.Wait() }

func load(t *testing.T, dir, secret string, server bool) (*Token, *servers) {
	s := new(servers)
	s.secret.Store(secret)
	return Load(Config{Log: testutil.Logger(t), DataDir: dir, Datacenter: "dc1", Server: server, Issuer: s, Cluster: s}), s
}

func forRead(token *Token) string {
	return token.ForRequest(httptest.NewRequest("GET", "/v1/kv/a", nil))
}

func TestKeep_SavesEachTokenForAStartWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		token, s := load(t, dir, "", false)
		go token.Keep(t.Context())
		synctest.Wait()
		testutil.Equal(t, []bool{token.Ready(false), token.Ready(true)}, []bool{false, true})
		for _, secret := range []string{"first", "replacement"} {
			s.secret.Store(secret)
			s.changed.Fire()
			synctest.Wait()
			restarted, _ := load(t, dir, "", false)
			testutil.Equal(t, forRead(restarted), secret)
		}
	})
}

func TestForRequest_IsValidWhereTheRequestRuns(t *testing.T) {
	for _, c := range []struct {
		server            bool
		method, url, want string
	}{
		{false, "GET", "/v1/kv/a?dc=dc1", "s"},
		{false, "GET", "/v1/kv/a?dc=dc2", "wan of s, wait true"},
		{true, "GET", "/v1/acl/tokens", "wan of s, wait false"},
		{true, "PUT", "/v1/acl/token", "wan of s, wait true"},
	} {
		token, _ := load(t, t.TempDir(), "s", c.server)
		testutil.Equal(t, token.ForRequest(httptest.NewRequest(c.method, c.url, nil)), c.want)
	}
}

func TestRevokeIfLeaving_SparesTheTokenAtAShutdown(t *testing.T) {
	token, s := load(t, t.TempDir(), "s", false)
	token.RevokeIfLeaving(t.Context())
	testutil.Equal(t, []any{s.revoked, forRead(token)}, []any{false, "s"})
	token.MarkLeaving()
	token.RevokeIfLeaving(t.Context())
	s.secret.Store("replacement")
	testutil.Equal(t, []any{s.revoked, forRead(token)}, []any{true, "s"})
}
