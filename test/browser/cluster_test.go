package browser

import (
	"fmt"
	"testing"
)

// What `berth health` reports is on the first screen, with its remedy one click away.
func TestCluster_ShowsWhatHealthReports(t *testing.T) {
	t.Parallel()
	a, b := startServer(t, "host-1", ""), startServer(t, "host-2", "")
	a.put("/v1/kv/a", "x")
	b.put("/v1/kv/b", "x")
	p := newPage(t, a.url, "")
	p.says("Everything is healthy")
	a.put(fmt.Sprint("/v1/agent/join/127.0.0.1:", b.lan), nil)
	p.says("Cluster conflict")
	p.says("One thing is broken")
	p.picture("conflict-overview")
	value[bool](p, `document.querySelector('.problems a').click(), true`)
	p.says("Between datacenters")
	p.says("berth kv export")
	p.picture("conflict-cluster")
}
