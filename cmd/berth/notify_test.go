package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testagent"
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
func startUnit(t *testing.T, socket string, args ...string) (*testagent.Process, testagent.Ports) {
	p, ports := newChild(t, args...)
	p.Env = append(p.Env, "NOTIFY_SOCKET="+socket)
	p.Start()
	return p, ports
}

func TestNotify_ServerWithoutPeersIsReady(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	socket, childEnv := filepath.Join(dir, "notify"), filepath.Join(dir, "env")
	expect := notifySocket(t, socket)
	check := fmt.Sprintf(`checks: [{name: env, interval: 1s, args: [sh, -c, "env >%s"]}]`, childEnv)
	agent, ports := startUnit(t, socket, "agent", "-server", "-bootstrap-expect", "3", "-data-dir", dir,
		"-docker", "off", "-enable-local-script-checks", "-config", check)

	expect("READY=1")
	members := berthCommand(t, []string{fmt.Sprint("BERTH_HTTP_ADDR=127.0.0.1:", ports.HTTP)}, "", "members")
	testutil.Equal(t, members.status, 0)

	var variables []byte
	testutil.Eventually(t, time.Minute, 20*time.Millisecond, func() (err error) {
		if variables, _ = os.ReadFile(childEnv); len(variables) == 0 {
			return fmt.Errorf("the check has not written %s", childEnv)
		}
		return nil
	})
	if regexp.MustCompile("NOTIFY_SOCKET=").Match(variables) {
		t.Error("a script check has inherited the socket")
	}

	testutil.NoError(t, agent.Cmd.Process.Signal(syscall.SIGHUP))
	expect(`RELOADING=1\nMONOTONIC_USEC=\d+`)
	expect("READY=1")
	testutil.NoError(t, agent.Cmd.Process.Signal(syscall.SIGTERM))
	expect("STOPPING=1")
	<-agent.Done
	testutil.Equal(t, agent.Cmd.ProcessState.ExitCode(), 0)
}

func TestNotify_RegistratorAtAbstractSocket(t *testing.T) {
	socket := fmt.Sprint("@berth-test-notify-", os.Getpid())
	expect := notifySocket(t, socket)
	nowhere := "unix://" + filepath.Join(t.TempDir(), "none")
	startUnit(t, socket, "registrator", "-docker", nowhere, "consul-"+nowhere)
	expect("READY=1")
}
