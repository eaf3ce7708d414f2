package compat

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

func TestMain(m *testing.M) {
	testagent.KeepRoutes() // proxies reach containers on the machine's bridge
	m.Run()
}

func berthBin(testing.TB) string { return testagent.Binary() }

func freePort(t testing.TB) int { return testutil.FreePort(t) }

// process is a program that runs until the test ends.
type process struct{ *testagent.Process }

// start runs a program with its output kept; it is ended with the test.
func start(t testing.TB, cmd *exec.Cmd) *process {
	t.Helper()
	p := testagent.NewProcess(t, nil)
	cmd.WaitDelay = time.Second // PostgreSQL outlives a killed Patroni, and holds the pipe open
	noError(t, p.StartCommand(cmd))
	return &process{p}
}

// signal sends sig and waits for the end.
func (p *process) signal(sig syscall.Signal) { p.Stop(sig) }

// agent is a running berth and the official client for it.
type agent struct {
	*process
	*api.Client
	node, ip         string
	http, dns        int
	serfLAN, serfWAN int
	secret           string // token of the agent's own clients; "" without access control
}

// startAgent runs `berth agent` as node on ip with free ports and waits until it has a leader.
func startAgent(t testing.TB, node, ip string, args ...string) *agent {
	t.Helper()
	return startAgentAs(t, "", node, ip, args...)
}

// startAgentAs is startAgent for an agent that answers only who has a token. Without an argument about Docker it sees no containers.
func startAgentAs(t testing.TB, secret, node, ip string, args ...string) *agent {
	t.Helper()
	a := launchAgent(t, secret, node, ip, args...)
	a.awaitCluster()
	return a
}

// launchAgent is startAgentAs without the wait, for servers that need each other to elect a leader.
func launchAgent(t testing.TB, secret, node, ip string, args ...string) *agent {
	t.Helper()
	p, ports := testagent.New(t, berthBin(t), "agent", "-node", node, "-bind", ip, "-client", ip)
	p.Args = append(p.Args, args...)
	if slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "-docker-") }) {
		p.Env = append(p.Env, "DOCKER_HOST="+os.Getenv("DOCKER_HOST"))
	}
	p.Start()
	a := &agent{process: &process{p}, node: node, ip: ip, secret: secret}
	a.http, a.dns, a.serfLAN, a.serfWAN = ports.HTTP, ports.DNS, ports.LAN, ports.WAN
	a.Client = a.client(t)
	return a
}

func (a *agent) awaitCluster() {
	a.T.Helper()
	a.Await(func() error {
		leader, err := a.Status().Leader()
		if err == nil && leader == "" {
			err = errors.New("no leader")
		}
		return err
	})
	a.Await(func() error { // sessions need it
		checks, _, err := a.Health().Node(a.node, nil)
		if err == nil && len(checks) == 0 {
			err = errors.New("the node is not in the catalog")
		}
		return err
	})
}

// addr is where the HTTP API is.
func (a *agent) addr() string { return fmt.Sprintf("%s:%d", a.ip, a.http) }

// client makes a further client with connections of its own.
func (a *agent) client(t testing.TB) *api.Client {
	t.Helper()
	return a.clientAs(t, a.secret)
}

// clientAs makes a client that sends a token.
func (a *agent) clientAs(t testing.TB, secret string) *api.Client {
	t.Helper()
	conf := api.DefaultConfig()
	conf.Address, conf.Token = a.addr(), secret
	c, err := api.NewClient(conf)
	noError(t, err)
	return c
}

// dev runs a fresh -dev server as node n1.
func dev(t testing.TB, args ...string) *agent {
	t.Helper()
	return startAgent(t, "n1", "127.0.0.1", append([]string{"-dev"}, args...)...)
}

// server runs a fresh durable server as node n1.
func server(t testing.TB, args ...string) *agent {
	t.Helper()
	return startAgent(t, "n1", "127.0.0.1", append([]string{"-server", "-bootstrap-expect", "1", "-data-dir", t.TempDir()}, args...)...)
}

// eventually calls f until it returns nil; after limit the test ends with f's last error.
func eventually(t testing.TB, limit time.Duration, f func() error) {
	t.Helper()
	deadline := time.Now().Add(limit)
	for {
		err := f()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %v", limit, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("unexpected error: %v", err)
	}
}

func equal(t testing.TB, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got  %#v\nwant %#v", got, want)
	}
}

// must gives the answer of a client's read and ends the test when there is none.
func must[T any](v T, _ *api.QueryMeta, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		noError(t, err)
		return v
	}
}
