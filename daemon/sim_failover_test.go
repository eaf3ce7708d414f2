package daemon_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
)

// The history has one entry for each time that a name leaves its datacenter or returns, whatever the cause.
func TestFailover_IsInTheHistory(t *testing.T) {
	simulate(t, func(c *cluster) {
		far := c.federate(func(*host) {})
		server, h := c.servers[0], c.clients[0]
		far.deploy("web")
		server.deploy("web")
		h.deploy("web")
		h.deploy("other")
		c.within(usual, server.resolves("web.service", server.ip, h.ip), func() error {
			return server.put("/v1/failover/web", `{"Datacenters": ["dc2"]}`)
		})
		var want []string
		leadsTo := func(dc string, entries ...string) {
			want = append(want, entries...)
			c.within(time.Minute, func() error {
				status, err := server.get("/v1/failover")
				return expect(strings.Contains(status, `"LeadsTo":"`+dc+`"`), "%s (%v), want %s", status, err, dc)
			}, func() error {
				body, err := server.get("/v1/catalog/changes")
				if err != nil {
					return err
				}
				var all []berth.HistoryEntry
				err = json.Unmarshal([]byte(body), &all)
				var got []string
				for _, e := range slices.Backward(all) {
					if e.Kind == berth.KindFailover || e.Kind == berth.KindFailback {
						got = append(got, e.Kind+" "+e.Service+" "+e.Node)
					}
				}
				return expect(err == nil && slices.Equal(got, want), "got %q (%v), want %q", got, err, want)
			})
		}
		over, back := "failover web "+h.name(), "failback web "+h.name()

		server.mustPut("/v1/agent/service/deregister/web", "")
		leadsTo("dc1")
		h.mustPut("/v1/agent/service/maintenance/web?enable=true", "")
		leadsTo("dc2", over)
		h.mustPut("/v1/agent/service/maintenance/web?enable=false", "")
		leadsTo("dc1", back)
		h.mustPut("/v1/agent/service/deregister/web", "")
		leadsTo("dc2", over)
		h.deploy("web", `"Check": {"TTL": "1h"}`)
		leadsTo("dc2")
		h.mustPut("/v1/agent/check/pass/service:web", "")
		leadsTo("dc1", back)
		h.powerOff()
		leadsTo("dc2", over)
		h.start()
		leadsTo("dc1", back)
		h.powerOff()
		leadsTo("dc2", over)
		server.mustPut("/v1/agent/force-leave/"+h.name()+"?prune", "")
		server.deploy("web")
		leadsTo("dc1", "failback web "+server.name())
	})
}

func TestFailover_TakesHostNames(t *testing.T) {
	simulate(t, func(c *cluster) {
		far, server := c.federate(func(*host) {}), c.servers[0]
		set := func(name string) error { return server.put("/v1/failover/"+name, `{"Datacenters": ["dc2"]}`) }
		server.mustPut("/v1/domain/example.com", `{"ProxyLabels": true}`)
		far.deploy("wiki.example.com")
		c.within(usual, func() error { return set("Wiki.example.com.") }, func() error { return set("*.example.com") }, func() error {
			status, err := server.get("/v1/failover")
			return expect(strings.Contains(status, `"LeadsTo":"dc2"`), "%s (%v)", status, err)
		})
		for _, name := range []string{"wiki.example.org", "a.*.example.com", "v2.web.service.consul"} {
			c.within(usual, func() error { return expect(set(name) != nil, "%s is accepted", name) })
		}
	})
}
