package reach

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/transport"
)

// BenchmarkAgents_500Hosts has 500 agents at one server answer with the report of 20 containers each, all at the same time.
func BenchmarkAgents_500Hosts(b *testing.B) {
	const hosts = 500
	quiet := slog.New(slog.DiscardHandler)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(b, err)
	var agents Agents
	mux := http.NewServeMux()
	mux.HandleFunc(PathRequests, agents.ServeRequests)
	mux.HandleFunc(PathAnswer, agents.ServeAnswer)
	server := transport.New(transport.Config{Logger: quiet, Listener: listener})
	ctx, cancel := context.WithCancel(b.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = server.Serve(ctx, mux) })
	report := strings.Repeat("x", 20*1000)
	for i := range hosts {
		own := transport.New(transport.Config{Logger: quiet})
		a := &Agent{
			Log: quiet, Node: fmt.Sprint("n", i), Pick: func(string) string { return listener.Addr().String() }, Changed: func() <-chan struct{} { return nil },
			Send: own.RoundTrip, API: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, report) }),
		}
		running.Go(func() { _ = a.Run(ctx); own.Close() })
	}
	for i := range hosts {
		agents.Await(ctx, fmt.Sprint("n", i))
	}
	var slowest time.Duration
	for b.Loop() {
		began := time.Now()
		var asked sync.WaitGroup
		for i := range hosts {
			asked.Go(func() {
				r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/agent/explain", nil)
				if resp, err := agents.Ask(fmt.Sprint("n", i), r, nil); err != nil || resp.ContentLength != int64(len(report)) {
					b.Errorf("n%d: %v %v", i, resp, err)
				}
			})
		}
		asked.Wait()
		slowest = max(slowest, time.Since(began))
	}
	b.ReportMetric(float64(slowest.Milliseconds()), "ms/slowest")
	cancel()
	running.Wait()
}
