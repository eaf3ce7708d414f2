//go:build releases

package releases

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// routes returns the methods of each endpoint, from the page that the release generated.
func (r release) routes(t *testing.T) map[string][]string {
	all := map[string][]string{}
	page := r.referencePage(t, "http-api.md")
	for _, m := range matches("^\\| (`/v1/[^|]*) \\| ([A-Z, ]+) \\|.*", page) {
		if !strings.HasSuffix(m[0], "| 401 |") { // listed, but not implemented
			for _, path := range matches("`([^`]+)`", m[1]) {
				all[path[1]] = append(all[path[1]], strings.Split(m[2], ", ")...)
			}
		}
	}
	atLeast(t, "routes", len(all), 60)
	return all
}

func TestRoutes(t *testing.T) {
	eachOf(t, sample(), func(t *testing.T, r release) {
		a := newServer(t, r)
		a.start(candidate)
		for path, methods := range r.routes(t) {
			resp, err := a.send("OPTIONS " + path)
			testutil.NoError(t, err)
			for _, method := range methods {
				if !strings.Contains(resp.header.Get("Allow"), method) {
					t.Errorf("%s %s has gone", method, path)
				}
			}
		}
	})
}

// suffixes complete the GET requests that need a name or a parameter.
func suffixes(p population) map[string][]string {
	return map[string][]string{
		"/v1/agent/monitor":              nil, // never ends
		"/v1/agent/metrics/stream":       nil, // never ends
		"/v1/operator/remove/":           nil, // needs a second host
		"/v1/operator/remove-clients":    {"?silent-for=1h"},
		"/v1/agent/resolve":              {"?name=web.service.consul&type=SRV"},
		"/v1/health/undrained/":          {"db"},
		"/v1/agent/reach/":               {"db"},
		"/v1/agent/service/":             {"web"},
		"/v1/agent/health/service/id/":   {"web"},
		"/v1/agent/health/service/name/": {"web"},
		"/v1/catalog/service/":           {"db"},
		"/v1/catalog/node/":              {"ext"},
		"/v1/catalog/node-services/":     {"ext"},
		"/v1/health/service/":            {"db", "web?passing"},
		"/v1/health/node/":               {"ext"},
		"/v1/health/checks/":             {"db"},
		"/v1/health/state/":              {"any"},
		"/v1/kv/":                        {"app/lock", "?recurse", "?keys", "app/binary?raw"},
		"/v1/session/info/":              {p.session},
		"/v1/session/node/":              {"ext"},
		"/v1/coordinate/node/":           {"ext"},
		"/v1/query/":                     {p.query, "q/execute", "q/explain"},
		"/v1/acl/policy/":                {p.policy},
		"/v1/acl/policy/name/":           {"app"},
		"/v1/acl/role/":                  {p.role},
		"/v1/acl/role/name/":             {"app"},
		"/v1/acl/token/":                 {readerAccessor, readerAccessor + "?expanded=true"},
		"/v1/acl/propose":                {"?accessor=" + readerAccessor},
		"/v1/acl/templated-policy/name/": {"builtin/dns"},
	}
}

// responseFields returns the fields, types and headers of the responses of all GET routes.
func responseFields(a *agent, routes map[string][]string, p population) facts {
	f := maps.Clone(p.responses)
	for path, methods := range routes {
		if !slices.Contains(methods, "GET") {
			continue
		}
		list, found := suffixes(p)[path]
		if !found {
			list = []string{""}
		}
		for i, suffix := range list {
			r, name := a.await("GET "+path+suffix), fmt.Sprintf("%s#%d", path, i)
			f.addTypes(name, r.value)
			f.add("%s has type %s", name, r.header.Get("Content-Type"))
			for header := range r.header {
				if strings.HasPrefix(header, "X-") {
					f.add("%s has header %s", name, header)
				}
			}
		}
	}
	// Which series the last interval has depends on the moment; metricNames covers them.
	return f.drop(`^/v1/agent/metrics#0\.\w+\[`)
}

// metricNames returns the Prometheus metrics with their types and label names.
func metricNames(a *agent) facts {
	f, text := facts{}, a.await("GET /v1/agent/metrics?format=prometheus").body
	for _, m := range matches(`^# TYPE (\w+) (\w+)`, text) {
		f.add("%s is a %s", m[1], m[2])
	}
	for _, series := range matches(`^(\w+)\{(.*)\}`, text) {
		for _, label := range matches(`(\w+)="`, series[2]) {
			f.add("%s has label %s", series[1], label[1])
		}
	}
	return f
}

func TestResponsesAndMetrics(t *testing.T) {
	eachOf(t, sample(), func(t *testing.T, r release) {
		a := newServer(t, r, "node_id: 40000000-0000-4000-8000-000000000004") // a key in some maps
		engine := a.attachEngine()
		a.configure(`recursors: ["127.0.0.1:%s"]`, silentUDPPort(t)) // for upstream metrics
		exercise := func(binary string) population {
			a.reset()
			for _, c := range engine.Containers() {
				engine.Vanish(c.ID)
			}
			a.start(binary)
			p := populate(a, r.hasACLs())
			registerWeb(a)
			a.await("GET /v1/agent/metrics?format=prometheus", "\nberth_docker_synced 1")
			engine.Run(container(t, "shop")) // now it is an event
			a.awaitDNS("shop", "127.0.0.1")
			return p
		}
		routes := r.routes(t)
		fields, metrics := responseFields(a, routes, exercise(r.binary)), metricNames(a)
		// Whether the libraries have emitted these yet depends on their timers.
		metrics.drop(`^consul_(memberlist|serf|runtime_gc_pause|raft_net|raft_thread)_`)
		atLeast(t, "facts about responses", len(fields), 1000)
		atLeast(t, "facts about metrics", len(metrics), 50)
		p := exercise(candidate)
		eventually(t, func() error {
			return errors.Join(
				fields.keptIn(responseFields(a, routes, p)), metrics.keptIn(metricNames(a)))
		})
	})
}
