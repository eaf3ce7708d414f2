//go:build e2e

// Package e2e drives the real binary against real Docker engines over real sockets.
package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"

	"github.com/miekg/dns"

	"berth/internal/testkit/testagent"
)

func berthBin(testing.TB) string { return testagent.Binary() }

// soon is the limit of what promises no time: only what hangs exceeds it, however busy the machine is.
const soon = 45 * time.Second

// agent is a berth process with ports of its own.
type agent struct {
	*process
	http, dns, lan int
}

// newAgent is an agent that was not started yet: `berth ARGS...`, as node e2e unless args say otherwise. With
// dockerHost "" there is no engine.
func newAgent(t testing.TB, dockerHost string, args ...string) *agent {
	t.Helper()
	p, ports := testagent.New(t, append([]string{berthBin(t)}, args...)...)
	p.Env = append(p.Env, "BERTH_NODE_NAME=e2e")
	if dockerHost != "" {
		p.Env = append(p.Env, "DOCKER_HOST="+dockerHost)
	}
	return &agent{process: &process{p, t}, http: ports.HTTP, dns: ports.DNS, lan: ports.LAN}
}

// startAgent runs `berth agent ARGS...` and waits until there is a leader.
func startAgent(t testing.TB, dockerHost string, args ...string) *agent {
	t.Helper()
	a := newAgent(t, dockerHost, append([]string{"agent"}, args...)...)
	a.start()
	a.waitLeader()
	return a
}

// scripted is an engine that tests write the containers of, with an agent that watches it.
func scripted(t testing.TB, args ...string) (*enginetest.Engine, *agent) {
	t.Helper()
	eng := enginetest.New()
	sock := filepath.Join(t.TempDir(), "docker.sock")
	eng.Serve(t, sock)
	return eng, startAgent(t, "unix://"+sock, args...)
}

func (a *agent) waitLeader() {
	a.t.Helper()
	a.Await(func() error {
		body, err := a.get("/v1/status/leader")
		if err == nil && string(body) == `""` {
			err = errors.New("no leader")
		}
		return err
	})
}

func (a *agent) get(path string) ([]byte, error) { return a.do(http.MethodGet, path, "") }

func (a *agent) put(path, body string) ([]byte, error) { return a.do(http.MethodPut, path, body) }

func (a *agent) do(method, path, body string) ([]byte, error) {
	req, err := http.NewRequest(method, fmt.Sprintf("http://127.0.0.1:%d%s", a.http, path), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, b)
	}
	return b, err
}

func (a *agent) getJSON(path string, into any) {
	a.t.Helper()
	b, err := a.get(path)
	testutil.NoError(a.t, err)
	testutil.NoError(a.t, json.Unmarshal(b, into))
}

// berth runs a berth command against this agent.
func (a *agent) berth(args ...string) (string, error) {
	cmd := exec.Command(berthBin(a.t), args...)
	cmd.Env = append(a.Env, fmt.Sprintf("BERTH_HTTP_ADDR=127.0.0.1:%d", a.http))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// query asks this agent's DNS over UDP.
func (a *agent) query(name string, qtype uint16) (*dns.Msg, error) {
	m := new(dns.Msg)
	m.SetQuestion(dns.Fqdn(name), qtype)
	c := dns.Client{Timeout: 10 * time.Second} // outlasts a stall of a busy machine
	r, _, err := c.Exchange(m, net.JoinHostPort("127.0.0.1", fmt.Sprint(a.dns)))
	return r, err
}

// answers gives the answer section's data, sorted: addresses, or port and target for SRV.
func (a *agent) answers(name string, qtype uint16) ([]string, int, error) {
	r, err := a.query(name, qtype)
	if err != nil {
		return nil, 0, err
	}
	var out []string
	for _, rr := range r.Answer {
		switch rr := rr.(type) {
		case *dns.A:
			out = append(out, rr.A.String())
		case *dns.SRV:
			out = append(out, fmt.Sprintf("%d %s", rr.Port, rr.Target))
		default:
			out = append(out, rr.String())
		}
	}
	slices.Sort(out)
	return out, r.Rcode, nil
}

// resolves says whether name has an answer of this type now.
func (a *agent) resolves(name string, qtype uint16) error {
	got, rcode, err := a.answers(name, qtype)
	if err == nil && len(got) == 0 {
		err = fmt.Errorf("%s: %s, no answer", name, dns.RcodeToString[rcode])
	}
	return err
}

// gone says whether name does not exist now.
func (a *agent) gone(name string) error {
	got, rcode, err := a.answers(name, dns.TypeA)
	if err == nil && rcode != dns.RcodeNameError {
		err = fmt.Errorf("%s still answers %s %v", name, dns.RcodeToString[rcode], got)
	}
	return err
}
