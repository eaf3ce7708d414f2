package registrator

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestTraefik_ReferencesStayWhileTheCatalogIsUnknown(t *testing.T) {
	const label = "traefik.http.routers.r.middlewares="
	known := true
	r := testRegistrator(t, func(c *Config) {
		c.LabelTags = []string{"traefik."}
		c.TraefikDefines = func(name string) (bool, bool) { return known && name == "http.middlewares.gzip", known }
	})
	// The container's own service zip is not the middleware of that name.
	rec := inspect(r, web("c", 1000, label+"gzip@docker, zip@docker",
		"traefik.http.services.zip.loadbalancer.server.port=80"))
	for _, known = range []bool{true, false} {
		r.state.rebuildAll(time.Now())
		testutil.Equal(t, rec.defs[0].Tags[0], label+"gzip@consulcatalog, zip@docker")
	}
}
