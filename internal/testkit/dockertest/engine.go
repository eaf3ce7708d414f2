// Package dockertest runs a Docker engine of the test's own, beside the machine's, so that a
// test may restart it, kill it or fill it with containers. It needs root, dockerd and iproute2.
package dockertest

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// Image is the name of the image that every engine holds: test/webapp on scratch.
const Image = "berth-webapp"

// Engine is a dockerd with its own data, socket, bridge and range of host ports.
type Engine struct {
	t      testing.TB
	dir    string
	bin    string // the directory of its programs
	netns  string // "" is the network namespace of this process
	bridge string
	flags  []string
	mounts *exec.Cmd // holds the mount namespace of all the engine's lives

	mu  sync.Mutex // guards cmd
	cmd *exec.Cmd
}

// Start runs an engine that ends, with all its containers, when the test ends. flags are
// further flags of dockerd, such as "--live-restore".
func Start(t testing.TB, flags ...string) *Engine {
	t.Helper()
	return StartIn(t, "", flags...)
}

// StartIn is Start in a named network namespace, which is the host's for containers. Its bridge is docker0, as on a real host.
func StartIn(t testing.TB, netns string, flags ...string) *Engine {
	t.Helper()
	return Default().StartIn(t, netns, flags...)
}

// StartIn is the function StartIn with this suite's Docker. netns may be "".
func (s Suite) StartIn(t testing.TB, netns string, flags ...string) *Engine {
	t.Helper()
	Require(t)
	bin := s.binDir(t)
	dir, err := os.MkdirTemp("", "berth-engine-")
	if err != nil {
		t.Fatal(err)
	}
	n, lock := claim(t)
	e := &Engine{t: t, dir: dir, bin: bin, netns: netns, bridge: fmt.Sprint("berth-test", n), flags: flags}
	machineBridge := e.bridge
	if netns != "" {
		e.bridge, machineBridge = "docker0", ""
	}
	ifKilled(t, lock, removeEngine, dir, filepath.Join(bin, "docker"), machineBridge)
	t.Cleanup(func() { e.remove(); lock.Close() })
	_ = e.ip("link", "del", e.bridge).Run() // of a test that was killed
	for _, cmd := range []*exec.Cmd{e.ip("link", "add", e.bridge, "type", "bridge"),
		e.ip("addr", "add", fmt.Sprintf("10.213.%d.1/24", n), "dev", e.bridge), e.ip("link", "set", e.bridge, "up")} {
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "daemon.json"), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	e.setPorts(firstPort+n*portsEach, portsEach)
	e.Up()
	e.importImage()
	return e
}

// Each engine gives its containers host ports of its own, above those that the kernel gives to outgoing
// connections: engines do not ask whether a port is free, and give up after the tenth that is not.
const (
	engines   = 45 // that may run on a machine at the same time
	firstPort = 61_000
	portsEach = 100
)

// claim gives a number that no other engine of this machine's tests has while lock is open.
func claim(t testing.TB) (n int, lock *os.File) {
	t.Helper()
	for n := range engines {
		if l, err := net.Listen("unix", fmt.Sprint("@berth-test-engine-", n)); err == nil {
			defer l.Close()
			if lock, err = l.(*net.UnixListener).File(); err != nil {
				t.Fatal(err)
			}
			return n, lock
		}
	}
	t.Fatalf("%d engines run already", engines)
	return 0, nil
}

// setPorts makes the mount namespace in which dockerd reads this range as the kernel's own.
func (e *Engine) setPorts(first, count int) {
	e.t.Helper()
	file := filepath.Join(e.dir, "ports")
	if err := os.WriteFile(file, fmt.Appendf(nil, "%d %d\n", first, first+count-1), 0o600); err != nil {
		e.t.Fatal(err)
	}
	args := []string{"unshare", "-m"}
	run := ""
	if e.netns != "" {
		args = append([]string{"nsenter", "--net=/run/netns/" + e.netns}, args...)
		run = "mount -t tmpfs tmpfs /run && " // the engine's socket is /var/run/docker.sock there, as containers expect
		e.flags = append(e.flags, "-H", "unix:///run/docker.sock")
	}
	e.mounts = exec.Command(args[0], append(args[1:], "sh", "-c", run+`mount --bind "$0" /proc/sys/net/ipv4/ip_local_port_range && echo && exec cat`, file)...)
	_, err := e.mounts.StdinPipe() // it ends with this process
	var out io.Reader
	if err == nil {
		out, err = e.mounts.StdoutPipe()
	}
	if err == nil {
		err = e.mounts.Start()
	}
	if err == nil {
		_, err = out.Read(make([]byte, 1))
	}
	if err != nil {
		e.t.Fatalf("mount the range of ports: %v", err)
	}
}

// Host is the value for DOCKER_HOST.
func (e *Engine) Host() string { return "unix://" + filepath.Join(e.dir, "docker.sock") }

// Env is the environment in which docker is this engine's CLI and talks to this engine.
func (e *Engine) Env() []string {
	return append(os.Environ(), "DOCKER_HOST="+e.Host(), "PATH="+e.bin+":"+os.Getenv("PATH"))
}

// Command is a command of this engine's CLI.
func (e *Engine) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(e.bin, "docker"), args...)
	cmd.Env = e.Env()
	return cmd
}

// Up starts dockerd and waits until it answers.
func (e *Engine) Up() {
	e.t.Helper()
	args := append([]string{
		"-m", "-n", "-t", fmt.Sprint(e.mounts.Process.Pid), "dockerd",
		"--config-file", filepath.Join(e.dir, "daemon.json"), "--data-root", filepath.Join(e.dir, "data"),
		"--exec-root", filepath.Join(e.dir, "exec"), "-p", filepath.Join(e.dir, "pid"), "-H", e.Host(),
		"--bridge", e.bridge, "--iptables=false", "--ip6tables=false", "--ip-masq=false",
	}, e.flags...)
	log, err := os.OpenFile(filepath.Join(e.dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		e.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command("nsenter", args...)
	cmd.Env = e.Env()
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		e.t.Fatal(err)
	}
	e.mu.Lock()
	e.cmd = cmd
	e.mu.Unlock()
	deadline := time.Now().Add(60 * time.Second)
	for !e.answers() {
		if time.Now().After(deadline) {
			tail, _ := os.ReadFile(filepath.Join(e.dir, "log"))
			e.t.Fatalf("dockerd did not answer within 60 s:\n%s", tail[max(0, len(tail)-4000):])
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func (e *Engine) answers() bool {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return e.Command(ctx, "version").Run() == nil
}

// Down stops dockerd gracefully, which stops its containers unless it runs with live-restore.
func (e *Engine) Down() { e.end(syscall.SIGTERM) }

// Kill ends dockerd as a crash would, and containerd with it. Where process 1 does not reap orphans, the next
// dockerd would take the dead containerd for a running one: the file with its pid is removed.
func (e *Engine) Kill() {
	e.end(syscall.SIGKILL)
	_ = os.Remove(filepath.Join(e.dir, "exec/containerd/containerd.pid"))
}

// Restart is Down and Up.
func (e *Engine) Restart() { e.Down(); e.Up() }

func (e *Engine) end(sig syscall.Signal) {
	e.mu.Lock()
	cmd := e.cmd
	e.cmd = nil
	e.mu.Unlock()
	if cmd == nil {
		return
	}
	_ = cmd.Process.Signal(sig)
	done := make(chan struct{})
	go func() { _ = cmd.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(60 * time.Second):
		_ = cmd.Process.Kill()
		<-done
	}
}

// Docker runs the docker command against this engine and returns its trimmed output.
func (e *Engine) Docker(args ...string) string {
	e.t.Helper()
	out, err := e.TryDocker(args...)
	if err != nil {
		e.t.Fatalf("docker %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// TryDocker is Docker for calls that may fail.
func (e *Engine) TryDocker(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	out, err := e.Command(ctx, args...).CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

// ip is a command of iproute2 in the engine's network namespace.
func (e *Engine) ip(args ...string) *exec.Cmd {
	if e.netns != "" {
		args = append([]string{"-n", e.netns}, args...)
	}
	return exec.Command("ip", args...)
}

func (e *Engine) remove() {
	if t, ok := e.t.(*testing.T); ok && t.Failed() {
		log, _ := os.ReadFile(filepath.Join(e.dir, "log"))
		testutil.AttachLog(t, "the engine", string(log))
	}
	e.removeContainers()
	e.Down()
	e.endShims()
	if e.mounts != nil {
		_ = e.mounts.Process.Kill()
		_ = e.mounts.Wait()
	}
	_ = e.ip("link", "del", e.bridge).Run()
	_ = os.RemoveAll(e.dir)
}

func (e *Engine) removeContainers() {
	if !e.answers() {
		return
	}
	if ids, err := e.TryDocker("ps", "-aq"); err == nil && ids != "" {
		_, _ = e.TryDocker(append([]string{"rm", "-f"}, strings.Fields(ids)...)...)
	}
}

// endShims kills what a killed dockerd left running: all processes whose command line names this engine's folder.
func (e *Engine) endShims() {
	procs, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, p := range procs {
		line, err := os.ReadFile(p)
		if err != nil || !strings.Contains(string(line), e.dir+"/") {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(p))); err == nil && pid != os.Getpid() {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}
