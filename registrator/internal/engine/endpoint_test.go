package engine

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestCurrentContext_AsSaved(t *testing.T) {
	testutil.AsSaved(t, "{\n  \"currentContext\": \"remote\"\n}\n", func(t *testing.T, saved string) {
		dir := t.TempDir()
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(saved), 0o600))
		env := map[string]string{"DOCKER_CONFIG": dir}
		cfg := &Options{Getenv: func(name string) string { return env[name] }}
		testutil.Equal(t, currentContext(cfg), "remote")
	})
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
			cfg := Options{Host: tc.engine, Getenv: func(k string) string { return tc.env[k] }}
			ep, err := findEndpoint(&cfg)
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
