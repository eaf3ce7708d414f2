package rpcmux

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

// wire is the server's end of a connection. While held, it delivers nothing.
type wire struct {
	net.Conn
	held    atomic.Bool
	release chan struct{}
}

func (w *wire) Write(p []byte) (int, error) {
	if w.held.Load() {
		<-w.release
	}
	return w.Conn.Write(p)
}

type pair struct {
	*Client
	wire   *wire
	goAway chan struct{}
}

func connect(t *testing.T, h http.HandlerFunc) *pair {
	near, far := net.Pipe()
	p := &pair{wire: &wire{Conn: far, release: make(chan struct{})}, goAway: make(chan struct{})}
	var ends sync.WaitGroup
	t.Cleanup(ends.Wait)
	ends.Go(func() { Serve(t.Context(), p.wire, h, p.goAway, slog.New(slog.DiscardHandler)) })
	var err error
	p.Client, err = NewClient(t.Context(), near, time.Second)
	testutil.NoError(t, err)
	ends.Go(p.Run)
	return p
}

func (p *pair) open(ctx context.Context, path, body string) (*http.Response, error) {
	req, _ := http.NewRequestWithContext(ctx, http.MethodPut, "http://peer"+path, nil)
	req.Header = http.Header{"x-lower": {"a", "", "b"}}
	return p.RoundTrip(req, []byte(body))
}

func (p *pair) put(ctx context.Context, path, body string) (string, error) {
	resp, err := p.open(ctx, path, body)
	if err != nil {
		return "", err
	}
	b, err := io.ReadAll(resp.Body)
	return string(b), errors.Join(err, resp.Body.Close())
}

// begin starts a request, and returns when all goroutines wait.
func (p *pair) begin(ctx context.Context, path string) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := p.put(ctx, path, "")
		done <- err
	}()
	synctest.Wait()
	return done
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestEachCallerGetsItsOwnResponse(t *testing.T) {
	p := connect(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header()["X-Seen"] = append([]string{r.Method, r.Host, r.URL.String()}, r.Header["X-Lower"]...)
		w.WriteHeader(http.StatusConflict)
		_, _ = w.Write(bytes.Repeat(body, len(body)))
	})
	var callers sync.WaitGroup
	for i := range 50 {
		callers.Go(func() {
			path, body := fmt.Sprintf("/a//b%%2F../%d?x=%%00", i), strings.Repeat(fmt.Sprint(i, "\x00\xff"), 5*i)
			resp, err := p.open(t.Context(), path, body)
			if err != nil {
				t.Error(err)
				return
			}
			got, err := io.ReadAll(resp.Body)
			if err != nil || resp.StatusCode != http.StatusConflict || string(got) != strings.Repeat(body, len(body)) {
				t.Errorf("call %d: status %d, %d bytes, %v", i, resp.StatusCode, len(got), err)
			}
			testutil.Equal(t, resp.Header["X-Seen"], []string{"PUT", "peer", path, "a", "", "b"})
		})
	}
	callers.Wait()
	_, err := p.put(t.Context(), "/", strings.Repeat("x", maxRequest))
	wantError(t, err, ErrNotSent)
}

func TestASlowReaderHoldsUpOnlyItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		written := make(chan int, 1)
		p := connect(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/large" {
				n, _ := w.Write(make([]byte, 10*window*pieceSize))
				written <- n
			}
		})
		unread, err := p.open(t.Context(), "/large", "")
		testutil.NoError(t, err)
		time.Sleep(time.Minute)
		testutil.NoError(t, <-p.begin(t.Context(), "/small"))
		testutil.NoError(t, unread.Body.Close())
		if n := <-written; n > (window+2)*pieceSize {
			t.Errorf("%d bytes were sent to a client that read none", n)
		}
	})
}

func TestACallerThatGivesUpEndsItsHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended atomic.Bool
		p := connect(t, func(_ http.ResponseWriter, r *http.Request) {
			<-r.Context().Done()
			ended.Store(true)
		})
		ctx, cancel := context.WithCancel(t.Context())
		done := p.begin(ctx, "/")
		cancel()
		wantError(t, <-done, context.Canceled)
		synctest.Wait()
		testutil.Equal(t, ended.Load(), true)
	})
}

func TestABrokenResponseNeverLooksCompleteOrUnsent(t *testing.T) {
	for name, cut := range map[string]func(*pair){
		"panic":  func(*pair) { panic("a bug") },
		"closed": func(p *pair) { _ = p.wire.Close() },
		"silent": func(p *pair) { p.wire.held.Store(true) },
	} {
		for _, size := range []int{0, 2 * pieceSize} {
			synctest.Test(t, func(t *testing.T) {
				var p *pair
				p = connect(t, func(w http.ResponseWriter, _ *http.Request) {
					_, _ = w.Write(make([]byte, size))
					synctest.Wait()
					cut(p)
				})
				defer close(p.wire.release)
				if _, err := p.put(t.Context(), "/", ""); err == nil || errors.Is(err, ErrNotSent) {
					t.Errorf("%s after %d bytes: %v", name, size, err)
				}
			})
		}
	}
}

func TestGoAwayFinishesAcceptedCallsAndRunsNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ran atomic.Int32
		p := connect(t, func(http.ResponseWriter, *http.Request) {
			ran.Add(1)
			time.Sleep(time.Minute)
		})
		accepted := p.begin(t.Context(), "/")
		p.wire.held.Store(true)
		close(p.goAway)
		synctest.Wait()
		crossed := p.begin(t.Context(), "/")
		close(p.wire.release)
		wantError(t, <-crossed, ErrNotSent)
		wantError(t, <-p.begin(t.Context(), "/"), ErrNotSent)
		testutil.NoError(t, <-accepted)
		testutil.Equal(t, ran.Load(), int32(1))
	})
}

func TestAnIdleConnectionCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t, func(http.ResponseWriter, *http.Request) {})
		time.Sleep((idleTicks + 2) * tick)
		_, err := p.wire.Write([]byte{0})
		wantError(t, err, io.ErrClosedPipe)
		wantError(t, <-p.begin(t.Context(), "/"), ErrNotSent)
	})
}

func FuzzMessage(f *testing.F) {
	request := append(appendHead(nil, http.Header{"A": {"b", "c"}}, "PUT", "/v1/kv/a?cas=1", "host"), "body"...)
	f.Add(appendFrame(nil, frame{kindRequest, 1, request}))
	f.Add(appendFrame(nil, frame{kindRequest, 1, []byte{0, 0, 0, 2, 0xff, 0xff}}))
	f.Fuzz(func(t *testing.T, data []byte) {
		fr, err := readFrame(bufio.NewReader(bytes.NewReader(data)), maxRequest)
		if err != nil {
			return
		}
		first, header, body, err := parseMessage(fr.payload, 3)
		if err != nil {
			return
		}
		first2, header2, body2, err := parseMessage(append(appendHead(nil, header, first...), body...), 3)
		testutil.NoError(t, err)
		testutil.Equal(t, []any{first2, header2, body2}, []any{first, header, body})
	})
}
