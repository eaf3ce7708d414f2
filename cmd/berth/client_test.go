package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// The environment variables for the agent's address mean the same as for Consul's clients.
func TestClient_Environment(t *testing.T) {
	var path, authorization string
	a := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path, authorization = r.URL.Path, r.Header.Get("Authorization")
		_, _ = w.Write([]byte(`"10.0.0.1:8300"`))
	}))
	defer a.Close()
	host := a.Listener.Addr().String()
	basic := func(user, password string) string {
		r := &http.Request{Header: http.Header{}}
		r.SetBasicAuth(user, password)
		return r.Header.Get("Authorization")
	}
	for name, x := range map[string]struct {
		vars                []string
		path, authorization string
	}{
		"plain":                 {[]string{"CONSUL_HTTP_ADDR=" + host}, "/v1/status/leader", ""},
		"trailing slash":        {[]string{"CONSUL_HTTP_ADDR=http://" + host + "/"}, "/v1/status/leader", ""},
		"path":                  {[]string{"CONSUL_HTTP_ADDR=http://" + host + "/some/where/"}, "/some/where/v1/status/leader", ""},
		"blanks, upper case":    {[]string{"CONSUL_HTTP_ADDR= HTTP://" + host + " "}, "/v1/status/leader", ""},
		"user and password":     {[]string{"CONSUL_HTTP_ADDR=" + host, "CONSUL_HTTP_AUTH=me:a:b"}, "/v1/status/leader", basic("me", "a:b")},
		"user alone":            {[]string{"CONSUL_HTTP_ADDR=" + host, "CONSUL_HTTP_AUTH=me"}, "/v1/status/leader", basic("me", "")},
		"in the address":        {[]string{"CONSUL_HTTP_ADDR=http://me:pw@" + host}, "/v1/status/leader", basic("me", "pw")},
		"variables, not in URL": {[]string{"CONSUL_HTTP_ADDR=http://me:pw@" + host, "BERTH_HTTP_AUTH=you:x"}, "/v1/status/leader", basic("you", "x")},
	} {
		t.Run(name, func(t *testing.T) {
			c := clientFor(x.vars...)
			var leader string
			testutil.NoError(t, c.Get(t.Context(), "/v1/status/leader", nil, &leader))
			testutil.Equal(t, path, x.path)
			testutil.Equal(t, authorization, x.authorization)
		})
	}
}

// When TLS is required, no token is sent without it, even if the address begins with http://.
func TestClient_TLSAskedForIsTLS(t *testing.T) {
	asked := false
	a := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { asked = true }))
	defer a.Close()
	r := berthCommand(t, []string{"CONSUL_HTTP_ADDR=" + a.URL, "CONSUL_HTTP_SSL=true", "CONSUL_HTTP_TOKEN=secret"}, "", "kv", "get", "x")
	if asked || r.status == 0 || !strings.Contains(r.stderr, "HTTPS") {
		t.Errorf("asked in the clear: %v; status %d, %q", asked, r.status, r.stderr)
	}
}

// Who gets less than there is must learn of that.
func TestClient_SaysThatEntriesAreMissing(t *testing.T) {
	a := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Consul-Default-Acl-Policy", "deny")
		if r.Header.Get("X-Consul-Token") != "" {
			w.Header().Set("X-Consul-Results-Filtered-By-Acls", "true")
		}
		_, _ = w.Write([]byte(`[]`))
	}))
	defer a.Close()
	for _, command := range [][]string{{"members"}, {"catalog", "nodes"}, {"explain", "web"}, {"explain", "-node", "h"}} {
		if r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.URL}, "", command...); !strings.Contains(r.stderr, "The request had no token") {
			t.Errorf("%s without a token: %+v", command, r)
		}
		r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.URL, "BERTH_HTTP_TOKEN=x"}, "", command...)
		if !strings.Contains(r.stderr, "Warning: entries are missing that the token may not read\n") || strings.Contains(r.stderr, "had no token") {
			t.Errorf("%s with a token: %+v", command, r)
		}
	}
}

func TestClient_NoPasswordInMessages(t *testing.T) {
	for _, addr := range []string{"http://me:s3cret@127.0.0.1:1", "me:s3cret@127.0.0.1:1", "ftp://me:s3cret@x", "http://me:s3cret@bad host"} {
		r := berthCommand(t, []string{"CONSUL_HTTP_ADDR=" + addr}, "", "kv", "get", "x")
		if r.status == 0 || strings.Contains(r.stderr+r.stdout, "s3cret") || !strings.Contains(r.stderr, "me@") {
			t.Errorf("%s: status %d, %q", addr, r.status, r.stderr+r.stdout)
		}
	}
}

// The token comes from flags, then from variables; a file comes before a token beside it.
func TestClient_Token(t *testing.T) {
	var token string
	a := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/status/leader" {
			http.NotFound(w, r)
			return
		}
		token = r.Header.Get("X-Consul-Token")
		w.Header().Set("X-Berth-Warning", `service "" matches nothing`)
		_, _ = w.Write([]byte(`"x"`))
	}))
	defer a.Close()
	file := filepath.Join(t.TempDir(), "token")
	testutil.NoError(t, os.WriteFile(file, []byte("of-file\n"), 0o600))
	for name, x := range map[string]struct {
		vars, args []string
		want       string
	}{
		"none":              {nil, nil, ""},
		"berth's variable":  {[]string{"CONSUL_HTTP_TOKEN=consul", "BERTH_HTTP_TOKEN=berth"}, nil, "berth"},
		"consul's variable": {[]string{"CONSUL_HTTP_TOKEN=consul"}, nil, "consul"},
		"berth's file":      {[]string{"BERTH_HTTP_TOKEN_FILE=" + file}, nil, "of-file"},
		"consul's file":     {[]string{"CONSUL_HTTP_TOKEN_FILE=" + file, "CONSUL_HTTP_TOKEN=consul"}, nil, "of-file"},
		"flag":              {[]string{"BERTH_HTTP_TOKEN_FILE=" + file}, []string{"-token", "flag"}, "flag"},
		"file as flag":      {[]string{"BERTH_HTTP_TOKEN=berth"}, []string{"-token-file", file}, "of-file"},
	} {
		t.Run(name, func(t *testing.T) {
			r := berthCommand(t, append(x.vars, "BERTH_HTTP_ADDR="+a.URL), "", append([]string{"health"}, x.args...)...)
			testutil.Equal(t, token, x.want)
			testutil.Equal(t, r.stderr, "Warning: service \"\" matches nothing\n")
		})
	}
}
