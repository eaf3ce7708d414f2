//go:build e2e

package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// debRoot unpacks Debian packages below build/debroot and gives the folder, with the environment
// that its programs need. Where they cannot be fetched the test is skipped, unless
// BERTH_REQUIRE_DOCKER=1 says that everything must run.
func debRoot(t *testing.T, name string, packages ...string) (string, []string) {
	t.Helper()
	dir, err := filepath.Abs("../../build/debroot/" + name)
	testutil.NoError(t, err)
	cmd := exec.Command("../../scripts/test/debroot.sh", append([]string{dir}, packages...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		if os.Getenv("BERTH_REQUIRE_DOCKER") == "1" {
			t.Fatalf("fetch %v: %v\n%s", packages, err, out)
		}
		t.Skipf("%v cannot be fetched here: %s", packages, out)
	}
	libs, err := os.ReadFile(filepath.Join(dir, ".libs"))
	testutil.NoError(t, err)
	return dir, append(os.Environ(), "LD_LIBRARY_PATH="+strings.TrimSpace(string(libs)))
}

// process is a program that ends with the test, and can be started again after an earlier end.
type process struct {
	t       testing.TB
	env     []string
	args    []string // the program first
	log     syncBuffer
	cmd     *exec.Cmd // nil before the first start
	stopped chan struct{}
}

func newProcess(t testing.TB, env []string, program string, args ...string) *process {
	p := &process{t: t, env: env, args: append([]string{program}, args...)}
	t.Cleanup(func() {
		p.stop()
		if t.Failed() {
			t.Logf("log of %s:\n%s", filepath.Base(program), tail(p.log.String(), 6000))
		}
	})
	return p
}

func startProcess(t testing.TB, env []string, program string, args ...string) *process {
	t.Helper()
	p := newProcess(t, env, program, args...)
	p.start()
	return p
}

func (p *process) start() {
	p.t.Helper()
	cmd, stopped := exec.Command(p.args[0], p.args[1:]...), make(chan struct{})
	cmd.Env, cmd.Stdout, cmd.Stderr = p.env, &p.log, &p.log
	testutil.NoError(p.t, cmd.Start())
	go func() { _ = cmd.Wait(); close(stopped) }()
	p.cmd, p.stopped = cmd, stopped
}

// stop ends the program as an operator would.
func (p *process) stop() { p.signal(syscall.SIGTERM) }

// kill ends the program as a crash would.
func (p *process) kill() { p.signal(syscall.SIGKILL) }

// signal sends a signal that ends the process, and waits until the process is gone.
func (p *process) signal(sig syscall.Signal) {
	if p.cmd == nil {
		return
	}
	_ = p.cmd.Process.Signal(sig)
	select {
	case <-p.stopped:
	case <-time.After(20 * time.Second):
		p.t.Errorf("%s did not end within 20 s of %v", p.args[0], sig)
		_ = p.cmd.Process.Kill()
		<-p.stopped
	}
}

type syncBuffer struct {
	mu sync.Mutex // guards b
	b  bytes.Buffer
}

func (s *syncBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *syncBuffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

func tail(s string, n int) string { return s[max(0, len(s)-n):] }

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	testutil.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}
