//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"
)

// Failures that need a whole agent or a cluster; the tests of package registrator have the others.

// twoNodes is a server without containers and a second node that watches e.
func twoNodes(t testing.TB, e *dockertest.Engine, server bool) (a, b *agent) {
	t.Helper()
	node := func(name, dockerHost string, args ...string) *agent {
		return newAgent(t, dockerHost, append([]string{"agent", "-node", name, "-data-dir", t.TempDir()}, args...)...)
	}
	servers := []string{"-server", "-bootstrap-expect", "1"}
	if server {
		servers[2] = "2"
	}
	a = node("a", "", servers...)
	b = node("b", e.Host(), "-retry-join", fmt.Sprint("127.0.0.1:", a.lan), "-config", "retry_interval: 200ms")
	if server {
		b.Args = append(b.Args, servers...)
	}
	a.start()
	b.start()
	a.waitLeader()
	b.waitLeader()
	return a, b
}

func (a *agent) named(name string) func() error {
	return func() error { return a.resolves(name+".service.consul", dns.TypeA) }
}

func (a *agent) unnamed(name string) func() error {
	return func() error { return a.gone(name + ".service.consul") }
}

// A host loses power: its instances leave DNS on the other hosts, and return with the host.
func TestHostPowerOff_InstancesLeaveAndReturn(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a, b := twoNodes(t, e, false)
	e.Docker("run", "-d", "-l", "SERVICE_NAME=far", "-p", "8080", dockertest.Image)
	testutil.Eventually(t, soon, 10*time.Millisecond, a.named("far"))
	b.kill()
	off := time.Now()
	testutil.Eventually(t, soon, 10*time.Millisecond, a.unnamed("far"))
	t.Logf("out of DNS %v after the power went", time.Since(off).Round(time.Millisecond))
	b.start()
	testutil.Eventually(t, soon, 10*time.Millisecond, a.named("far"))
}

// Without a leader nothing can be written. DNS keeps the names of other hosts and follows the containers of this
// one. When there is a leader again, the catalog becomes what Docker says, and no name is missing meanwhile.
func TestNoLeader_NamesGoOn(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a, b := twoNodes(t, e, true)
	gone := e.Docker("run", "-d", "-l", "SERVICE_NAME=before", "-p", "8080", dockertest.Image)
	e.Docker("run", "-d", "-l", "SERVICE_NAME=stays", "-p", "8080", dockertest.Image)
	testutil.Eventually(t, soon, 10*time.Millisecond, b.named("before"))
	testutil.Eventually(t, soon, 10*time.Millisecond, b.named("stays"))
	a.kill()
	testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
		if body, err := b.get("/v1/status/leader"); err == nil && string(body) != `""` {
			return fmt.Errorf("there is a leader: %s", body)
		}
		return nil
	})
	e.Docker("run", "-d", "-l", "SERVICE_NAME=during", "-p", "8080", dockertest.Image)
	e.Docker("rm", "-f", gone)
	testutil.NoError(t, b.named("stays")())
	testutil.Eventually(t, soon, 10*time.Millisecond, b.named("during")) // this host's own are known all the same
	testutil.Eventually(t, soon, 10*time.Millisecond, b.unnamed("before"))
	out, err := b.berth("explain")
	if err != nil || !strings.Contains(out, "during") {
		t.Errorf("explain without a leader: %v\n%s", err, out)
	}
	a.start()
	testutil.Eventually(t, soon, 5*time.Millisecond, func() error {
		for _, n := range []string{"during", "stays"} {
			if err := b.named(n)(); err != nil {
				t.Fatalf("lost while a leader came: %v", err)
			}
		}
		if body, err := b.get("/v1/catalog/service/during"); err != nil || !strings.Contains(string(body), "during") {
			return fmt.Errorf("not in the catalog: %v", err)
		}
		return a.named("during")()
	})
	testutil.Eventually(t, soon, 20*time.Millisecond, a.unnamed("before"))
	testutil.NoError(t, b.unnamed("before")())
}

// The catalog refuses one instance: the others are registered, and explain says why.
func TestWriteRefused_OtherInstancesAreRegistered(t *testing.T) {
	testutil.Long(t)
	eng, a := scripted(t, "-dev")
	run := func(name, hostPort, checkName string) string {
		return eng.Run(enginetest.Container{Name: name, Labels: map[string]string{"SERVICE_NAME": name, "SERVICE_CHECK_TTL": "1h",
			"SERVICE_CHECK_INITIAL_STATUS": "passing", "SERVICE_CHECK_NAME": checkName},
			Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: hostPort}}}})
	}
	bad := run("refused", "25001", "a\x00b")
	for i := range 5 {
		run(fmt.Sprint("fine", i), fmt.Sprint(25002+i), "x")
	}
	for i := range 5 {
		testutil.Eventually(t, soon, 10*time.Millisecond, a.named(fmt.Sprint("fine", i)))
	}
	testutil.Eventually(t, soon, 10*time.Millisecond, a.unnamed("refused"))
	testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
		p := a.port(bad)
		if p.Reason != "refused" || !strings.Contains(p.Detail, "zero byte") {
			return fmt.Errorf("explain says %+v", p)
		}
		return nil
	})
	eng.Change(bad, func(c *enginetest.Container) { c.Labels["SERVICE_CHECK_NAME"] = "ab" })
	eng.Stop(bad)
	eng.Start(bad)
	testutil.Eventually(t, soon, 10*time.Millisecond, a.named("refused"))
	testutil.Equal(t, a.port(bad).Reason, "")
}

// A container cannot take an ID that the API has registered on this host.
func TestIDTakenByAPI_IsRefusedToContainers(t *testing.T) {
	testutil.Long(t)
	eng, a := scripted(t, "-dev")
	_, err := a.put("/v1/agent/service/register", `{"Name":"mine","ID":"mine-1","Address":"127.0.0.7","Port":1}`)
	testutil.NoError(t, err)
	id := eng.Run(enginetest.Container{Name: "thief", Labels: map[string]string{"SERVICE_NAME": "mine", "SERVICE_ID": "mine-1"},
		Ports: map[string][]enginetest.Binding{"80/tcp": {{HostPort: "25001"}}}})
	testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
		if p := a.port(id); p.Reason != "id-taken" || !strings.Contains(p.Detail, "API") {
			return fmt.Errorf("explain says %+v", p)
		}
		return nil
	})
	got, _, err := a.answers("mine.service.consul", dns.TypeA)
	testutil.NoError(t, err)
	testutil.Equal(t, got, []string{"127.0.0.7"})
}

// port is what explain says of a container's only port; empty while the container is not known.
func (a *agent) port(container string) berth.PortReport {
	a.t.Helper()
	var reps []berth.ContainerReport
	if b, err := a.get("/v1/agent/explain?container=" + container); err == nil {
		testutil.NoError(a.t, json.Unmarshal(b, &reps))
	}
	if len(reps) != 1 || len(reps[0].Ports) != 1 {
		return berth.PortReport{}
	}
	return reps[0].Ports[0]
}

// checksOf are the checks of a service as the agent knows them: the catalog learns an output alone
// much later.
func (a *agent) checksOf(service string) []berth.Check {
	a.t.Helper()
	var all map[string]berth.Check
	a.getJSON("/v1/agent/checks", &all)
	var out []berth.Check
	for _, c := range all {
		if c.ServiceName == service {
			out = append(out, c)
		}
	}
	return out
}

// Check targets that hang, send without end or redirect for ever cost their own check only.
func TestBadCheckTargets_CostTheirOwnCheckOnly(t *testing.T) {
	testutil.Long(t)
	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "secret of another host") }))
	defer elsewhere.Close()
	mux := http.NewServeMux()
	mux.HandleFunc("/hang", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux.HandleFunc("/endless", func(w http.ResponseWriter, r *http.Request) {
		for r.Context().Err() == nil {
			if _, err := w.Write(make([]byte, 1<<16)); err != nil {
				return
			}
		}
	})
	mux.HandleFunc("/loop", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/loop", http.StatusFound) })
	mux.HandleFunc("/away", func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, strings.Replace(elsewhere.URL, "127.0.0.1", "localhost", 1), http.StatusFound)
	})
	mux.HandleFunc("/ok", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "fine") })
	target := httptest.NewServer(mux)
	defer target.Close()
	_, port, err := net.SplitHostPort(target.Listener.Addr().String())
	testutil.NoError(t, err)

	eng, a := scripted(t, "-dev")
	for _, path := range []string{"hang", "endless", "loop", "away", "ok"} {
		eng.Run(enginetest.Container{Name: path, Ports: map[string][]enginetest.Binding{"80/tcp": {{HostPort: port}}},
			Labels: map[string]string{"SERVICE_NAME": path, "SERVICE_CHECK_HTTP": "/" + path, "SERVICE_CHECK_INTERVAL": "1s"}})
	}
	for path, want := range map[string]string{"hang": "critical", "endless": "passing", "loop": "critical", "away": "critical", "ok": "passing"} {
		testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
			checks := a.checksOf(path)
			if len(checks) != 1 || checks[0].Status != want || checks[0].Output == "" {
				return fmt.Errorf("checks of %s: %d", path, len(checks))
			}
			if strings.Contains(checks[0].Output, "secret") || len(checks[0].Output) > 8<<10 {
				t.Errorf("output of %s: %d bytes %.200s", path, len(checks[0].Output), checks[0].Output)
			}
			return nil
		})
	}
	testutil.NoError(t, a.named("ok")())
	testutil.NoError(t, a.gone("away.service.consul"))
}

// Exec checks: one that succeeds, one whose command does not exist, one that never ends and of
// which no second one is started.
func TestExecChecks_OneAtATime(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a := startAgent(t, e.Host(), "-dev", "-config", "registrator: {docker: "+e.Host()+"}")
	run := func(name, command string) string {
		return e.Docker("run", "-d", "-l", "SERVICE_NAME="+name, "-l", "SERVICE_CHECK_DOCKER="+command, "-l", "SERVICE_CHECK_SHELL=none",
			"-l", "SERVICE_CHECK_INTERVAL=1", "-l", "SERVICE_CHECK_TIMEOUT=1s", "-p", "8080", dockertest.Image)
	}
	run("good", "/webapp -check http://127.0.0.1:8080/health")
	run("missing", "/bin/nothing")
	hangs := run("hangs", "/webapp 9999")
	e.Docker("run", "-d", "-l", "SERVICE_NAME=noshell", "-l", "SERVICE_CHECK_DOCKER=true", "-l", "SERVICE_CHECK_INTERVAL=1",
		"-p", "8080", dockertest.Image)
	output := func(name, status, text string) func() error {
		return func() error {
			checks := a.checksOf(name)
			if len(checks) != 1 || checks[0].Status != status || !strings.Contains(checks[0].Output, text) {
				return fmt.Errorf("%s: %+v, want %s with %q", name, checks, status, text)
			}
			return nil
		}
	}
	testutil.Eventually(t, soon, 50*time.Millisecond, output("good", "passing", ""))
	testutil.Eventually(t, soon, 10*time.Millisecond, a.named("good"))
	testutil.Eventually(t, soon, 50*time.Millisecond, output("missing", "critical", "no such file"))
	testutil.Eventually(t, soon, 50*time.Millisecond, output("noshell", "critical", "/bin/sh"))
	testutil.Eventually(t, soon, 50*time.Millisecond, output("hangs", "critical", "still runs"))
	began := time.Now()
	testutil.Eventually(t, soon, 500*time.Millisecond, func() error {
		if n := strings.Count(e.Docker("top", hangs), "/webapp 9999"); n != 1 {
			t.Fatalf("%d commands of the check run in the container, want 1", n)
		}
		if time.Since(began) < 5*time.Second {
			return fmt.Errorf("watching")
		}
		return nil
	})
}

// When another program has the configured DNS port, the agent ends with status 4 and names the program.
func TestDNSPortBusy_EndsTheStart(t *testing.T) {
	testutil.Long(t)
	var port int // held for both protocols: else another test's connection may have it
	for held := false; !held; {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		testutil.NoError(t, err)
		defer l.Close()
		port = l.Addr().(*net.TCPAddr).Port
		if p, err := net.ListenPacket("udp", l.Addr().String()); err == nil {
			defer p.Close()
			held = true
		}
	}
	a := newAgent(t, "", "agent", "-server", "-bootstrap-expect", "1", "-data-dir", t.TempDir(), "-dns-port", fmt.Sprint(port))
	a.start()
	select {
	case <-a.Done:
	case <-time.After(soon):
		t.Fatal("the agent runs without its DNS port")
	}
	testutil.Equal(t, a.Cmd.ProcessState.ExitCode(), 4)
	for _, want := range []string{fmt.Sprint(port), "in use by", filepath.Base(os.Args[0])[:8], fmt.Sprint(os.Getpid())} {
		if !strings.Contains(a.Log.String(), want) {
			t.Errorf("the message does not name %q:\n%s", want, a.Log.String())
		}
	}
}

// netns is a network namespace with its own loopback; run runs a command in it.
func netns(t *testing.T) (run func(name string, args ...string) (string, error), name string) {
	t.Helper()
	name = dockertest.Netns(t)
	run = func(cmd string, args ...string) (string, error) {
		out, err := exec.Command("ip", append([]string{"netns", "exec", name, cmd}, args...)...).CombinedOutput()
		return string(out), err
	}
	return run, name
}

// docker0 appears after the start of the agent: DNS answers there as well. An optional address that another
// program has is bound when the operator hands it over.
func TestDocker0ComesLater_DNSAnswersThere(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	run, ns := netns(t)
	holder, dir := heldIn(t, ns, "127.0.0.1:53"), t.TempDir()
	startProcess(t, append(os.Environ(), "DOCKER_HOST=unix:///nowhere/docker.sock"), "ip", "netns", "exec", ns, berthBin(t),
		"agent", "-node", "later", "-bind", "127.0.0.1", "-server", "-bootstrap-expect", "1", "-data-dir", dir)
	ask := func(addr string) func() error {
		return func() error {
			out, err := run(berthBin(t), "resolve", "-dns-addr", addr, "-timeout", "1s", "consul.service.consul")
			if err != nil {
				return fmt.Errorf("at %s: %v %s", addr, err, out)
			}
			return nil
		}
	}
	testutil.Eventually(t, soon, 50*time.Millisecond, ask("127.0.0.1:8600"))
	if ask("172.17.0.1:53")() == nil {
		t.Fatal("docker0 answers before it is there")
	}
	for _, c := range []string{"ip link add docker0 type bridge", "ip addr add 172.17.0.1/16 dev docker0", "ip link set docker0 up"} {
		f := strings.Fields(c)
		if out, err := run(f[0], f[1:]...); err != nil {
			t.Fatalf("%s: %v %s", c, err, out)
		}
	}
	testutil.Eventually(t, soon, 50*time.Millisecond, ask("172.17.0.1:53"))
	holder.Close()
	testutil.NoError(t, os.Remove(dir+"/port-53-holders"))
	testutil.Eventually(t, soon, 200*time.Millisecond, ask("127.0.0.1:53"))
}

// heldIn binds a UDP address inside a network namespace.
func heldIn(t *testing.T, ns, addr string) io.Closer {
	t.Helper()
	type result struct {
		c   io.Closer
		err error
	}
	done := make(chan result, 1)
	go func() {
		runtime.LockOSThread() // the thread stays in the other namespace, and ends with the goroutine
		f, err := os.Open("/var/run/netns/" + ns)
		if err != nil {
			done <- result{err: err}
			return
		}
		defer f.Close()
		if err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err != nil {
			done <- result{err: err}
			return
		}
		c, err := net.ListenPacket("udp4", addr)
		done <- result{c, err}
	}()
	r := <-done
	if r.err != nil {
		t.Skipf("cannot bind inside a network namespace: %v", r.err)
	}
	t.Cleanup(func() { r.c.Close() })
	return r.c
}

// An agent is paused until the others take it for failed. After it wakes, both nodes soon have what changed
// meanwhile.
func TestPausedAgent_IsRightWhenItWakes(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	e := dockertest.Start(t)
	a, b := twoNodes(t, e, false)
	old := e.Docker("run", "-d", "-l", "SERVICE_NAME=old", "-p", "8080", dockertest.Image)
	e.Docker("run", "-d", "-l", "SERVICE_NAME=stays", "-p", "8080", dockertest.Image)
	testutil.Eventually(t, soon, 10*time.Millisecond, a.named("old"))
	testutil.Eventually(t, soon, 10*time.Millisecond, a.named("stays"))
	testutil.NoError(t, b.Cmd.Process.Signal(syscall.SIGSTOP))
	paused := time.Now()
	e.Docker("rm", "-f", old)
	e.Docker("run", "-d", "-l", "SERVICE_NAME=new", "-p", "8080", dockertest.Image)
	testutil.Eventually(t, soon, 50*time.Millisecond, a.unnamed("stays")) // given up
	t.Logf("the others gave it up after %v", time.Since(paused).Round(time.Millisecond))
	testutil.NoError(t, b.Cmd.Process.Signal(syscall.SIGCONT))
	woke := time.Now()
	for _, x := range []*agent{a, b} {
		testutil.Eventually(t, soon, 10*time.Millisecond, x.named("new"))
		testutil.Eventually(t, soon, 10*time.Millisecond, x.named("stays"))
		testutil.Eventually(t, soon, 10*time.Millisecond, x.unnamed("old"))
	}
	t.Logf("right on both nodes %v after it woke", time.Since(woke).Round(time.Millisecond))
	var nodes []struct{ Node string }
	body, err := a.get("/v1/catalog/nodes")
	testutil.NoError(t, err)
	testutil.NoError(t, json.Unmarshal(body, &nodes))
	testutil.Equal(t, len(nodes), 2)
}
