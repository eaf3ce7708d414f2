package registry

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

// sinkAt makes a Sink with one container's service, for an agent that answers by h. log has what the Sink logs.
func sinkAt(t *testing.T, h http.HandlerFunc) (s *Sink, log *bytes.Buffer) {
	agent := httptest.NewServer(h)
	t.Cleanup(agent.Close)
	log = new(bytes.Buffer)
	api := client.New(new(client.Flags), func(names ...string) string {
		if names[0] == "BERTH_HTTP_ADDR" {
			return agent.URL
		}
		return ""
	})
	s = New(Config{Logger: slog.New(slog.NewTextHandler(log, nil)), Agent: api, Node: "docker1", Resync: time.Hour, Retry: time.Hour})
	testutil.NoError(t, s.Replace("", []berth.ServiceDefinition{{ID: "docker1:web:80", Name: "web", Meta: map[string]string{berth.MetaEngine: "E1"}}}))
	return s, log
}

// A token with service:write alone may not read /v1/agent/self. The services of an agent that watches the same engine stay its own.
func TestCompare_SameEngineWithoutAgentRead(t *testing.T) {
	s, log := sinkAt(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/agent/self":
			http.Error(w, "Permission denied", http.StatusForbidden)
		case "/v1/agent/services":
			fmt.Fprintf(w, `{"docker1:web:80": {"Meta": {%q: "E1"}}}`, berth.MetaEngine)
		case "/v1/agent/checks":
			fmt.Fprint(w, "{}")
		default:
			t.Errorf("unexpected request %s %s", r.Method, r.URL.Path)
		}
	})
	testutil.NoError(t, s.Compare(t.Context(), true))
	if !strings.Contains(log.String(), "watches this Docker engine itself") {
		t.Errorf("log: %s", log)
	}
}

func TestConnect_AgentHangs(t *testing.T) {
	t.Parallel()
	s, log := sinkAt(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := s.Connect(ctx, 0); err == nil || ctx.Err() != nil {
		t.Errorf("error %v, log: %s", err, log)
	}
}

func TestWarn_WrongToken(t *testing.T) {
	s, log := sinkAt(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "ACL not found", http.StatusForbidden) })
	s.warn(s.Compare(t.Context(), false))
	if text := log.String(); strings.Contains(text, "does not answer") || strings.Count(text, "ACL not found") != 1 {
		t.Errorf("log: %s", text)
	}
}

// As long as registrator itself, or a second berth registrator with other options, runs beside this one, both write the same IDs.
func TestCompare_AnotherRegistrator(t *testing.T) {
	s, log := sinkAt(t, func(w http.ResponseWriter, r *http.Request) {
		text := "{}"
		if r.URL.Path == "/v1/agent/services" {
			text = `{"docker1:web:80": {"Meta": {}}}`
		}
		fmt.Fprint(w, text)
	})
	for compared, want := range []int{0, 1, 1} {
		testutil.NoError(t, s.Compare(t.Context(), false))
		if n := strings.Count(log.String(), "another program registers services"); n != want {
			t.Errorf("comparison %d: %d lines, want %d: %s", compared, n, want, log)
		}
	}
}

// Two hosts with the same name at one agent leave each other's services alone. Those of a former run are removed.
func TestCompare_HostsWithTheSameName(t *testing.T) {
	listed, removed := "docker1:old:80", ""
	s, log := sinkAt(t, func(w http.ResponseWriter, r *http.Request) {
		text := "{}"
		if r.URL.Path == "/v1/agent/services" {
			text = fmt.Sprintf(`{%q: {"Meta": {%q: "docker1/1"}}}`, listed, metaOwner)
		}
		if id, ok := strings.CutPrefix(r.URL.Path, "/v1/agent/service/deregister/"); ok {
			removed += id
		}
		fmt.Fprint(w, text)
	})
	testutil.NoError(t, s.Compare(t.Context(), false))
	listed = "docker1:other:80"
	testutil.NoError(t, s.Compare(t.Context(), false))
	testutil.Equal(t, removed, "docker1:old:80")
	if !strings.Contains(log.String(), "give each host a name of its own") {
		t.Errorf("log: %s", log)
	}
}

func TestTrouble_TokenMayNotWrite(t *testing.T) {
	s, _ := sinkAt(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			http.Error(w, "Permission denied", http.StatusForbidden)
			return
		}
		fmt.Fprint(w, "{}")
	})
	testutil.NoError(t, s.Trouble(t.Context()))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- s.Run(ctx) }()
	testutil.Eventually(t, time.Minute, 5*time.Millisecond, func() error {
		if err := s.Trouble(ctx); !client.HasStatus(err, http.StatusForbidden) {
			return fmt.Errorf("the trouble is %v", err)
		}
		return nil
	})
	cancel()
	testutil.NoError(t, <-done)
}

func TestCompare_AnAgentWithoutAcceptedStatuses(t *testing.T) {
	s, log := sinkAt(t, func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); bytes.Contains(body, []byte(`"AcceptStatus":["401"]`)) {
			http.Error(w, `Request decode failed: json: unknown field "AcceptStatus"`, http.StatusBadRequest)
			return
		}
		_, _ = fmt.Fprint(w, "{}")
	})
	checks := []*berth.CheckDefinition{{ID: "service:web", AcceptStatus: berth.StatusList{"401"}}}
	testutil.NoError(t, s.Replace("", []berth.ServiceDefinition{{ID: "web", Name: "web", Checks: checks}}))
	testutil.NoError(t, s.Compare(t.Context(), false))
	if !strings.Contains(log.String(), "upgrade it, or remove that setting") {
		t.Errorf("log: %s", log)
	}
}

// At berth's agent, deregistering the former spelling would remove the new instance. Consul's agent keeps both.
func TestCompare_AnotherSpellingOfAWantedID(t *testing.T) {
	entry := func(id string) string { return fmt.Sprintf(`%q: {"Meta": {%q: "docker1/1"}}`, id, metaOwner) }
	former := entry("docker1:WEB:80")
	for listed, want := range map[string]string{former: "", former + "," + entry("docker1:web:80"): "docker1:WEB:80"} {
		removed := ""
		s, _ := sinkAt(t, func(w http.ResponseWriter, r *http.Request) {
			if id, ok := strings.CutPrefix(r.URL.Path, "/v1/agent/service/deregister/"); ok {
				removed += id
			}
			if r.URL.Path == "/v1/agent/services" {
				fmt.Fprint(w, "{"+listed+"}")
			} else {
				fmt.Fprint(w, "{}")
			}
		})
		testutil.NoError(t, s.Compare(t.Context(), false))
		testutil.Equal(t, removed, want)
	}
}
