package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

func TestMain(m *testing.M) {
	testagent.KeepRoutes() // agents check containers on the bridges of the engines
	os.Exit(dockertest.Main(m))
}

// agent is a berth process, and the address of its web interface and API.
type agent struct {
	*testagent.Process
	t     testing.TB
	url   string
	lan   int
	dns   int
	token string // for requests of the test; "" is none
}

// startAgent runs `berth agent -node NODE ARGS...` for the containers of a Docker engine; dockerHost "" is none. It waits for a leader.
func startAgent(t testing.TB, node, dockerHost string, args ...string) *agent {
	t.Helper()
	p, ports := testagent.New(t, testagent.Binary(), "agent", "-node", node, "-data-dir", t.TempDir())
	if dockerHost == "" {
		p.Args = append(p.Args, "-docker=false") // or else the missing engine is a problem
	} else {
		p.Env = append(p.Env, "DOCKER_HOST="+dockerHost)
	}
	p.Args, p.StopSignal = append(p.Args, args...), syscall.SIGKILL
	a := &agent{Process: p, t: t, url: fmt.Sprint("http://127.0.0.1:", ports.HTTP), lan: ports.LAN, dns: ports.DNS}
	a.start()
	return a
}

// startServer is startAgent for a datacenter of one server.
func startServer(t testing.TB, node, dockerHost string, args ...string) *agent {
	t.Helper()
	return startAgent(t, node, dockerHost, append([]string{"-server", "-bootstrap-expect", "1"}, args...)...)
}

func (a *agent) start() {
	a.t.Helper()
	a.Start()
	a.Await(func() error {
		if leader, err := a.try("GET", "/v1/status/leader", nil); err != nil || leader == `""` {
			return fmt.Errorf("no leader (%v)", err)
		}
		return nil
	})
}

func (a *agent) kill() { a.Stop(syscall.SIGKILL) }

func (a *agent) try(method, path string, body any) (string, error) {
	text, isText := body.(string)
	if !isText && body != nil {
		b, err := json.Marshal(body)
		testutil.NoError(a.t, err)
		text = string(b)
	}
	req, err := http.NewRequest(method, a.url+path, strings.NewReader(text))
	testutil.NoError(a.t, err)
	req.Header.Set("X-Consul-Token", a.token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, b)
	}
	return strings.TrimSpace(string(b)), err
}

func (a *agent) put(path string, body any) string {
	a.t.Helper()
	answer, err := a.try("PUT", path, body)
	testutil.NoError(a.t, err)
	return answer
}

// ui runs `berth ui`, and returns its link and the advice beside it.
func (a *agent) ui(args ...string) (link, advice string) {
	a.t.Helper()
	var stderr strings.Builder
	command := exec.Command(testagent.Binary(), append([]string{"ui", "-http-addr", a.url, "-token", a.token}, args...)...)
	command.Stderr = &stderr
	out, err := command.Output()
	testutil.NoError(a.t, err)
	return strings.TrimSpace(string(out)), stderr.String()
}

// service registers an instance with one check of the given status and output. An open page never sees another status.
func (a *agent) service(name, id, status, output string, tags ...string) {
	a.t.Helper()
	check := map[string]any{"CheckID": "check " + id, "Name": "HTTP /health", "TTL": "24h", "Status": status}
	a.put("/v1/agent/service/register", map[string]any{"Name": name, "ID": id, "Port": 8080, "Tags": tags, "Check": check})
	a.check(id, status, output)
}

func (a *agent) check(id, status, output string) {
	a.t.Helper()
	a.put("/v1/agent/check/update/"+url.PathEscape("check "+id), map[string]any{"Status": status, "Output": output})
}
