package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

func TestMain(m *testing.M) { os.Exit(dockertest.Main(m)) }

// agent is a berth process, and the address of its web interface and API.
type agent struct {
	t     testing.TB
	url   string
	args  []string
	env   []string
	cmd   *exec.Cmd
	lan   int
	token string // for requests of the test; "" is none
}

// startAgent runs `berth agent -node NODE ARGS...` for the containers of a Docker engine; dockerHost "" is none. It waits for a leader.
func startAgent(t testing.TB, node, dockerHost string, args ...string) *agent {
	t.Helper()
	if dockerHost == "" {
		dockerHost = "unix://" + filepath.Join(t.TempDir(), "no-engine.sock")
		args = append([]string{"-docker=false"}, args...) // or else the missing engine is a problem
	}
	port := testutil.FreePort(t)
	a := &agent{t: t, url: fmt.Sprint("http://127.0.0.1:", port), lan: testutil.FreePort(t)}
	a.args = append([]string{"agent", "-node", node, "-bind", "127.0.0.1", "-data-dir", t.TempDir(), "-http-port", fmt.Sprint(port), "-dns-port", fmt.Sprint(testutil.FreePort(t)),
		"-server-port", fmt.Sprint(testutil.FreePort(t)), "-serf-lan-port", fmt.Sprint(a.lan), "-serf-wan-port", fmt.Sprint(testutil.FreePort(t))}, args...)
	a.env = append(os.Environ(), testutil.NoResolver, "DOCKER_HOST="+dockerHost)
	t.Cleanup(a.kill)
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
	binary := os.Getenv("BERTH_BIN")
	if binary == "" {
		binary = "../../bin/berth"
	}
	log, err := os.CreateTemp(a.t.TempDir(), "log")
	testutil.NoError(a.t, err)
	defer log.Close()
	a.cmd = exec.Command(binary, a.args...)
	a.cmd.Env, a.cmd.Stdout, a.cmd.Stderr = a.env, log, log
	testutil.NoError(a.t, a.cmd.Start())
	testutil.Eventually(a.t, soon, 10*time.Millisecond, func() error {
		if leader, err := a.try("GET", "/v1/status/leader", nil); err != nil || leader == `""` {
			said, _ := os.ReadFile(log.Name())
			return fmt.Errorf("no leader (%v); the agent said:\n%s", err, said)
		}
		return nil
	})
}

func (a *agent) kill() {
	_ = a.cmd.Process.Kill()
	_ = a.cmd.Wait()
}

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

// service registers an instance with one check of the given status and output.
func (a *agent) service(name, id, status, output string, tags ...string) {
	a.t.Helper()
	a.put("/v1/agent/service/register", map[string]any{"Name": name, "ID": id, "Port": 8080, "Tags": tags, "Check": map[string]any{"CheckID": "check " + id, "Name": "HTTP /health", "TTL": "24h"}})
	a.check(id, status, output)
}

func (a *agent) check(id, status, output string) {
	a.t.Helper()
	a.put("/v1/agent/check/update/"+url.PathEscape("check "+id), map[string]any{"Status": status, "Output": output})
}
