package sidecar

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	ossignal "os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/host/sdnotify"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

const patience = 30 * time.Second

func TestMain(m *testing.M) {
	if dir := os.Getenv("AGENT_DIR"); dir != "" {
		os.Exit(fakeAgent(dir))
	}
	os.Exit(m.Run())
}

// fakeAgent appends what happens to it to the file log. It cannot start while there is a file broken, does not get ready
// if there is a file slow, and ends without an error at SIGUSR1, as an agent does after a leave.
func fakeAgent(dir string) int {
	note := func(event any) {
		if f, err := os.OpenFile(filepath.Join(dir, "log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600); err == nil {
			_, _ = fmt.Fprintln(f, event)
			_ = f.Close()
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "broken")); err == nil {
		return 3
	}
	signals := make(chan os.Signal, 4)
	ossignal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2)
	socket := sdnotify.FromContext(sdnotify.Claim(context.Background()))
	_ = os.WriteFile(filepath.Join(dir, "pid"), fmt.Append(nil, os.Getpid()), 0o600)
	note("start")
	if _, err := os.Stat(filepath.Join(dir, "slow")); err != nil {
		_ = socket.Ready()
	}
	for {
		select {
		case s := <-signals:
			if note(s); s != syscall.SIGHUP {
				return 0
			}
		case <-time.After(10 * time.Millisecond):
			_ = socket.Status("alive")
		}
	}
}

type container struct {
	t       *testing.T
	dir     string
	signals chan os.Signal
	stop    func()
}

func newContainer(t *testing.T) *container {
	t.Parallel()
	dir, err := os.MkdirTemp("", "sidecar") // the path of a socket has to be short
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return &container{t: t, dir: dir, signals: make(chan os.Signal, 1)}
}

func (c *container) path(name string) string { return filepath.Join(c.dir, name) }

func (c *container) start(tick time.Duration) {
	c.stop = signal.Start(context.Background(), func(ctx context.Context) {
		Run(ctx, Config{
			Log: slog.New(slog.DiscardHandler), Command: os.Args[:1], Environ: []string{"AGENT_DIR=" + c.dir},
			Socket: c.path("socket"), RuntimeDir: c.dir, Signals: c.signals, tick: tick,
		})
	})
	c.t.Cleanup(c.stop)
}

func (c *container) call(method, path string) (*http.Response, error) {
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", c.path("socket")) }
	request, _ := http.NewRequest(method, "http://sidecar"+path, nil)
	return (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
}

func (c *container) do(verb string, want int) {
	c.t.Helper()
	response, err := c.call(http.MethodPost, "/"+verb)
	testutil.NoError(c.t, err)
	testutil.NoError(c.t, response.Body.Close())
	testutil.Equal(c.t, response.StatusCode, want)
}

func (c *container) log() string {
	text, _ := os.ReadFile(c.path("log"))
	return strings.NewReplacer("\n", " ", "user defined signal ", "usr").Replace(strings.TrimSpace(string(text)))
}

func (c *container) await(want State, log string) {
	c.t.Helper()
	testutil.Eventually(c.t, patience, 10*time.Millisecond, func() error {
		response, err := c.call(http.MethodGet, PathState)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()
		var s State
		if err := json.NewDecoder(response.Body).Decode(&s); err != nil {
			return err
		}
		if s.Ready != want.Ready || s.Starting != want.Starting || s.Failures < want.Failures || c.log() != log {
			return fmt.Errorf("%+v after %q, want %+v after %q", s, c.log(), want, log)
		}
		return nil
	})
}

func (c *container) signalAgent(s syscall.Signal) {
	var pid int
	text, err := os.ReadFile(c.path("pid"))
	testutil.NoError(c.t, err)
	_, err = fmt.Sscan(string(text), &pid)
	testutil.NoError(c.t, err)
	testutil.NoError(c.t, syscall.Kill(pid, s))
}

func TestSupervisor_NoStopIsALeave(t *testing.T) {
	c := newContainer(t)
	c.start(0)
	c.await(State{Ready: true}, "start")
	c.signals <- syscall.SIGHUP
	c.await(State{Ready: true}, "start hangup")
	c.do("start", http.StatusOK)
	c.do("restart", http.StatusOK)
	testutil.Equal(t, c.log(), "start hangup usr2 start")
	c.stop()
	testutil.Equal(t, c.log(), "start hangup usr2 start usr2")
	testutil.Equal(t, Runs(c.path("socket")), false)
}

func TestSupervisor_OutlastsAnAgentThatCannotStart(t *testing.T) {
	c := newContainer(t)
	testutil.NoError(t, os.WriteFile(c.path("broken"), nil, 0o600))
	c.start(0)
	c.await(State{Starting: true, Failures: 3}, "")
	c.do("restart", http.StatusConflict)
	testutil.NoError(t, os.Remove(c.path("broken")))
	c.await(State{Ready: true}, "start")
}

func TestSupervisor_TellsAStartingAgentFromAStoppedOne(t *testing.T) {
	c := newContainer(t)
	testutil.NoError(t, os.WriteFile(c.path("slow"), nil, 0o600))
	c.start(0)
	c.await(State{Starting: true}, "start")
}

func TestSupervisor_LeavesAnAgentDownThatHasLeft(t *testing.T) {
	c := newContainer(t)
	c.start(0)
	c.await(State{Ready: true}, "start")
	c.signalAgent(syscall.SIGUSR1)
	c.await(State{}, "start usr1")
	time.Sleep(300 * time.Millisecond) // after a failure it would start at once
	c.await(State{}, "start usr1")
	c.do("start", http.StatusOK)
	c.do("stop", http.StatusOK)
	testutil.Equal(t, c.log(), "start usr1 start usr2")
}

func TestSupervisor_ReplacesAKilledOrFrozenAgent(t *testing.T) {
	c := newContainer(t)
	c.start(250 * time.Millisecond)
	c.await(State{Ready: true}, "start")
	c.signalAgent(syscall.SIGKILL)
	c.await(State{Ready: true, Failures: 1}, "start start")
	c.signalAgent(syscall.SIGSTOP)
	c.await(State{Ready: true, Failures: 2}, "start start start")
}
