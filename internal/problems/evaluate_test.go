package problems

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/testkit/testutil"
)

// cluster has the servers a, b and c, with web on a and b, and pay on c.
func cluster() *Facts {
	f := &Facts{
		Datacenter: "dc1", Self: "a", Now: time.Unix(1000, 0),
		Autopilot: &berth.AutopilotHealth{}, Reports: map[string]*Report{},
	}
	for _, name := range []string{"a", "b", "c"} {
		service := "web"
		if name == "c" {
			service = "pay"
		}
		meta := map[string]string{berth.MetaSource: berth.SourceDocker, berth.MetaContainer: "id-" + name}
		f.Nodes = append(f.Nodes, &berth.NodeServices{
			Node:     &berth.Node{Name: name},
			Services: []*berth.ServiceInstance{{ID: "one", Name: service, Meta: meta}},
		})
		f.Members = append(f.Members, berth.Member{
			Name: name, Status: berth.MemberAlive, Tags: map[string]string{"role": "consul", "build": "0.2.0:" + name},
		})
		f.Autopilot.Servers = append(f.Autopilot.Servers, berth.ServerHealth{Name: name, Voter: true, Healthy: true})
		f.Reports[name] = &Report{}
	}
	return f
}

func (f *Facts) check(node int, id, serviceID, status, output string) {
	f.Nodes[node].Checks = append(f.Nodes[node].Checks,
		&berth.Check{CheckID: id, Name: id, ServiceID: serviceID, Status: status, Output: output})
}

func (f *Facts) silence(node int) {
	f.check(node, berth.NodeHealthCheckID, "", berth.StatusCritical, "")
	f.Members[node].Status = berth.MemberFailed
	delete(f.Reports, f.Members[node].Name)
}

func TestEvaluate_OneCauseIsOneProblem(t *testing.T) {
	const critical = berth.StatusCritical
	cause := errors.New("cause")
	for name, c := range map[string]struct {
		change func(f *Facts)
		want   string // kind, severity, node and the services that are down
		why    string
	}{
		"healthy": {func(*Facts) {}, "", ""},
		"one replica fails": {func(f *Facts) { f.check(0, "http", "one", critical, "500\n\x1b[2Joops") },
			"service-degraded warning  []", `1 of 2 instances, on a. http: 500 \x1b[2Joops`},
		"a warning": {func(f *Facts) { f.check(2, "http", "one", berth.StatusWarning, "429") },
			"service-degraded warning  []", "checks warn"},
		"all replicas fail": {func(f *Facts) {
			f.check(0, "http", "one", critical, "500")
			f.check(1, "http", "one", critical, "500")
		}, "service-down critical  [web]", "on a, b"},
		"drained": {func(f *Facts) {
			f.check(2, "http", "one", critical, "500")
			f.check(2, berth.ServiceMaintenancePrefix+"one", "one", critical, "")
		}, "", ""},
		"host in maintenance is switched off": {func(f *Facts) {
			f.Autopilot.Servers = f.Autopilot.Servers[:1]
			f.check(2, berth.NodeMaintenanceCheckID, "", critical, "")
			f.silence(2)
		}, "", ""},
		"stopping": {func(f *Facts) {
			f.check(2, "http", "one", critical, "refused")
			f.check(2, "docker:one", "one", critical, "stopping")
		}, "", ""},
		"not checked yet": {func(f *Facts) { f.check(2, "http", "one", critical, "") }, "", ""},
		"crash of a kept instance": {func(f *Facts) {
			f.check(2, "http", "one", critical, "refused")
			f.Reports["c"].Crashes = []Crash{{ContainerID: "id-c", Services: []string{"pay"}, ExitCode: 1}}
		}, "crash critical c [pay]", "exited with code 1"},
		"crash of a replica": {func(f *Facts) {
			f.Nodes[0].Services = nil
			f.Reports["a"].Crashes = []Crash{{Services: []string{"web"}, ExitCode: 137, OOM: true}}
		}, "crash warning a []", "OOM"},
		"silent server": {func(f *Facts) { f.check(2, "http", "one", critical, "timeout"); f.silence(2) },
			"host-silent critical c [pay]", "no failure tolerance is left"},
		"host check": {func(f *Facts) { f.check(2, "load", "", critical, "high") },
			"host-check critical c [pay]", "load: high"},
		"two servers": {func(f *Facts) { f.Autopilot.Servers = f.Autopilot.Servers[:2] },
			"no-failure-tolerance warning  []", "two servers"},
		"a third server has just joined": {func(f *Facts) {
			f.Autopilot.Servers[2].Voter, f.Autopilot.Servers[2].StableSince = false, f.Now.Add(-20*time.Second)
		}, "", ""},
		"a read replica has just joined": {func(f *Facts) {
			f.Autopilot.Servers[2].Voter, f.Autopilot.Servers[2].StableSince = false, f.Now
			f.Members[2].Tags["nonvoter"] = "1"
		}, "no-failure-tolerance warning  []", "two servers"},
		"a third server never votes": {func(f *Facts) { f.Autopilot.Servers[2].Voter = false },
			"no-failure-tolerance warning  []", "two servers"},
		"lone server": {func(f *Facts) { f.Autopilot.Servers = f.Autopilot.Servers[:1] }, "", ""},
		"a missed heartbeat": {func(f *Facts) {
			f.Autopilot.Servers[1].Healthy, f.Autopilot.Servers[1].StableSince = false, f.Now
		}, "", ""},
		"a slow server": {func(f *Facts) { f.Autopilot.Servers[1].Healthy = false },
			"no-failure-tolerance warning  []", "do not keep up: b"},
		"full disk stops a replica": {func(f *Facts) {
			f.Autopilot.Servers[1].Healthy = false
			f.Reports["b"].Add("b", KindStaleReplica.If(cause))
			f.Reports["b"].Add("b", Disk("/data", 1<<20, 10<<30))
		}, "disk-full warning b []", "/data"},
		"unreachable agent": {func(f *Facts) { f.Reports["b"].Silence = time.Minute },
			"stale-replica warning b []", "cannot reach it"},
		"dead before gossip knows": {func(f *Facts) {
			f.check(2, "http", "one", critical, "timeout")
			f.Reports["a"].Unreachable = []string{"c"}
			f.Reports["c"] = &Report{Silence: time.Minute, noSignOfLife: true, Unreachable: []string{"b"}}
		}, "host-silent critical c [pay]", "no failure tolerance is left"},
		"dead before the catalog knows": {func(f *Facts) { f.Members[2].Status = berth.MemberFailed },
			"host-silent critical c [pay]", ""},
		"dead, and revived by gossip": {func(f *Facts) {
			f.Rules.Failed = choice.NewHosts([]string{"c"})
			delete(f.Reports, "c")
		}, "host-silent critical c [pay]", ""},
		"perhaps dead":     {func(f *Facts) { f.Reports["a"].Unreachable, f.Reports["c"].noSignOfLife = []string{"c"}, true }, "", ""},
		"restarting agent": {func(f *Facts) { f.Reports["b"].Silence = time.Second }, "", ""},
		"divergence": {func(f *Facts) {
			f.Autopilot.Servers[1].Diverged = true
			f.Findings = []Finding{{Kind: KindDiverged, What: "in any words"}}
		}, "diverged critical  []", "differs on b"},
		"a name that sounds like divergence": {func(f *Facts) {
			f.Findings = []Finding{OfCluster("cluster conflict", "a: have diverged")}
		}, "cluster critical  []", "a: have diverged"},
		"read-only disk stops a replica": {func(f *Facts) {
			f.Reports["b"].Add("b", append(KindStaleReplica.If(cause), Finding{Kind: KindReadOnly, Remedy: "Mount it."}))
		}, "read-only critical b []", ""},
		"mixed versions": {func(f *Facts) { f.Members[1].Tags["build"] = "0.1.0:" },
			"mixed-versions warning  []", "0.1.0 on b; 0.2.0 on a, c"},
		"one firewall": {func(f *Facts) {
			f.Reports["a"].NoUDP, f.Reports["c"].NoUDP = map[string]int{"b": 3}, map[string]int{"b": 3}
			f.Reports["b"].NoUDP = map[string]int{"a": 3, "c": 3}
		}, "udp-blocked warning b []", "a, c"},
		"probes during a restart": {func(f *Facts) { f.Reports["a"].NoUDP = map[string]int{"b": 2} }, "", ""},
		"no leader": {func(f *Facts) {
			f.Autopilot, f.Members[1].Status, f.Members[2].Status = nil, berth.MemberFailed, berth.MemberFailed
			f.Reports["a"].Add("a", KindStaleReplica.If(cause))
		}, "no-leader critical  []", "do not answer: b, c"},
		"no leader because of a disk": {func(f *Facts) {
			f.Autopilot, f.Members[1].Status = nil, berth.MemberFailed
			f.Members[1].Tags[TagUnwritable], f.Members[2].Tags[TagUnwritable] = "1", "1"
		}, "no-leader critical  []", "disk is full or read-only on c;"},
		"no leader after a restart": {func(f *Facts) {
			f.Autopilot, f.Members = nil, f.Members[:1]
			f.Nodes[1].Services = append(f.Nodes[1].Services, &berth.ServiceInstance{ID: berth.ConsulServiceID})
		}, "no-leader critical  []", "do not answer: b."},
		"deregistered by its check": {func(f *Facts) {
			f.Nodes[2].Services = nil
			port := berth.PortReport{Service: "pay", Reason: reasonDeregistered}
			f.Reports["c"].AddContainers("c", []berth.ContainerReport{{State: "running", Ports: []berth.PortReport{port}}},
				func(string) bool { return true }, nil)
		}, "deregistered critical c [pay]", "so long"},
		"a detail that repeats its title": {func(f *Facts) {
			f.Reports["c"].AddContainers("c", []berth.ContainerReport{{
				State: "running", Name: "pay", Named: []string{"pay"}, Reason: "not-published", Detail: "the port is not published (-p)",
				Advice: berth.Advice{Title: "The port is not published", Remedy: "Publish it."},
			}}, func(string) bool { return true }, nil)
		}, "unregistered warning c []", "The port is not published (-p)"},
		"unlabelled twin": {func(f *Facts) {
			f.Reports["a"].Labelled = []string{"web"}
			f.Reports["b"].Implicit = []Unlabelled{{Service: "web", Container: "x"}, {Service: "web", Container: "x"}}
		}, "name-collision warning b []", "a service on a"},
		"unlabelled replicas": {func(f *Facts) {
			f.Reports["a"].Implicit = []Unlabelled{{Service: "web", Container: "x"}}
			f.Reports["b"].Implicit = []Unlabelled{{Service: "web", Container: "x"}}
		}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := cluster()
			c.change(f)
			var got []string
			for _, p := range Evaluate(f).Problems {
				got = append(got, fmt.Sprintf("%s %s %s %v", p.Kind, p.Severity, p.Node, p.Down))
				if p.ID == "" || p.What == "" || p.Remedy == "" || !strings.Contains(p.Why, c.why) {
					t.Errorf("incomplete, or without %q: %+v", c.why, p)
				}
			}
			testutil.Equal(t, strings.Join(got, "; "), c.want)
		})
	}
}

func TestDisk(t *testing.T) {
	const mib, gib = 1 << 20, 1 << 30
	for _, c := range []struct {
		free, total uint64
		full        bool
	}{
		{400 * mib, 10 * gib, true}, {gib, 10 * gib, false},
		{50 * gib, 4000 * gib, false}, {4 * gib, 4000 * gib, true},
		{60 * mib, 64 * mib, false}, {mib, 64 * mib, true}, {0, 0, false},
	} {
		if full := len(Disk("/data", c.free, c.total)) > 0; full != c.full {
			t.Errorf("%d of %d bytes free: full is %v", c.free, c.total, full)
		}
	}
}

type fakeDNS map[string]string

func (d fakeDNS) ShadowedDomains(string) []string { return []string{"wild.example", "corp.example"} }

func (d fakeDNS) Resolve(_ context.Context, name, _ string) (r berth.Resolution, _ error) {
	if strings.HasSuffix(name, ".wild.example") {
		r.Answers = []berth.DNSRecord{{Data: "192.0.2.99"}}
	} else if d[name] != "" {
		r.Answers = []berth.DNSRecord{{Data: d[name]}}
	}
	return r, nil
}

func TestShadows(t *testing.T) {
	dns := fakeDNS{
		"grafana": "192.0.2.1", "grafana.corp.example": "192.0.2.50",
		"wiki": "192.0.2.1", "wiki.corp.example": "192.0.2.1", // the company's name for this container
		"db": "192.0.2.1",
	}
	var s Shadows
	list := []Unlabelled{{Service: "grafana"}, {Service: "wiki"}, {Service: "db"}}
	s.Mark(list)
	if !s.Update(t.Context(), dns) || s.Update(t.Context(), dns) {
		t.Error("only the first update has news")
	}
	s.Mark(list)
	if !slices.Equal([]string{list[0].Hides, list[1].Hides, list[2].Hides}, []string{"grafana.corp.example", "", ""}) {
		t.Errorf("got %+v", list)
	}
}

func TestEvaluate_AHostThatIsShutDownNeedsNoRepair(t *testing.T) {
	f := cluster()
	f.check(2, WithdrawalCheckID, "", berth.StatusCritical, "the host shuts down or reboots")
	p := Evaluate(f).Problems[0]
	testutil.Equal(t, p.Kind, KindHostCheck)
	testutil.Equal(t, p.What, "Host c is shut down")
	testutil.Equal(t, strings.HasPrefix(p.Remedy, "Start the host"), true)
}
