package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// notifySocket listens as systemd does. expect reads the next message.
func notifySocket(t *testing.T, name string) (expect func(pattern string)) {
	conn, err := net.ListenPacket("unixgram", name)
	testutil.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return func(pattern string) {
		t.Helper()
		testutil.NoError(t, conn.SetReadDeadline(time.Now().Add(time.Minute)))
		message := make([]byte, 256)
		n, _, err := conn.ReadFrom(message)
		testutil.NoError(t, err)
		if !regexp.MustCompile("^" + pattern + "$").Match(message[:n]) {
			t.Fatalf("systemd got %q, want %q", message[:n], pattern)
		}
	}
}

// startUnit runs the program as a process that has a NOTIFY_SOCKET.
func startUnit(t *testing.T, socket string, args ...string) *exec.Cmd {
	self, err := os.Executable()
	testutil.NoError(t, err)
	log := new(lockedBuffer)
	cmd := &exec.Cmd{Path: self, Args: append([]string{"berth"}, args...), Stdout: log, Stderr: log}
	cmd.Env = []string{"NOTIFY_SOCKET=" + socket, "PATH=" + os.Getenv("PATH"), testutil.NoResolver}
	testutil.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(log)
		}
	})
	return cmd
}

func TestNotify_ServerWithoutPeersIsReady(t *testing.T) {
	dir := t.TempDir()
	socket, childEnv := filepath.Join(dir, "notify"), filepath.Join(dir, "env")
	expect := notifySocket(t, socket)
	pid := os.Getpid()
	ip := fmt.Sprintf("127.%d.%d.%d", 1+pid>>8%250, pid%256, liveAgents.Add(1))
	check := fmt.Sprintf(`checks: [{name: env, interval: 1s, args: [sh, -c, "env >%s"]}]`, childEnv)
	agent := startUnit(t, socket, "agent", "-server", "-bootstrap-expect", "3", "-data-dir", dir,
		"-docker", "off", "-bind", ip, "-client", ip, "-http-port", "18500", "-dns-port", "-1",
		"-server-port", "18300", "-serf-lan-port", "18301", "-serf-wan-port", "18302",
		"-enable-local-script-checks", "-config", check)

	expect("READY=1")
	members := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + ip + ":18500"}, "", "members")
	testutil.Equal(t, members.status, 0)

	var variables []byte
	testutil.Eventually(t, time.Minute, 20*time.Millisecond, func() (err error) {
		if variables, _ = os.ReadFile(childEnv); len(variables) == 0 {
			return fmt.Errorf("the check has not written %s", childEnv)
		}
		return nil
	})
	if regexp.MustCompile("NOTIFY_SOCKET=").Match(variables) {
		t.Errorf("a script check has inherited the socket:\n%s", variables)
	}

	testutil.NoError(t, agent.Process.Signal(syscall.SIGHUP))
	expect(`RELOADING=1\nMONOTONIC_USEC=\d+`)
	expect("READY=1")
	testutil.NoError(t, agent.Process.Signal(syscall.SIGTERM))
	expect("STOPPING=1")
	testutil.NoError(t, agent.Wait())
}

func TestNotify_RegistratorAtAbstractSocket(t *testing.T) {
	socket := fmt.Sprint("@berth-test-notify-", os.Getpid())
	expect := notifySocket(t, socket)
	nowhere := "unix://" + filepath.Join(t.TempDir(), "none")
	startUnit(t, socket, "registrator", "-docker", nowhere, "consul-"+nowhere)
	expect("READY=1")
}
