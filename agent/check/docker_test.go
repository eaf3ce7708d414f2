package check

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"

	"berth"
	"berth/internal/testkit/testutil"
)

// fakeEngine answers the three requests of an exec check.
type fakeEngine struct {
	mu      sync.Mutex // guards the fields
	exit    int
	hang    bool
	running bool // what an inspect of the exec says
	cmd     []string
	created int
}

func (e *fakeEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path := r.URL.Path
	body, _ := io.ReadAll(r.Body)
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case strings.HasSuffix(path, "/_ping"):
		w.Header().Set("Api-Version", "1.45")
	case strings.HasSuffix(path, "/containers/none/exec"):
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"message":"No such container: none"}`)
	case strings.HasSuffix(path, "/containers/c1/exec"):
		var opts struct{ Cmd []string }
		if json.Unmarshal(body, &opts) == nil {
			e.cmd = opts.Cmd
		}
		e.created++
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, `{"Id":"e1"}`)
	case strings.HasSuffix(path, "/exec/e1/start"):
		e.stream(w)
	case strings.HasSuffix(path, "/exec/e1/json"):
		fmt.Fprintf(w, `{"ID":"e1","Running":%t,"ExitCode":%d}`, e.running, e.exit)
	default:
		http.NotFound(w, r)
	}
}

func (e *fakeEngine) set(change func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	change()
}

func (e *fakeEngine) stream(w http.ResponseWriter) {
	conn, rw, err := w.(http.Hijacker).Hijack()
	if err != nil {
		return
	}
	fmt.Fprint(rw, "HTTP/1.1 101 UPGRADED\r\nContent-Type: application/vnd.docker.multiplexed-stream\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
	fmt.Fprint(stdcopy.NewStdWriter(rw, stdcopy.Stdout), "out\n")
	fmt.Fprint(stdcopy.NewStdWriter(rw, stdcopy.Stderr), "err\n")
	rw.Flush()
	if !e.hang {
		conn.Close()
		return
	}
	go func() {
		defer conn.Close()
		io.Copy(io.Discard, conn) // ends with the connection
	}()
}

func TestDockerExec(t *testing.T) {
	e := &fakeEngine{}
	srv := httptest.NewServer(e)
	defer srv.Close()
	r := NewRunners(Config{Docker: engineAt(srv.Listener.Addr().String())})
	defer r.Close()
	exec := func(target berth.CheckTarget) Result {
		t.Helper()
		runner, err := r.New(&berth.CheckDefinition{CheckTarget: target}, false)
		testutil.NoError(t, err)
		return runner.Run(t.Context())
	}
	target := berth.CheckTarget{DockerContainerID: "c1", ScriptArgs: []string{"probe", "-x"}}
	for exit, status := range map[int]string{0: "passing", 1: "warning", 2: "critical"} {
		e.set(func() { e.exit = exit })
		expect(t, exec(target), status, "out\nerr\n")
	}
	testutil.Equal(t, e.cmd, []string{"probe", "-x"})
	e.set(func() { e.exit = 127 })
	expect(t, exec(target), "critical", `the container has no "probe"`)
	target.Shell = "/bin/bash"
	for _, args := range [][]string{{"sh", "-c", "exit 2"}, {"probe", "$a b", ""}, {"/probe"}} {
		target.ScriptArgs = args
		exec(target)
		testutil.Equal(t, e.cmd, args)
	}
	target.ScriptArgs = []string{"probe -x"}
	exec(target)
	testutil.Equal(t, e.cmd, []string{"/bin/bash", "-c", "probe -x"})
	expect(t, exec(berth.CheckTarget{DockerContainerID: "none", ScriptArgs: []string{"x"}}), "critical", "No such container")

	e.set(func() { e.hang = true })
	target.Timeout = short
	hung := exec(target)
	expect(t, hung, "critical", "Timed out (200ms)")
	testutil.Equal(t, hung.Final, true)
}

// The engine cannot stop a command that hangs, so no second one is started.
func TestFailure_ExecsDoNotPileUp(t *testing.T) {
	e := &fakeEngine{hang: true, running: true}
	srv := httptest.NewServer(e)
	defer srv.Close()
	r := NewRunners(Config{Docker: engineAt(srv.Listener.Addr().String())})
	defer r.Close()
	runner, err := r.New(&berth.CheckDefinition{CheckTarget: berth.CheckTarget{
		DockerContainerID: "c1", ScriptArgs: []string{"sleep", "forever"}, Timeout: short}}, false)
	testutil.NoError(t, err)
	expect(t, runner.Run(t.Context()), "critical", "Timed out")
	for range 3 {
		expect(t, runner.Run(t.Context()), "critical", "still runs")
	}
	testutil.Equal(t, e.created, 1)
	e.set(func() { e.hang, e.running = false, false })
	expect(t, runner.Run(t.Context()), "passing", "out")
	testutil.Equal(t, e.created, 2)
}

// engineAt is an engine that listens on TCP.
func engineAt(addr string) DockerClient {
	return func() (*client.Client, error) {
		return client.NewClientWithOpts(client.WithHost("tcp://"+addr), client.WithAPIVersionNegotiation())
	}
}

// A container outlives a restart of dockerd with live-restore. Checks of the API stay as in Consul.
func TestDockerExec_EngineAway(t *testing.T) {
	run := func(addr, container string, fromLabel bool, timeout berth.Duration) Result {
		t.Helper()
		r := NewRunners(Config{Docker: engineAt(addr)})
		defer r.Close()
		runner, err := r.New(&berth.CheckDefinition{CheckTarget: berth.CheckTarget{
			DockerContainerID: container, ScriptArgs: []string{"probe"}, Timeout: timeout}}, fromLabel)
		testutil.NoError(t, err)
		return runner.Run(t.Context())
	}
	srv := testutil.UnstartedServer(t, &fakeEngine{exit: 126})
	addr := srv.Listener.Addr().String()
	testutil.Equal(t, run(addr, "c1", true, short).Skipped, true) // a starting dockerd listens, and does not respond
	srv.Start()
	testutil.Equal(t, run(addr, "none", true, 0).Skipped, false)

	r := NewRunners(Config{Docker: engineAt(addr)})
	defer r.Close()
	connected, err := r.New(&berth.CheckDefinition{CheckTarget: berth.CheckTarget{
		DockerContainerID: "c1", ScriptArgs: []string{"probe"}}}, true)
	testutil.NoError(t, err)
	expect(t, connected.Run(t.Context()), "critical", "exit code 126")
	srv.Listener.Close() // a stopping dockerd still responds on open connections
	testutil.Equal(t, connected.Run(t.Context()).Skipped, true)

	srv.Close()
	testutil.Equal(t, run(addr, "c1", true, 0).Skipped, true)
	testutil.Equal(t, run(addr, "c1", false, 0).Skipped, false)
}
