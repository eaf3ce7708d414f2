package explainer

import (
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

type wantedPorts []berth.PortReport

func (w wantedPorts) Trouble() error { return nil }
func (w wantedPorts) Engine() string { return "" }

func (w wantedPorts) Explain(string) []berth.ContainerReport {
	return []berth.ContainerReport{{Container: "aaaaaaaaaaaa0000", Ports: w}}
}

type localState struct {
	services []*berth.ServiceInstance
	checks   []*berth.Check
	refused  string
}

func (l localState) Refusal(string) string              { return l.refused }
func (l localState) Services() []*berth.ServiceInstance { return l.services }
func (l localState) Checks() []*berth.Check             { return l.checks }

func TestExplainer(t *testing.T) {
	mine := &berth.ServiceInstance{ID: "w", Meta: map[string]string{berth.MetaContainer: "aaaaaaaaaaaa"}}
	http := func(status, output string) *berth.Check {
		return &berth.Check{CheckID: "service:w", ServiceID: "w", Type: "http", Status: status, Output: output}
	}
	other := &berth.Check{CheckID: "service:v", ServiceID: "v", Status: "critical"}
	for name, x := range map[string]struct {
		port           berth.PortReport
		local          localState
		status, reason string
		checks         []string
	}{
		"no check": {
			berth.PortReport{ServiceID: "w", Status: "passing"},
			localState{[]*berth.ServiceInstance{mine}, []*berth.Check{other}, ""}, "passing", "", nil,
		},
		"active check fails": {
			berth.PortReport{ServiceID: "w", Status: "passing"},
			localState{[]*berth.ServiceInstance{mine}, []*berth.Check{http("critical", "refused\nmore")}, ""},
			"critical", "", []string{"service:w (http) is critical: refused"},
		},
		"active check passes": {
			berth.PortReport{ServiceID: "w", Status: "passing"},
			localState{[]*berth.ServiceInstance{mine}, []*berth.Check{http("passing", "OK")}, ""},
			"passing", "", []string{"service:w (http) is passing"},
		},
		"node in maintenance": {
			berth.PortReport{ServiceID: "w", Status: "passing"},
			localState{[]*berth.ServiceInstance{mine}, []*berth.Check{{CheckID: "_node_maintenance", Type: "maintenance", Status: "critical"}}, ""},
			"maintenance", "", nil,
		},
		"deregistered": {berth.PortReport{ServiceID: "w", Status: "passing"}, localState{}, "", "deregistered", nil},
		"ID taken by the API": {
			berth.PortReport{ServiceID: "w", Status: "passing"},
			localState{[]*berth.ServiceInstance{{ID: "w"}}, nil, ""}, "", "id-taken", nil,
		},
		"refused by the catalog": {
			berth.PortReport{ServiceID: "w", Status: "passing"},
			localState{[]*berth.ServiceInstance{mine}, nil, "name contains a zero byte"}, "", "refused", nil,
		},
		"ID of another container": {
			berth.PortReport{ServiceID: "w", Reason: "duplicate-id"},
			localState{[]*berth.ServiceInstance{mine}, []*berth.Check{http("passing", "")}, ""}, "", "duplicate-id", nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := Explainer{Wanted: wantedPorts{x.port}, Local: x.local}.Explain("")[0].Ports[0]
			testutil.Equal(t, got.Status, x.status)
			testutil.Equal(t, got.Reason, x.reason)
			testutil.Equal(t, got.Title != "", x.reason != "")
			testutil.Equal(t, got.Checks, x.checks)
		})
	}
}

func TestExplainer_MaintenanceIsAHint(t *testing.T) {
	mine := &berth.ServiceInstance{ID: "w", Name: "web", Meta: map[string]string{berth.MetaContainer: "aaaaaaaaaaaa"}}
	until := time.Date(2026, 12, 20, 7, 30, 0, 0, time.UTC).UnixNano()
	local := localState{services: []*berth.ServiceInstance{mine}, checks: []*berth.Check{
		{CheckID: "_service_maintenance:w", ServiceID: "w", Type: "maintenance", Status: "critical", Notes: "upgrade", Until: until},
		{CheckID: "_node_maintenance", Type: "maintenance", Status: "critical", Notes: "new disk"},
	}}
	port := berth.PortReport{ServiceID: "w", Status: "passing"}
	got := Explainer{Wanted: wantedPorts{port, port}, Local: local}.Explain("")[0]
	testutil.Equal(t, got.Hints, []string{
		"the service web (w) is in maintenance until 2026-12-20T07:30:00Z: upgrade",
		"this host is in maintenance: new disk",
	})
}

func TestExplainer_NamesOfAnotherService(t *testing.T) {
	mine := &berth.ServiceInstance{ID: "w", Name: "web", Meta: map[string]string{berth.MetaContainer: "aaaaaaaaaaaa"}}
	port := berth.PortReport{ServiceID: "w", Service: "web", Status: "passing", Names: []string{"shop.lan.", "web.lan.", "front.lan.=proxy", "lost.lan.=gone", "both.lan.", "wpad.lan.", "web-1.container"}}
	named := func(name string) []string {
		return map[string][]string{"shop.lan.": {"shop", "web"}, "web.lan.": {"web", "shop"}, "front.lan.": {"proxy"}, "lost.lan.": {"gone"}, "both.lan.": {"web-443", "web"}, "wpad.lan.": {"web"}, "web-1.container": {"other"}}[name]
	}
	known := func(service string) bool { return service == "proxy" }
	hides := func(name string) string { return map[string]string{"wpad.lan.": "no"}[name] }
	owner := func(string, string) (string, bool) { return "", false }
	got := Explainer{Domain: "consul", Owner: owner, Wanted: wantedPorts{port, {ServiceID: "w", Service: "web-443", Status: "passing"}}, Named: named, Known: known, Hides: hides, Local: localState{services: []*berth.ServiceInstance{mine}}}.Explain("")[0]
	testutil.Equal(t, got.Hints, []string{
		"shop.lan leads to the service shop, which had the name first",
		"lost.lan leads to the service gone, which does not exist: give the proxy's container the label SERVICE_80_NAME=gone",
		"wpad.lan does not lead here: no",
	})
	testutil.Equal(t, got.Ports[0].Names[2:4], []string{"front.lan (leads to proxy)", "lost.lan (leads to gone)"})
	testutil.Equal(t, got.Ports[0].Names[6], "web-1.container.consul")
}

func TestHint_NamesTheIntervalOfAHealthcheckThatAloneFails(t *testing.T) {
	instance := &berth.ServiceInstance{ID: "w", Meta: map[string]string{berth.MetaContainer: "a"}}
	for _, x := range []struct {
		health, output, label string
		hinted                bool
	}{
		{"starting", "starting", "passing", true},
		{"unhealthy", "unhealthy: exit 1", "passing", true},
		{"starting", "starting", "critical", false},
		{"healthy", berth.OutputStopping, "passing", false},
	} {
		r := berth.ContainerReport{Container: "a", Health: x.health, HealthInterval: berth.Duration(5 * time.Minute)}
		actual(&r, &berth.PortReport{ServiceID: "w"}, instance, map[string][]*berth.Check{"w": {
			{CheckID: berth.DockerCheckPrefix + "w", Status: "critical", Output: x.output}, {CheckID: "service:w", Status: x.label},
		}})
		hints := strings.Join(r.Hints, "")
		if (strings.Contains(hints, "5m") && strings.Contains(hints, "CHECK_DOCKER_HEALTH=false")) != x.hinted {
			t.Errorf("%+v: %q", x, hints)
		}
	}
}
