package browser

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
)

// TestPictures makes the pictures of the manual:
//
//	BERTH_PICTURES=$PWD/../../docs/images go test -run TestPictures
//
// Three servers share one engine. Labels give the containers the addresses of a private network, which nothing calls.
func TestPictures(t *testing.T) {
	if os.Getenv("BERTH_PICTURES") == "" {
		t.Skip("BERTH_PICTURES names no directory")
	}
	engine := dockertest.Shared(t)
	own := func(host string) string { return `-config=registrator: {constraint: "label(host)=` + host + `"}` }
	hosts := []*agent{startServer(t, "app-1", engine.Host(), own("app-1"), newInstall(t))}
	join := fmt.Sprint("-retry-join=127.0.0.1:", hosts[0].lan)
	for _, name := range []string{"app-2", "app-3"} {
		hosts = append(hosts, startAgent(t, name, engine.Host(), "-server", join, own(name)))
	}
	p := newPage(t, hosts[0].url, "")
	p.says("tolerates 1 failure")
	for _, s := range []struct {
		name, version string
		port          int
		hosts         []int
	}{
		{"postgres", "17.2", 5432, []int{1}}, {"redis", "7.4", 6379, []int{2}}, {"grafana", "11.4", 3000, []int{3}},
		{"mailer", "1.3.0", 8025, []int{2}}, {"search", "0.9.2", 7700, []int{1, 3}},
		{"orders", "1.8.1", 8081, []int{1, 2, 3}}, {"shop", "2.4.0", 8080, []int{1, 2, 3}},
	} {
		image := s.name + ":" + s.version
		engine.Docker("tag", dockertest.Image, image)
		for _, n := range s.hosts {
			engine.Docker("run", "-d", "--name", fmt.Sprint(s.name, "-", n), "-l", fmt.Sprint("host=app-", n),
				"-p", fmt.Sprintf("127.0.9.%d:%d:%[2]d", n, s.port), "-l", fmt.Sprint("SERVICE_IP=10.0.0.1", n),
				"-l", "SERVICE_NAME="+s.name, image, fmt.Sprint(s.port))
		}
	}
	p.size(1440, 720)
	p.headline("Everything is healthy")
	p.says("12 of 12 instances")
	p.says("shop-3")
	p.says("3 of 3 up")
	p.picture("overview")

	const id = "app-2:shop-2:8080"
	hosts[1].put("/v1/agent/check/register", map[string]any{
		"ID": "check " + id, "ServiceID": id, "Name": "HTTP /health", "TTL": "24h", "Status": "passing",
	})
	hosts[1].check(id, "critical", "503 Service Unavailable: no connection to the database")
	p.size(1440, 760)
	p.show("services/shop")
	p.says("shop is degraded")
	p.says("http://shop.service.consul:8080")
	p.picture("service")

	for name, args := range map[string][]string{
		"blog-ghost-1": inProject("blog", "ghost", "-p", "8080"),
		"blog-db-1":    inProject("blog", "db", "--expose", "8080"),
		"gitea":        {"-p", "22", "-p", "8080"},
	} {
		image := strings.TrimSuffix(name, "-1") + ":latest"
		engine.Docker("tag", dockertest.Image, image)
		engine.Docker(slices.Concat([]string{"run", "-d", "--name", name, "-l", "host=app-1"}, args, []string{image, "8080"})...)
	}
	p.size(1440, 620)
	p.show("containers")
	p.headline("3 containers not registered")
	p.picture("containers")
}
