package httpapi_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

// withOpenFiles runs a server that may open 16 files: 8 connections, 6 of them with blocking queries.
// send opens a connection and writes to it.
func withOpenFiles(t *testing.T, client func(send func(text string) net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t)
		h.want("PUT", "/v1/kv/large", strings.Repeat("v", 100_000), 200, "true")
		p := &pipes{conns: make(chan net.Conn), done: make(chan struct{})}
		h.srv.LimitOpenFiles(16)
		h.srv.ServeOn(p)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- h.srv.Run(ctx) }()
		var conns []net.Conn
		client(func(text string) net.Conn {
			ours, theirs := net.Pipe()
			conns = append(conns, ours)
			p.conns <- theirs
			_, err := io.WriteString(ours, text)
			testutil.NoError(t, err)
			synctest.Wait()
			return ours
		})
		for _, c := range conns {
			c.Close()
		}
		cancel()
		testutil.NoError(t, <-ended)
	})
}

func wantResponse(t *testing.T, conn net.Conn, status int, text string) {
	t.Helper()
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	testutil.NoError(t, err)
	body, err := io.ReadAll(resp.Body)
	testutil.NoError(t, err)
	if resp.StatusCode != status || !strings.Contains(string(body), text) {
		t.Fatalf("got %d %q, want %d with %q", resp.StatusCode, body, status, text)
	}
}

const (
	blockingQuery = "GET /v1/kv/k?index=9999&wait=1m HTTP/1.1\r\nHost: x\r\n\r\n"
	shortRequest  = "GET /v1/status/leader HTTP/1.1\r\nHost: x\r\n\r\n"
)

func TestDescriptors_BlockingQueriesLeaveRoom(t *testing.T) {
	withOpenFiles(t, func(send func(string) net.Conn) {
		var waiting []net.Conn
		for range 6 {
			waiting = append(waiting, send(blockingQuery))
		}
		for _, request := range []string{blockingQuery, "GET /v1/agent/monitor HTTP/1.1\r\nHost: x\r\n\r\n"} {
			wantResponse(t, send(request), 429, "the limit is 6, because this agent may open 16 files")
			synctest.Wait()
		}
		for range 5 { // each leaves an idle connection, which a later one replaces
			time.Sleep(6 * time.Second)
			wantResponse(t, send(shortRequest), 200, "")
		}
		for _, conn := range waiting {
			wantResponse(t, conn, 404, "")
		}
		time.Sleep(time.Second)
		wantResponse(t, send(blockingQuery), 404, "")
	})
}

func TestDescriptors_SlowClientsAreReplaced(t *testing.T) {
	for _, slow := range []string{
		"GET /v1/kv/large HTTP/1.1\r\nHost: x\r\n\r\n",
		"PUT /v1/kv/k HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nhalf",
	} {
		withOpenFiles(t, func(send func(string) net.Conn) {
			for range 8 {
				send(slow)
			}
			time.Sleep(time.Second)
			wantResponse(t, send(shortRequest), 429, "Too many connections: the limit is 8")
			time.Sleep(5 * time.Second)
			wantResponse(t, send(shortRequest), 200, "")
		})
	}
}
