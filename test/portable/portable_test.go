//go:build !linux || portable

// Package portable runs a binary for macOS, or one with the build tag portable, as a developer would.
package portable

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"

	"github.com/miekg/dns"
)

func TestMain(m *testing.M) {
	testagent.Isolate()
	os.Exit(m.Run())
}

// home has a copy of the binary, and the files of the user who runs it.
type home string

func newHome(t *testing.T) home {
	dir, err := os.MkdirTemp("/tmp", "berth") // on a Mac, t.TempDir is too long for the path of a socket
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	program, err := os.ReadFile(testagent.Binary())
	testutil.NoError(t, err)
	testutil.NoError(t, os.WriteFile(dir+"/berth", program, 0o700))
	for _, variable := range os.Environ() { // an agent would warn of the variables of the test suites
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "BERTH_") {
			t.Setenv(name, "") // restores it afterwards
			testutil.NoError(t, os.Unsetenv(name))
		}
	}
	if os.Geteuid() == 0 {
		testutil.NoError(t, errors.Join(os.Chown(dir+"/berth", nobody, nobody), os.Chown(dir, nobody, nobody)))
	}
	return home(dir)
}

const nobody = 65534

// canHideProc reports whether berth can get a mount namespace without /proc and /sys, which a Mac lacks.
var canHideProc = sync.OnceValue(func() bool { return exec.Command("unshare", "-m", "setpriv", "true").Run() == nil })

// command never runs berth as root, so a refusal that fails cannot change the machine.
func (h home) command(args ...string) *exec.Cmd {
	cmd := exec.Command(string(h)+"/berth", args...)
	switch {
	case os.Geteuid() != 0:
	case canHideProc():
		script := fmt.Sprintf(`mount -t tmpfs none /sys; mount -t tmpfs none /proc
			exec setpriv --reuid %d --regid %[1]d --clear-groups "$@"`, nobody)
		cmd = exec.Command("unshare", append([]string{"-m", "sh", "-ec", script, "sh"}, cmd.Args...)...)
	default:
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	}
	cmd.Dir = string(h)
	return cmd
}

type agent struct {
	home
	*testagent.Process
	testagent.Ports
}

func (h home) start(t *testing.T, flags ...string) agent {
	engine := desktop(t) // first, so that it stops after the agent
	p, ports := testagent.New(t, "berth")
	p.Env = append(p.Env, "DOCKER_HOST="+engine, "BERTH_PERFORMANCE_LEAVE_DRAIN_TIME=1ms")
	testutil.NoError(t, p.StartCommand(h.command(append([]string{"agent"}, flags...)...)))
	a := agent{h, p, ports}
	a.await("Success", "kv", "put", "started", "yes")
	return a
}

// desktop returns the address of an engine that runs Linux, as in the virtual machine of Docker Desktop.
func desktop(t *testing.T) string {
	engine := enginetest.New()
	engine.Run(enginetest.Container{Name: "shop", Labels: map[string]string{"SERVICE_NAME": "shop"},
		Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: "8080"}}}})
	engine.Run(enginetest.Container{Name: "inside", NetworkMode: "host", Exposed: []string{"80/tcp"}})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/info") {
			_, _ = io.WriteString(w, `{"ID": "desktop", "OSType": "linux"}`)
			return
		}
		engine.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return "tcp://" + server.Listener.Addr().String()
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

func (a agent) run(args ...string) (string, error) {
	cmd := a.command(args...)
	cmd.Env = testagent.Env("BERTH_HTTP_ADDR=" + loopback(a.HTTP))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func has(got, want string, err error) error {
	if err != nil || !strings.Contains(got, want) {
		return fmt.Errorf("want %q, got error %v and:\n%s", want, err, got)
	}
	return nil
}

// await repeats a command until it succeeds and prints want.
func (a agent) await(want string, args ...string) {
	a.T.Helper()
	a.Await(func() error {
		out, err := a.run(args...)
		return has(out, want, err)
	})
}

func (a agent) serves(path, want string) {
	a.T.Helper()
	response, err := http.Get("http://" + loopback(a.HTTP) + path)
	testutil.NoError(a.T, err)
	body, err := io.ReadAll(response.Body)
	testutil.NoError(a.T, has(string(body), want, errors.Join(err, response.Body.Close())))
}

func TestDeveloper(t *testing.T) {
	h := newHome(t)
	dev := h.start(t, "-dev", "-node", "MacBook-Pro.local")
	client := h.start(t, "-node", "laptop", "-data-dir", string(h)+"/data", "-retry-join", loopback(dev.LAN),
		"-enable-local-script-checks", "-hcl", fmt.Sprintf(`disable_remote_exec = false
			service { name = "web", port = 80, checks = [{args = ["echo", "script ran"], interval = "1s"}, {tcp = %q, interval = "1s"}] }`,
			loopback(dev.HTTP)))

	for _, a := range []agent{dev, client} {
		a.await("web", "catalog", "services")
		a.await("yes", "kv", "get", "started")
		for _, network := range []string{"udp", "tcp"} {
			a.Await(func() error {
				query := new(dns.Msg).SetQuestion("web.service.consul.", dns.TypeA)
				response, _, err := (&dns.Client{Net: network}).Exchange(query, loopback(a.DNS))
				return has(response.String(), "A\t127.0.0.1", err)
			})
		}
		a.serves("/ui/", "<html")
		a.serves("/v1/agent/host", `"modelName":`)
		a.await("script ran", "watch", "-type", "checks", "-service", "web")
		a.await("--mode print", "status")
		a.await("", "doctor")
	}
	client.await("shop", "catalog", "services")
	client.Await(func() error {
		out, _ := client.run("explain", "inside") // its status says that nothing is registered
		return has(out, "is not the host's network", nil)
	})
	client.Await(func() error { // the socket has no such route, but it responds only after it has recognized its owner
		out, _ := client.run("members", "-http-addr", "unix://"+string(h)+"/data/admin.sock")
		return has(out, "404", nil)
	})
	client.await("locked", "lock", "job", "echo locked")
	client.await("laptop: remote", "exec", "-node", "laptop", "echo remote")
	client.await("On this Mac", "domain", "add", "example.test")
	client.await("Saved", "snapshot", "save", "state.snap")
	client.await(fmt.Sprintf(`port %d\n' | sudo tee /etc/resolver/consul`, client.DNS), "host", "install", "--mode", "print")

	for _, command := range []string{
		"init", "recover", "sidecar", "host install", "host uninstall", "host status", "host doctor", "host confirm",
		"host standby", "host watch", "host reload", "host reconcile",
	} {
		out, err := client.run(strings.Fields(command)...)
		if err == nil || !strings.HasPrefix(out, "Error: `berth "+command+"` needs Linux: ") || strings.Count(out, "\n") != 1 {
			t.Errorf("berth %s does not refuse in one line: %v\n%s", command, err, out)
		}
	}
	for _, a := range []agent{client, dev} {
		testutil.Equal(t, regexp.MustCompile(`.*(WARN|ERROR).*`).FindString(a.Log.String()), "")
		testutil.Equal(t, a.Stop(syscall.SIGTERM), 0)
	}
}
