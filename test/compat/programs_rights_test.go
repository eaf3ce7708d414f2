//go:build programs

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

// rightsOfPython is what testdata/client.py needs.
const rightsOfPython = `
agent_prefix "" { policy = "read" }
event "deploy" { policy = "write" }
key_prefix "py/" { policy = "write" }
node_prefix "" { policy = "write" }
query "pyq" { policy = "write" }
service_prefix "" { policy = "write" }
session_prefix "" { policy = "write" }`

// One Prometheus looks for the same service in several ways, each with a token of its own. Only two of them have the rights.
func TestPrometheus_Rights(t *testing.T) {
	t.Parallel()
	a := guarded(t)
	register := func(id string) {
		noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{ID: id, Name: "scraped", Address: a.ip, Port: a.http}))
	}
	register("one")
	var config strings.Builder
	config.WriteString("global: {scrape_interval: 1s}\nscrape_configs:\n")
	scrape := func(job, rules, options string) {
		fmt.Fprintf(&config, `
- job_name: '%s'
  metrics_path: /v1/agent/metrics
  params: {format: [prometheus]}
  authorization: {credentials: %s}
  consul_sd_configs: [{server: "%s", token: %s, services: [scraped], refresh_interval: 1s%s}]
  relabel_configs:
  - {source_labels: [__meta_consul_service_id], target_label: id}
  - {source_labels: [__meta_consul_dc], target_label: dc}
  - {target_label: team, replacement: '%[1]s'}
`, job, a.token(t, rightsOfPrometheus), a.addr(), a.token(t, rules), options)
	}
	scrape("all rules", rightsOfPrometheus, "")
	_, rest, _ := strings.Cut(strings.TrimSpace(rightsOfPrometheus), "\n")
	scrape("datacenter", rest, ", datacenter: dc1")
	for what, rules := range lessThan(rightsOfPrometheus) {
		scrape(what, rules, "")
	}
	listen := fmt.Sprintf("127.0.0.1:%d", freePort(t))
	start(t, exec.Command(official(t, "prometheus"), "--config.file="+writeFile(t, "prometheus.yml", config.String()), "--storage.tsdb.path="+t.TempDir(), "--web.listen-address="+listen))
	eventually(t, 30*time.Second, func() error { return wantTargets(listen, "one all rules dc1 up, one datacenter dc1 up") })
	register("two") // by now the others have looked, too
	eventually(t, 20*time.Second, func() error {
		return wantTargets(listen, "one all rules dc1 up, one datacenter dc1 up, two all rules dc1 up, two datacenter dc1 up")
	})
}

// consul-template renders everything with the smallest policy, and less with less.
func TestConsulTemplate_Rights(t *testing.T) {
	t.Parallel()
	a := guarded(t)
	noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "backend", Address: "10.9.0.1", Port: 80}))
	_, err := a.KV().Put(&api.KVPair{Key: "conf/title", Value: []byte("first")}, nil)
	noError(t, err)
	source := writeFile(t, "in.ctmpl", `{{ key "conf/title" }} {{ range ls "conf" }}{{ .Key }} {{ end }}{{ range service "backend" }}{{ .Address }}{{ end }}`)
	render := func(rules string) string {
		target := filepath.Join(t.TempDir(), "out")
		cmd := exec.CommandContext(t.Context(), program(t, "consul-template"), "-once", "-consul-retry=false", "-consul-addr", a.addr(),
			"-consul-token", a.token(t, rules), "-template", source+":"+target)
		if out, err := cmd.CombinedOutput(); err != nil {
			return string(out)
		}
		text, err := os.ReadFile(target)
		noError(t, err)
		return string(text)
	}
	const want = "first title 10.9.0.1"
	eventually(t, 20*time.Second, func() error { // until the service is in the catalog
		if got := render(rightsOfConsulTemplate); got != want {
			return fmt.Errorf("rendered %q, want %q", got, want)
		}
		return nil
	})
	for what, rules := range lessThan(rightsOfConsulTemplate) {
		if render(rules) == want {
			t.Errorf("works %s", what)
		}
	}
}
