package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// TestMain runs the program itself when the test binary has the name berth. So a test that needs the program as a
// process copies its own binary instead of building the program.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "berth" {
		main()
	}
	testagent.Isolate()
	os.Exit(m.Run())
}

// newChild prepares `berth ARGS...` as a process. It is this binary, so it has the race detector if the tests do.
func newChild(t *testing.T, args ...string) (*testagent.Process, testagent.Ports) {
	self, err := os.Executable()
	testutil.NoError(t, err)
	program := filepath.Join(t.TempDir(), "berth")
	testutil.NoError(t, os.Symlink(self, program))
	p, ports := testagent.New(t, append([]string{program}, args...)...)
	p.StopSignal = syscall.SIGKILL
	return p, ports
}

// fakeAgent answers requests from a table and remembers them.
type fakeAgent struct {
	*httptest.Server
	answers map[string]string // "METHOD /path?query" or "METHOD /path" to "status body" or body

	mu       sync.Mutex // guards requests
	live     int        // requests with that parameter
	requests []string   // method, path and query, then the body after a blank
}

func newFakeAgent(t *testing.T, answers map[string]string) *fakeAgent {
	t.Helper()
	a := &fakeAgent{answers: answers}
	a.Server = httptest.NewServer(a)
	t.Cleanup(a.Close)
	return a
}

// ServeHTTP answers 404 to requests that are not in the table.
func (a *fakeAgent) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	a.mu.Lock()
	if query := r.URL.Query(); query.Has("live") { // several commands add it to all their requests
		query.Del("live")
		r.URL.RawQuery, a.live = query.Encode(), a.live+1
	}
	asked := r.Method + " " + r.URL.RequestURI()
	a.requests = append(a.requests, strings.TrimSpace(asked+" "+string(body)))
	a.mu.Unlock()
	answer, ok := a.answers[asked]
	if !ok {
		answer, ok = a.answers[r.Method+" "+r.URL.EscapedPath()]
	}
	w.Header().Set("X-Consul-Index", "7")
	if !ok {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	if status, rest, found := strings.Cut(answer, "|"); found && len(status) == 3 {
		code := 0
		fmt.Sscan(status, &code)
		w.WriteHeader(code)
		answer = rest
	}
	io.WriteString(w, answer)
}

func (a *fakeAgent) asked() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return append([]string{}, a.requests...)
}

// result is the output and the exit status of a command.
type result struct {
	status         int
	stdout, stderr string
}

// hasProblems is the exit status of `berth doctor` when it lists any.
const hasProblems = 2

// berthCommand runs the program in this process.
func berthCommand(t *testing.T, environ []string, stdin string, args ...string) result {
	t.Helper()
	var out, errs strings.Builder
	status := run(append([]string{"berth"}, args...), environ, strings.NewReader(stdin), &out, &errs)
	return result{status, out.String(), errs.String()}
}

// clientFor returns a client for the agent that the variables name.
func clientFor(environ ...string) *client.Client {
	return client.New(new(client.Flags), (&cli.Env{Vars: environ}).Getenv)
}

// ask runs a command against a fake agent.
func (a *fakeAgent) ask(t *testing.T, args ...string) result {
	t.Helper()
	return berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.URL}, "", args...)
}
