//go:build releases

package releases

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

const (
	managementToken = "10000000-0000-4000-8000-000000000001"
	gossipKey       = "MDEyMzQ1Njc4OTAxMjM0NQ=="
)

// agent is a configuration and a data directory that one binary after another runs with.
type agent struct {
	t               *testing.T
	name, dir       string
	http, dns, serf int
	documents       []string // of configuration; later ones win
	process         *testagent.Process
}

func newAgent(t *testing.T, name string, documents ...string) *agent {
	dir := t.TempDir()
	p, ports := testagent.New(t)
	// All configuration is in the documents, so that a later one can override any key.
	p.Env = slices.DeleteFunc(p.Env, func(variable string) bool {
		return !strings.HasPrefix(variable, "PATH=") && !strings.HasPrefix(variable, "DOCKER_HOST=")
	})
	p.StopSignal = syscall.SIGKILL
	a := &agent{t: t, name: name, dir: dir, http: ports.HTTP, dns: ports.DNS, serf: ports.LAN, process: p}
	base := fmt.Sprintf(`
node_name: %s
data_dir: %s/data
bind_addr: 127.0.0.1
ports: {http: %d, dns: %d, serf_lan: %d, serf_wan: %d, server: %d}
encrypt: %s
retry_interval: 1s
leave_on_terminate: false
autopilot: {server_stabilization_time: 1s, last_contact_threshold: 5s, cleanup_dead_servers: false}
dns_config: {resolv_conf: %[2]s/no-resolv.conf}
registrator: {enabled: false}
`, name, a.dir, a.http, a.dns, a.serf, ports.WAN, ports.Server, gossipKey)
	a.documents = append([]string{base}, documents...)
	return a
}

func serverOf(n int) string { return fmt.Sprintf("{server: true, bootstrap_expect: %d}", n) }

func (a *agent) configure(format string, args ...any) {
	a.documents = append(a.documents, fmt.Sprintf(format, args...))
}

func (a *agent) join(other *agent) { a.configure(`retry_join: ["127.0.0.1:%d"]`, other.serf) }

func (a *agent) enableACLs() {
	a.configure(`acl: {enabled: true, default_policy: deny, enable_token_persistence: true,
  tokens: {initial_management: %s, dns: %[1]s}}`, managementToken)
}

// attachEngine gives the agent a scripted Docker engine.
func (a *agent) attachEngine() *enginetest.Engine {
	dir, err := os.MkdirTemp("", "engine") // t.TempDir may be too long for a socket
	testutil.NoError(a.t, err)
	a.t.Cleanup(func() { os.RemoveAll(dir) })
	engine := enginetest.New()
	engine.Serve(a.t, dir+"/sock")
	a.configure(`registrator: {enabled: true, docker: "unix://%s/sock"}`, dir)
	return engine
}

// start returns when the HTTP API responds.
func (a *agent) start(binary string, flags ...string) {
	a.t.Helper()
	cmd := exec.Command(binary, "agent")
	for i, document := range a.documents {
		file := fmt.Sprintf("%s/%d.yaml", a.dir, i)
		testutil.NoError(a.t, os.WriteFile(file, []byte(document), 0o600))
		cmd.Args = append(cmd.Args, "-config-file", file)
	}
	cmd.Args, cmd.Dir = append(cmd.Args, flags...), a.dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	testutil.NoError(a.t, a.process.StartCommand(cmd))
	a.process.Await(func() error {
		_, err := a.send("GET /")
		return err
	})
}

func (a *agent) stop(signal os.Signal) { a.process.Stop(signal.(syscall.Signal)) }

func (a *agent) restart(binary string) {
	a.t.Helper()
	a.stop(syscall.SIGTERM)
	a.start(binary)
}

// reset stops the agent and removes its data.
func (a *agent) reset() {
	a.stop(os.Kill)
	testutil.NoError(a.t, os.RemoveAll(a.dir+"/data"))
}

type response struct {
	status int
	header http.Header
	body   string
	value  any // the body, decoded if it is JSON
}

var client = &http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}

// send takes a request of the form "METHOD path [body]".
func (a *agent) send(request string) (response, error) {
	return a.sendAs(managementToken, request)
}

func (a *agent) sendAs(token, request string) (response, error) {
	parts := append(strings.SplitN(request, " ", 3), "")
	url := fmt.Sprintf("http://127.0.0.1:%d%s", a.http, parts[1])
	req, err := http.NewRequest(parts[0], url, strings.NewReader(parts[2]))
	if err != nil {
		return response{}, err
	}
	req.Header.Set("X-Consul-Token", token)
	resp, err := client.Do(req)
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	r := response{resp.StatusCode, resp.Header, string(body), string(body)}
	if json.Valid(body) {
		dec := json.NewDecoder(strings.NewReader(r.body))
		dec.UseNumber() // times and flags do not fit a float64
		err = errors.Join(err, dec.Decode(&r.value))
	}
	return r, err
}

// await repeats a request until it succeeds with a body that has all the texts.
func (a *agent) await(request string, texts ...string) (r response) {
	a.t.Helper()
	eventually(a.t, func() (err error) {
		r, err = a.send(request)
		lacks := func(text string) bool { return !strings.Contains(r.body, text) }
		if err == nil && (r.status != 200 || slices.ContainsFunc(texts, lacks)) {
			err = fmt.Errorf("%s: %.100q: %d %.500s, want %q", a.name, request, r.status, r.body, texts)
		}
		return err
	})
	return r
}

// values returns what the agent responds to GET requests.
func (a *agent) values(paths ...string) facts {
	a.t.Helper()
	f := facts{}
	for _, path := range paths {
		f.addValues(path, a.await("GET "+path).value)
	}
	return f
}

func (a *agent) awaitDNS(service, address string) {
	a.t.Helper()
	query := new(dns.Msg).SetQuestion(service+".service.consul.", dns.TypeA)
	eventually(a.t, func() error {
		reply, err := dns.Exchange(query, fmt.Sprint("127.0.0.1:", a.dns))
		if err == nil && !strings.Contains(fmt.Sprint(reply.Answer), address) {
			err = fmt.Errorf("%s does not resolve %s to %s:\n%v", a.name, service, address, reply)
		}
		return err
	})
}
