package reach

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

// A server of an older version is asked once a minute, and the log says so once.
func TestAgent_ServersOfAnOlderVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour-time.Second)
		defer cancel()
		var log strings.Builder
		asked := 0
		a := &Agent{
			Log: slog.New(slog.NewTextHandler(&log, nil)), Node: "n1",
			Pick: func(string) string { return "old:8300" }, Changed: func() <-chan struct{} { return nil },
			Send: func(*http.Request) (*http.Response, error) {
				asked++
				return failure(http.StatusNotFound, "404 page not found"), nil
			},
		}
		testutil.NoError(t, a.Run(ctx))
		testutil.Equal(t, [2]int{asked, strings.Count(log.String(), "\n")}, [2]int{60, 1})
	})
}

// desk is a server with Agents.
type desk struct {
	Agents
	*httptest.Server
}

func newDesk(t *testing.T) *desk {
	d := &desk{}
	mux := http.NewServeMux()
	mux.HandleFunc(PathRequests, d.ServeRequests)
	mux.HandleFunc(PathAnswer, d.ServeAnswer)
	d.Server = httptest.NewServer(mux)
	t.Cleanup(func() { d.Agents.Close(); d.Server.Close() })
	return d
}

func (d *desk) addr() string { return d.Listener.Addr().String() }

// ask returns status and body of the agent's answer, or the error.
func (d *desk) ask(t *testing.T, method, path, body string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if !d.Await(ctx, "N1") {
		t.Fatal("the agent does not come")
	}
	resp, err := d.Ask("n1", httptest.NewRequestWithContext(ctx, method, path, nil), []byte(body))
	if err != nil {
		return err.Error()
	}
	text, err := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.StatusCode, " ", string(text), err)
}

func TestAgent_Answers(t *testing.T) {
	first, second := newDesk(t), newDesk(t)
	hangs := make(chan struct{})
	var ended atomic.Bool
	api := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/panic":
			panic("as a bug does")
		case "/long":
			_, _ = w.Write(make([]byte, maxAnswer+1))
		case "/hang":
			close(hangs)
			<-r.Context().Done()
			ended.Store(true)
		default:
			body, _ := io.ReadAll(r.Body)
			w.WriteHeader(http.StatusTeapot)
			fmt.Fprintf(w, "%s %s %s%v", r.Method, r.URL.RequestURI(), body, r.Header[headerID])
		}
	})
	a := &Agent{
		Log: testutil.Logger(t), Node: "n1", API: api, Changed: func() <-chan struct{} { return nil }, Send: http.DefaultTransport.RoundTrip,
		Pick: func(avoid string) string {
			if avoid == first.addr() {
				return second.addr()
			}
			return first.addr()
		},
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error)
	go func() { done <- a.Run(ctx) }()

	testutil.Equal(t, first.ask(t, "PUT", "/v1/a%2Fb//c?x=%20", "body"), "418 PUT /v1/a%2Fb//c?x=%20 body[]<nil>")
	testutil.Equal(t, first.ask(t, "GET", "/v1/x", ""), "418 GET /v1/x []<nil>")
	testutil.Equal(t, first.ask(t, "GET", "/panic", ""), "500 the answer of n1 broke off<nil>")
	testutil.Equal(t, first.ask(t, "GET", "/long", ""), fmt.Sprintf("500 the answer of n1 is longer than %d bytes<nil>", maxAnswer))

	first.Agents.Close() // its server stops
	testutil.Equal(t, second.ask(t, "GET", "/v1/x", ""), "418 GET /v1/x []<nil>")
	testutil.Equal(t, first.Has("n1"), false)
	_, err := first.Ask("n1", httptest.NewRequest("GET", "/", nil), nil)
	testutil.Equal(t, errors.Is(err, ErrNotTaken), true)

	go func() { // the agent ends while it runs a request
		<-hangs
		cancel()
	}()
	testutil.Equal(t, second.ask(t, "GET", "/hang", ""), ErrGone.Error())
	testutil.NoError(t, <-done)
	testutil.Equal(t, ended.Load(), true)
	for _, d := range []*desk{first, second} {
		d.mu.Lock()
		testutil.Equal(t, len(d.answers), 0) // nothing waits for ever
		d.mu.Unlock()
	}
}
