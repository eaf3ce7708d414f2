package main

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// storingUnit plays systemd for an agent whose unit has a file descriptor store.
// scripts/test/deb-test.sh tries the real one.
type storingUnit struct {
	t       *testing.T
	ip, dir string
	*testagent.Process

	mu    sync.Mutex // guards files
	files map[string][]*os.File
}

func newStoringUnit(t *testing.T, args ...string) *storingUnit {
	pid := os.Getpid()
	u := &storingUnit{t: t, dir: t.TempDir(), files: map[string][]*os.File{}}
	u.ip = fmt.Sprintf("127.%d.%d.%d", 1+pid>>8%250, pid%256, liveAgents.Add(1))
	u.Process, _ = newChild(t, append([]string{
		"agent", "-node", "unit", "-data-dir", filepath.Join(u.dir, "data"), "-docker", "off",
		"-bind", u.ip, "-client", u.ip, "-http-port", "18500", "-dns-port", "18600",
		"-server-port", "18300", "-serf-lan-port", "18301", "-serf-wan-port", "18302",
		"-config", "performance: {leave_drain_time: 0s}",
	}, args...)...)
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(u.dir, "notify")})
	testutil.NoError(t, err)
	var reader sync.WaitGroup
	reader.Go(func() { u.receive(conn) })
	t.Cleanup(func() {
		u.Stop(syscall.SIGKILL)
		conn.Close()
		reader.Wait()
		for name := range u.files {
			u.remove(name)
		}
	})
	u.start()
	return u
}

func (u *storingUnit) receive(conn *net.UnixConn) {
	text, control := make([]byte, 1024), make([]byte, 1024)
	for {
		n, controlLen, _, _, err := conn.ReadMsgUnix(text, control)
		if err != nil {
			return
		}
		_, name, _ := strings.Cut(string(text[:n]), "FDNAME=")
		if strings.HasPrefix(string(text[:n]), "FDSTOREREMOVE=1\n") {
			u.remove(name)
		}
		messages, _ := syscall.ParseSocketControlMessage(control[:controlLen])
		u.mu.Lock()
		for _, m := range messages {
			fds, _ := syscall.ParseUnixRights(&m)
			for _, fd := range fds {
				u.files[name] = append(u.files[name], os.NewFile(uintptr(fd), name))
			}
		}
		u.mu.Unlock()
	}
}

func (u *storingUnit) remove(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, f := range u.files[name] {
		f.Close()
	}
	delete(u.files, name)
}

// holds waits until the store has the sockets of these ports and nothing else.
func (u *storingUnit) holds(ports ...string) {
	u.t.Helper()
	testutil.Eventually(u.t, time.Minute, 10*time.Millisecond, func() error {
		u.mu.Lock()
		defer u.mu.Unlock()
		names := slices.Sorted(maps.Keys(u.files))
		if !slices.EqualFunc(names, ports, strings.HasSuffix) {
			return fmt.Errorf("the store has %q, want the ports %q", names, ports)
		}
		return nil
	})
}

func (u *storingUnit) start(more ...string) {
	script := []string{"-c", `LISTEN_PID=$$ exec "$0" "$@"`}
	cmd := exec.Command("bash", slices.Concat(script, u.Args, more)...)
	u.mu.Lock()
	defer u.mu.Unlock()
	var names []string
	for name, files := range u.files {
		cmd.ExtraFiles = append(cmd.ExtraFiles, files...)
		names = append(names, slices.Repeat([]string{name}, len(files))...)
	}
	cmd.Env = append(u.Env,
		"NOTIFY_SOCKET="+filepath.Join(u.dir, "notify"), "FDSTORE=64",
		fmt.Sprint("LISTEN_FDS=", len(names)), "LISTEN_FDNAMES="+strings.Join(names, ":"),
	)
	testutil.NoError(u.t, u.StartCommand(cmd))
}

func (u *storingUnit) want(args ...string) {
	u.t.Helper()
	environ := []string{"BERTH_HTTP_ADDR=" + u.ip + ":18500", "BERTH_HTTP_TOKEN=" + managementSecret}
	testutil.Eventually(u.t, time.Minute, 50*time.Millisecond, func() error {
		if r := berthCommand(u.t, environ, "", args...); r.status != 0 {
			return errors.New(r.stderr)
		}
		return nil
	})
}

// answersAcross sends queries while no agent runs, and wants the next agent to answer them.
func (u *storingUnit) answersAcross(signal syscall.Signal, name string) {
	u.t.Helper()
	u.holds("18600")
	if code := u.Stop(signal); signal != syscall.SIGKILL {
		testutil.Equal(u.t, code, 0)
	}
	var conns []*dns.Conn
	for _, network := range []string{"udp", "tcp"} {
		conn, err := dns.Dial(network, u.ip+":18600")
		testutil.NoError(u.t, err)
		defer conn.Close()
		testutil.NoError(u.t, conn.SetDeadline(time.Now().Add(time.Minute)))
		testutil.NoError(u.t, conn.WriteMsg(new(dns.Msg).SetQuestion(name, dns.TypeA)))
		conns = append(conns, conn)
	}
	u.start()
	for _, conn := range conns {
		m, err := conn.ReadMsg()
		testutil.NoError(u.t, err)
		if len(m.Answer) != 1 {
			u.t.Fatalf("after the signal %q:\n%v", signal, m)
		}
	}
}

func TestRestart_ServerAnswersQueuedQueriesUnderACLs(t *testing.T) {
	t.Parallel()
	tokens := fmt.Sprintf("{initial_management: %s, dns: %[1]s}", managementSecret)
	u := newStoringUnit(t, "-server", "-bootstrap-expect", "1",
		"-config", "acl: {enabled: true, default_policy: deny, tokens: "+tokens+"}")
	u.want("services", "register", "-name", "web")
	u.want("wait", "web")
	u.answersAcross(syscall.SIGUSR2, "web.service.consul.")
	u.answersAcross(syscall.SIGKILL, "web.service.consul.")

	// An address that is no longer configured is released, and all are when the start fails.
	u.Stop(syscall.SIGKILL)
	u.start("-dns-port", "18601")
	u.holds("18601")
	u.Stop(syscall.SIGKILL)
	u.start("-config", "nonsense: [")
	u.holds("starting")
}

func TestRestart_IsNoLeaveUnlessConfigured(t *testing.T) {
	t.Parallel()
	server := startLiveWith(t, "", "-server", "-bootstrap-expect", "1", "-data-dir", t.TempDir())
	ip, _, _ := net.SplitHostPort(server.addr)
	u := newStoringUnit(t, "-retry-join", ip+":18301")
	u.want("services", "register", "-name", "web")
	server.want("services", "register", "-name", "late")
	u.want("wait", "late")
	testutil.Eventually(t, 20*time.Second, 20*time.Millisecond, func() error {
		saved, _ := os.ReadFile(filepath.Join(u.dir, "data", "replica.snapshot"))
		journal, _ := os.ReadFile(filepath.Join(u.dir, "data", "replica.snapshot.journal"))
		if !strings.Contains(string(saved)+string(journal), "late") {
			return errors.New("the stored catalog lacks the newest service")
		}
		return nil
	})
	u.answersAcross(syscall.SIGKILL, "late.service.consul.")

	server.want("wait", "web")
	before := server.entries("web")[0].Service.CreateIndex
	u.answersAcross(syscall.SIGUSR2, "web.service.consul.")
	server.want("wait", "web")
	testutil.Equal(t, server.entries("web")[0].Service.CreateIndex, before)

	testutil.Equal(t, u.Stop(syscall.SIGUSR2), 0)
	u.start("-config", "leave_on_terminate: true")
	u.want("kv", "put", "joined", "yes")
	testutil.Equal(t, u.Stop(syscall.SIGUSR2), 0)
	server.awaitInstances("web")
}

func TestStatus_ShowsAPendingRestart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	u := newStoringUnit(t, "-server", "-bootstrap-expect", "1", "-config-dir", dir)
	u.want("kv", "put", "started")
	pendingAfter := func(config string) bool {
		testutil.NoError(t, os.WriteFile(filepath.Join(dir, "c.yaml"), []byte(config), 0o600))
		u.want("reload")
		status := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + u.ip + ":18500"}, "", "status")
		return strings.Contains(status.stdout, "a restart, to apply disable_coordinates\n")
	}
	testutil.Equal(t, pendingAfter("disable_coordinates: true"), true)
	testutil.Equal(t, pendingAfter("disable_coordinates: true\nlog_level: warn"), true)
	testutil.Equal(t, pendingAfter("log_level: warn"), false)
}
