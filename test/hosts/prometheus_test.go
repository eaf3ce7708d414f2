//go:build hosts

package hosts

import (
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestPrometheusRecipes follows docs/prometheus.md on two hosts with ufw, each of which runs the tutorial's service.
func TestPrometheusRecipes(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2, lab.EnableUFW, exampleImage)
	h1, h2 := hosts[0], hosts[1]
	service, page := l.ReadTutorial("docs/cluster.md#3-run-a-service"), l.ReadTutorial("docs/prometheus.md")
	api := l.ReadTutorial("docs/security.md#the-api-from-a-container")
	service.Dir, page.Dir, api.Dir = "/root/shop", "/root/prometheus", "/root/prometheus"
	service.Run("compose.yaml", hosts...)

	followsTheService := func() {
		t.Helper()
		service.Run("compose up", hosts...)
		page.Look("api/v1/targets", h2)
		h2.Sh("cd shop; docker compose stop")
		h2.Await(`test "$(` + page.Script("api/v1/targets") + `)" = '"health":"up"'`)
	}

	l.GiveImage("prometheus-dns", "prom/prometheus", h1)
	page.Run("compose.yaml", h1)
	page.Run("dns_sd_configs", h1)
	followsTheService()

	l.GiveImage("prometheus-api", "prom/prometheus", h1)
	api.Run("open_to", h1)
	api.Run("berth acl", h1)
	l.ReadTutorial("docs/reference/firewalls.md").Run("8500", h1)
	api.Script("docker run") // useAPIFromContainer runs that
	page.Run("consul_sd_configs", h1)
	followsTheService()
}
