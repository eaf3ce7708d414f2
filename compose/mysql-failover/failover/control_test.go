package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

// lateKeys is an agent at which the primary a has failed. One blocking query for the keys has read them before the
// promotion of b, and responds after it.
type lateKeys struct {
	promoted chan struct{}

	mu       sync.Mutex // guards the rest
	primary  string
	lateSent bool
	writes   []string
}

func (a *lateKeys) RoundTrip(r *http.Request) (*http.Response, error) {
	w, blocks := httptest.NewRecorder(), r.URL.Query().Get("index") == "1"
	w.Header().Set("X-Consul-Index", "1")
	a.mu.Lock()
	primary, keys := a.primary, strings.HasPrefix(r.URL.Path, "/v1/kv/")
	late := blocks && keys && !a.lateSent
	a.lateSent = a.lateSent || late
	a.mu.Unlock()
	if late {
		<-a.promoted
		primary = "a"
	} else if blocks {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	switch {
	case keys:
		_ = json.NewEncoder(w).Encode([]map[string]any{{"Key": "primary", "Value": []byte(primary)}})
	case r.URL.Path == "/v1/txn":
		body, _ := io.ReadAll(r.Body)
		a.write(string(body))
	default:
		_, _ = fmt.Fprint(w, `[{"Service": {"ID": "b", "Address": "10.0.0.2", "Port": 3306}}]`)
	}
	return w.Result(), nil
}

func (a *lateKeys) write(txn string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case strings.Contains(txn, `"Key":"primary"`):
		if a.writes = append(a.writes, "install"); a.primary == "a" {
			a.primary = "b"
			close(a.promoted)
		}
	case strings.Contains(txn, `"Verb":"delete"`):
		a.writes = append(a.writes, "withdraw")
	}
}

func TestLead_ALateWatchDoesNotUndoAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		agent := &lateKeys{primary: "a", promoted: make(chan struct{})}
		c := &controller{
			cfg: config{promote: "true", demote: "true", hookTimeout: time.Hour, grace: time.Second},
			api: &api{base: "http://agent", http: &http.Client{Transport: agent}}, log: slog.New(slog.DiscardHandler),
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		testutil.NoError(t, c.lead(ctx))
		testutil.Equal(t, agent.writes, []string{"withdraw", "install"})
	})
}
