//go:build programs

package compat

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// labelled is a container with Traefik's labels. Its name is also that of its service, unless a label says otherwise: both providers
// take it where Traefik's labels name nothing.
type labelled struct {
	name   string
	ports  []string
	labels []string
}

var labelledContainers = []labelled{
	{"plain", []string{"8080", "8081"}, []string{"SERVICE_8080_NAME=plain", "traefik.enable=true"}},
	{"off", []string{"8080"}, []string{"traefik.enable=false"}},
	{"shop", []string{"8080"}, []string{"traefik.http.routers.shop.rule=Host(`shop.lan`) || (Host(`a.lan`, ) && Path(`/$x`))"}},
	{"usual-1", []string{"8080"}, []string{"SERVICE_NAME=usual", "traefik.enable=true", "traefik.http.routers.usual.rule=Host(`usual.lan`) && Query(`a`, `b,  c`)",
		"traefik.http.services.usual.loadbalancer.server.port=8080"}},
	{"usual-2", []string{"8080"}, []string{"SERVICE_NAME=usual", "traefik.enable=true", "traefik.http.routers.usual.rule=Host(`usual.lan`) && Query(`a`, `b,  c`)",
		"traefik.http.services.usual.loadbalancer.server.port=8080", "traefik.http.services.usual.loadbalancer.server.weight=5"}},
	{"usual-3", []string{"8080"}, []string{"SERVICE_NAME=usual", "traefik.enable=false"}},
	{"second", []string{"8080", "8081"}, []string{"traefik.http.routers.second.rule=Host(`second.lan`)", "traefik.http.routers.second.middlewares=login",
		"traefik.http.middlewares.login.basicauth.users=a:$apr1$x$y,b:$apr1$x$z", "traefik.http.services.second.loadbalancer.server.port=8081"}},
	{"both", []string{"8080", "8081"}, []string{
		"traefik.http.routers.site.rule=Host(`site.lan`)", "traefik.http.routers.site.service=site", "traefik.http.services.site.loadbalancer.server.port=8080",
		"traefik.http.routers.admin.rule=Host(`admin.lan`)", "traefik.http.routers.admin.service=admin", "traefik.http.services.admin.loadbalancer.server.port=8081"}},
	{"one", []string{"8080"}, []string{"SERVICE_NAME=web", "traefik.enable=true", "traefik.http.routers.one.rule=Host(`one.lan`)"}}, // gets no requests for two
	{"two", []string{"8080"}, []string{"SERVICE_NAME=web", "traefik.enable=true", "traefik.http.routers.two.rule=Host(`two.lan`)"}},
	{"stream", []string{"8080"}, []string{"traefik.tcp.routers.stream.rule=HostSNI(`*`)", "traefik.tcp.routers.stream.entrypoints=tcp",
		"traefik.tcp.services.stream.loadbalancer.server.port=8080"}},
}

// buildWebapp runs once, because two builds at a time would share a directory.
var buildWebapp = sync.OnceValues(exec.Command("../../scripts/demo/webapp.sh").CombinedOutput)

// startLabelled runs labelledContainers, with the label berth.test=run, and an agent that
// registers them. named replaces what differs between providers by the containers' names.
func startLabelled(t *testing.T) (a *agent, run string, named *strings.Replacer) {
	t.Helper()
	run = fmt.Sprint("berth-compat-", freePort(t))
	if out, err := buildWebapp(); err != nil {
		t.Fatalf("the image of the containers: %v\n%s", err, out)
	}
	t.Cleanup(func() {
		if ids := strings.Fields(docker(t, "ps", "-aq", "--filter", "label=berth.test="+run)); len(ids) > 0 {
			docker(t, append([]string{"rm", "-f"}, ids...)...)
		}
	})
	a = dev(t, "-docker-constraint", "label(berth.test)="+run)
	var sockets []string // pairs: where a port is reached, and whose it is
	for _, c := range labelledContainers {
		args := []string{"run", "-d", "-l", "berth.test=" + run, "-l", "SERVICE_NAME=" + c.name}
		for _, l := range c.labels {
			args = append(args, "-l", l)
		}
		for _, p := range c.ports {
			args = append(args, "-p", p, "--expose", p)
		}
		id := docker(t, append(append(args, "--name", run+"-"+c.name, "berth-webapp"), c.ports...)...)
		ip := docker(t, "inspect", "-f", "{{.NetworkSettings.IPAddress}}", id)
		for _, p := range c.ports {
			_, published, _ := strings.Cut(strings.Fields(docker(t, "port", id, p))[0], ":")
			sockets = append(sockets, ip+":"+p, c.name+":"+p, "127.0.0.1:"+published, c.name+":"+p)
		}
	}
	sockets = append(sockets, run+"-", "", "@docker", "", "@consulcatalog", "")
	return a, run, strings.NewReplacer(sockets...)
}

// Traefik makes the same of containers by Consul's catalog, with their labels as tags, as by Docker itself.
func TestTraefik_ServesContainersAsItsDockerProviderDoes(t *testing.T) {
	t.Parallel()
	traefik := official(t, "traefik")
	a, run, named := startLabelled(t)
	dashboard := freePort(t)
	start(t, exec.Command(traefik, "--configfile="+writeFile(t, "traefik.yml", fmt.Sprintf(`
entryPoints:
  traefik: {address: "127.0.0.1:%d"}
  web: {address: "127.0.0.1:%d", asDefault: true}
  tcp: {address: "127.0.0.1:%d"}
api: {insecure: true}
providers:
  providersThrottleDuration: 100ms
  docker: {constraints: "Label(`+"`berth.test`, `%s`"+`)", defaultRule: "Host(`+"`{{index .Labels \\\"SERVICE_NAME\\\"}}`"+`)"}
  consulCatalog: {endpoint: {address: "%s"}, watch: true}
`, dashboard, freePort(t), freePort(t), run, a.addr()))))

	eventually(t, 60*time.Second, func() error {
		byDocker, err := traefikView(dashboard, "@docker", named)
		if err != nil {
			return err
		}
		byCatalog, err := traefikView(dashboard, "@consulcatalog", named)
		if err != nil {
			return err
		}
		return sameViews(byDocker, byCatalog)
	})
}

func sameViews(byDocker, byCatalog []string) error {
	if len(byDocker) < 15 || !slices.Equal(byDocker, byCatalog) {
		return fmt.Errorf("by Docker:\n%s\nby the catalog:\n%s",
			strings.Join(byDocker, "\n"), strings.Join(byCatalog, "\n"))
	}
	return nil
}

// traefikObjects are routers, middlewares and services, by kind and name.
type traefikObjects map[string]map[string]struct {
	Rule, Service, Status    string
	EntryPoints, Middlewares []string
	BasicAuth                json.RawMessage
	LoadBalancer             struct {
		Servers []struct {
			URL, Address string
			Weight       int
		}
	}
}

// traefikView is what Traefik has from one provider: a line for each router, middleware and service, with its servers.
func traefikView(dashboard int, provider string, named *strings.Replacer) ([]string, error) {
	var raw traefikObjects
	if err := getJSON(fmt.Sprintf("http://127.0.0.1:%d/api/rawdata", dashboard), &raw); err != nil {
		return nil, err
	}
	return raw.describe(provider, named), nil
}

func (raw traefikObjects) describe(provider string, named *strings.Replacer) []string {
	var out []string
	for kind, entries := range raw {
		for name, e := range entries {
			if !strings.HasSuffix(name, provider) || name == "consul"+provider {
				continue
			}
			var servers []string
			for _, s := range e.LoadBalancer.Servers {
				servers = append(servers, named.Replace(fmt.Sprint(s.URL, s.Address, " weight ", s.Weight)))
			}
			slices.Sort(servers)
			out = append(out, named.Replace(fmt.Sprintln(kind, name, e.Status, e.Rule, e.Service, e.EntryPoints, e.Middlewares, string(e.BasicAuth)))+strings.Join(servers, "\n"))
		}
	}
	slices.Sort(out)
	return out
}
