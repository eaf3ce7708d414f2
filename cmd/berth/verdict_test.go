package main

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/serviceurl"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// instanceState is a state in which the catalog can have an instance.
type instanceState struct {
	name, status, output      string
	backup, weightless, fault bool
}

var instanceStates = []instanceState{
	{name: "passing", status: "passing"},
	{name: "warning", status: "warning", output: "429", fault: true},
	{name: "critical", status: "critical", output: "500", fault: true},
	{name: "stalled", status: "critical", output: berth.OutputTimedOut, fault: true},
	{name: "drained", status: "passing"},
	{name: "backup", status: "passing", backup: true},
	{name: "warningbackup", status: "warning", output: "429", backup: true, fault: true},
	{name: "weightless", status: "warning", output: "429", weightless: true, fault: true},
}

// addresses sends a query to the agent's DNS port.
func (a *liveAgent) addresses(service string) (list []string) {
	host, _, _ := net.SplitHostPort(a.addr)
	r, err := dns.Exchange(new(dns.Msg).SetQuestion(service+".service.consul.", dns.TypeA), host+":18600")
	testutil.NoError(a.t, err)
	for _, record := range r.Answer {
		list = append(list, record.(*dns.A).A.String())
	}
	slices.Sort(list)
	return list
}

func (a *liveAgent) put(path string, body any) {
	a.t.Helper()
	testutil.NoError(a.t, a.client().Call(a.t.Context(), http.MethodPut, path, nil, body, nil))
}

func (a *liveAgent) register(service string, n int, s instanceState) {
	id := fmt.Sprint(service, n)
	weights := berth.Weights{Passing: 1, Warning: 1}
	if s.weightless {
		weights.Warning = 0
	}
	a.put("/v1/agent/service/register", map[string]any{
		"ID": id, "Name": service, "Address": fmt.Sprint("127.0.9.", n), "Weights": weights,
		"Meta": map[string]string{berth.MetaDNSBackup: fmt.Sprint(s.backup)}, "Check": map[string]string{"TTL": "1h", "Status": "passing"},
	})
	a.put("/v1/agent/check/update/service:"+id, map[string]string{"Status": s.status, "Output": s.output})
	if s.name == "drained" {
		a.want("maint", "-enable", "-service", id)
	}
}

func printed[T any](a *liveAgent, args ...string) T {
	a.t.Helper()
	v, err := client.Decode[T]([]byte(a.run(slices.Insert(args, 1, "-format=json")...).stdout))
	testutil.NoError(a.t, err)
	return v
}

// Each pair of states is a service. What the commands, the metrics and the web UI's data say of it must be what DNS does.
func TestVerdict_EveryConsumerAgreesWithDNS(t *testing.T) {
	testutil.Long(t)
	for _, options := range []string{
		"hold_last_healthy: 0s", "hold_last_healthy: 0s, only_passing: true, empty_service: nodata",
		"hold_last_healthy: 1h", "hold_last_healthy: 1h, only_passing: true",
	} {
		t.Run(options, func(t *testing.T) {
			a := startLive(t, "-dns-port", "18600", "-config", "dns_config: {"+options+"}")
			pairs := map[string][2]instanceState{}
			for _, first := range instanceStates {
				for _, second := range instanceStates {
					service := first.name + "-" + second.name
					pairs[service] = [2]instanceState{first, second}
					a.register(service, 1, first)
					a.register(service, 2, second)
				}
			}
			a.compareAll(pairs)
		})
	}
}

func TestVerdict_EveryConsumerAgreesAboutContainers(t *testing.T) {
	engine, address := serveEngine(t)
	a := startLive(t, "-docker", address, "-dns-port", "18600", "-config", "dns_config: {hold_last_healthy: 0s}")
	states := []instanceState{
		{name: "healthy", status: "healthy"}, {name: "spare", status: "healthy", backup: true},
		{name: "starting", status: "starting"}, {name: "stopping", status: "stopping"},
		{name: "unhealthy", status: "failing", fault: true}, {name: "paused", status: "failing", fault: true},
	}
	pairs, want := map[string][2]instanceState{}, map[string]string{}
	run := func(service string, n int, s instanceState) {
		name := fmt.Sprint(service, n)
		id := engine.Run(enginetest.Container{
			Name: name, Image: "app", StopTimeout: new(3600),
			Networks: map[string]enginetest.Network{"bridge": {ID: "netbridge", IP: fmt.Sprint("127.0.8.", len(want)+2)}},
			Ports:    map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: "80"}}},
			Labels: map[string]string{
				"SERVICE_NAME": service, "SERVICE_ID": name, "SERVICE_IP": fmt.Sprint("127.0.9.", n), "SERVICE_DNS_BACKUP": fmt.Sprint(s.backup),
			},
		})
		switch want[name] = s.status; s.name {
		case "starting", "unhealthy":
			engine.SetHealth(id, s.name, "")
		case "paused":
			engine.Pause(id)
		case "stopping":
			a.want("wait", name)
			engine.Kill(id, 15)
		}
	}
	for _, first := range states {
		for _, second := range states {
			service, pair := first.name+"-"+second.name, [2]instanceState{first, second}
			pairs[service] = pair
			run(service, 1, first)
			run(service, 2, second)
		}
	}
	testutil.Eventually(t, 20*time.Second, 50*time.Millisecond, func() error {
		got := map[string]string{}
		for _, x := range printed[[]struct{ ID, State string }](a, "instances") {
			got[x.ID] = x.State
		}
		if !maps.Equal(got, want) {
			return fmt.Errorf("states %v, want %v", got, want)
		}
		return nil
	})
	a.compareAll(pairs)
}

func (a *liveAgent) compareAll(pairs map[string][2]instanceState) {
	a.register("last", 1, instanceState{status: "critical"})
	var all overall
	testutil.Eventually(a.t, 20*time.Second, 50*time.Millisecond, func() error { return all.read(a) })
	for service, pair := range pairs {
		all.compare(a, service, pair)
		compareDrain(a, service, pair)
	}
}

// overall has what is said of all services at once.
type overall struct {
	down    []string // by doctor
	metrics string
	listed  []struct{ Service, Address, Verdict, Reason string }
	fleet   apitypes.Fleet
}

func (o *overall) read(a *liveAgent) error {
	o.down = nil
	for _, p := range printed[[]problems.Problem](a, "doctor") {
		o.down = append(o.down, p.Down...)
	}
	if !slices.Contains(o.down, "last") {
		return fmt.Errorf("doctor lacks the last service: %v", o.down)
	}
	response, err := a.client().Open(a.t.Context(), http.MethodGet, "/v1/agent/metrics", client.Query("format", "prometheus"), nil)
	testutil.NoError(a.t, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	testutil.NoError(a.t, err)
	o.metrics, o.listed = string(text), printed[[]struct{ Service, Address, Verdict, Reason string }](a, "instances")
	o.fleet, err = a.client().Stale().Catalog().Fleet(a.t.Context())
	return err
}

// served reports whether DNS has an address of the service, other than one that it holds as a last resort.
func served(a *liveAgent, service string, pair [2]instanceState) bool {
	return slices.ContainsFunc(a.addresses(service), func(address string) bool {
		return pair[address[len(address)-1]-'1'].name != "stalled"
	})
}

func (o *overall) compare(a *liveAgent, service string, pair [2]instanceState) {
	addresses, up := a.addresses(service), served(a, service, pair)
	same := func(who string, got, want any) {
		if fmt.Sprint(got) != fmt.Sprint(want) {
			a.t.Errorf("%s, for which DNS has %v: %s gives %v, want %v", service, addresses, who, got, want)
		}
	}
	var inUI, inList []string
	healthyInUI := false
	for _, x := range o.fleet.Nodes[0].Instances {
		healthyInUI = healthyInUI || x.Service == service && x.State == "healthy"
		if x.Service == service && x.Verdict == "chosen" {
			inUI = append(inUI, strings.TrimSuffix(x.Address, ":80"))
		}
	}
	for _, x := range o.listed {
		if x.Service == service && x.Verdict == "chosen" {
			inList = append(inList, strings.TrimSuffix(x.Address, ":80"))
		} else if x.Service == service {
			same("a reason in instances", x.Reason != "", true)
		}
	}
	slices.Sort(inList)
	same("the web UI's verdict", inUI, addresses)
	same("the web UI's state", healthyInUI, up)
	same("instances", inList, addresses)
	explained := printed[struct{ Services []serviceurl.Report }](a, "explain", service).Services[0]
	same("explain", explained.Clients[len(explained.Clients)-1].A, addresses)
	waited := a.run("wait", "-timeout=1ns", service)
	same("wait", waited.status == 0, up)
	if up {
		named := strings.Count(waited.stdout, ",") + 1
		same("wait's instances, less those in its notes", named-strings.Count(waited.stderr, "DNS omits"), len(addresses))
	}
	down := !up && (pair[0].fault || pair[1].fault)
	same("doctor", slices.Contains(o.down, service), down)
	same("the metric", strings.Contains(o.metrics, `berth_service_down{datacenter="dc1",service="`+service+`"} 1`), down)
}

func compareDrain(a *liveAgent, service string, pair [2]instanceState) {
	before := served(a, service, pair)
	refused := a.run("drain", service+"1").status != 0
	said := a.want("drain", "-yes", "-wait", service+"1")
	if after := served(a, service, pair); refused != (before && !after) {
		a.t.Errorf("%s: served before the drain: %v, and after it: %v; refused: %v\n%s", service, before, after, refused, said)
	}
}

func TestVerdict_ADrainSaysThatLastKnownKeepsTheAddress(t *testing.T) {
	a := startLive(t, "-dns-port", "18600", "-config", "dns_config: {empty_service: last_known}")
	a.register("web", 1, instanceStates[0])
	a.want("wait", "web")
	before := a.addresses("web")
	if said := a.want("drain", "-yes", "-wait", "web"); !strings.Contains(said, "will keep its last addresses") {
		t.Error(said)
	}
	testutil.Equal(t, a.addresses("web"), before)
}

func TestVerdict_ADrainConsidersEachHostsOnlyPassing(t *testing.T) {
	file := filepath.Join(t.TempDir(), "dns.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte("dns_config: {only_passing: true}"), 0o600))
	lax := startLive(t, "-dns-port", "18600")
	strict := startLiveWith(t, "", "-node", "c1", "-data-dir", t.TempDir(), "-retry-join", lax.ip()+":18301",
		"-dns-port", "18600", "-config-file", file)
	lax.register("busy", 1, instanceStates[1])
	lax.register("web", 2, instanceStates[1])
	lax.register("web", 1, instanceStates[0])
	strict.want("wait", "web")
	lax.soonSays("doctor", hasProblems, "only_passing is set on 1 of 2 hosts")
	testutil.NoError(t, lax.says("drain web1", 1, "on hosts with only_passing, no healthy instance will be left"))
	testutil.NoError(t, strict.says("drain busy1", 1, "on hosts without only_passing, no healthy instance will be left"))
	lax.want("drain", "-yes", "-wait", "web1")
	testutil.Equal(t, fmt.Sprint(lax.addresses("web"), strict.addresses("web")), "[127.0.9.2] []")

	lax.want("drain", "-end", "web1")
	testutil.NoError(t, os.WriteFile(file, []byte("dns_config: {only_passing: false}"), 0o600))
	strict.want("reload")
	lax.soonSays("drain web1", 0, "1 healthy instance will be left")
}

func TestVerdict_ADrainNamesWhatOnlyItsInstancesHave(t *testing.T) {
	engine, address := serveEngine(t)
	a := startLive(t, "-docker", address, "-docker-ip", "127.0.9.1", "-dns-port", "18600")
	runContainer(engine, "w1", "81", "SERVICE_NAME=web", "SERVICE_TAGS=blue,LIVE,a=b,v1.2_x", "SERVICE_HOSTS=shop.lan,web.lan")
	runContainer(engine, "w2", "82", "SERVICE_NAME=web", "SERVICE_TAGS=live", "SERVICE_HOSTS=web.lan")
	a.want("wait", "-count=2", "web")
	a.run("wait", "-timeout=1ns", "blue.web.service.consul").mustSay(t, 1, "takes no tag")
	testutil.Equal(t, a.run("drain", "-wait", "w1").stderr, "Note: no healthy instance of web will be left with the name shop.lan, the tag blue, the tag v1.2_x\n")
	testutil.Equal(t, fmt.Sprint(a.addresses("blue.web"), a.addresses("live.web")), "[] [127.0.9.1]")
}

func TestVerdict_ALeavingHostIsCriticalAndNoDrainToEnd(t *testing.T) {
	a := startLive(t)
	a.catalogPut("register", `{"Node": "x", "Address": "127.0.9.1", "Service": {"Service": "web"},
		"Check": {"CheckID": "_node_drain", "Name": "Node is leaving", "Type": "maintenance", "Status": "critical"}}`)
	testutil.Equal(t, fmt.Sprint(printed[[]struct{ Status, State string }](a, "instances")), "[{critical drained}]")
	testutil.Equal(t, printed[struct{ Services []serviceurl.Report }](a, "explain", "web").Services[0].Instances[0].Status, "critical")
	testutil.Equal(t, len(printed[[]berth.Check](a, "drain")), 0)
}

func TestVerdict_AliasesShareTheProblemOfTheirTarget(t *testing.T) {
	a := startLive(t)
	a.register("db", 1, instanceState{status: "critical"})
	for name, target := range map[string]string{"api": "db1", "shop": "api"} {
		a.put("/v1/agent/service/register", map[string]any{"Name": name, "Check": map[string]string{"AliasService": target}})
	}
	await := func(want string) {
		testutil.Eventually(t, 20*time.Second, 50*time.Millisecond, func() error {
			list, _, err := a.client().Health().Problems(t.Context())
			if len(list) != 1 || fmt.Sprint(list[0].What, list[0].Down) != want {
				return fmt.Errorf("got %+v, want %s", list, want)
			}
			return err
		})
	}
	await("db is down: no instance is healthy[api db shop]")
	a.put("/v1/agent/service/deregister/db1", nil)
	await("db1 is missing or not healthy, and the checks of api and 1 more follow it[api shop]")
}

func TestExplain_NamesTheMachineThatAShortNameHides(t *testing.T) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	site := map[string]string{"mail.corp.example.": "127.0.9.25", "nas.": "127.0.9.26", "same.corp.example.": "127.0.9.1"}
	go func() {
		_ = dns.ActivateAndServe(nil, conn, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
			r, name := new(dns.Msg).SetReply(q), q.Question[0].Name
			if address := site[strings.ToLower(name)]; address != "" && q.Question[0].Qtype == dns.TypeA {
				r.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: dns.ClassINET}, A: net.ParseIP(address)}}
			}
			r.RecursionAvailable = true
			_ = w.WriteMsg(r)
		}))
	}()
	resolvConf := filepath.Join(t.TempDir(), "resolv.conf")
	testutil.NoError(t, os.WriteFile(resolvConf, []byte("search corp.example\n"), 0o600))
	a := startLiveResolving(t, "", "BERTH_DNS_CONFIG_RESOLV_CONF="+resolvConf,
		"-dev", "-dns-port", "18600", "-recursor", conn.LocalAddr().String())
	for service, want := range map[string]string{
		"mail": "mail.corp.example", "nas": "nas at 127.0.9.26", "n1": "n1.node.consul", "same": "", "web": "",
	} {
		a.register(service, 1, instanceStates[0])
		a.want("wait", service)
		_, rest, _ := strings.Cut(a.want("explain", service), "hides the machine ")
		got, _, _ := strings.Cut(rest, ". ")
		testutil.Equal(t, got, want)
	}
}

func TestInstances_MarkTheFailedHostsOfAnOlderAgent(t *testing.T) {
	agent := newFakeAgent(t, map[string]string{
		"GET /v1/agent/self": `{"Config": {"NodeName": "a"}}`,
		"GET /v1/catalog/instances": `{"Nodes": [{"Node": "b", "Instances": [{"ID": "web", "Service": "web", "Status": "passing"}]},
			{"Node": "c", "Instances": [{"ID": "web", "Service": "web", "Status": "passing"}]}]}`,
		"GET /v1/agent/reach/web": `{"Instances": [{"Node": "b", "ID": "web", "Status": "critical"}]}`,
	})
	said := berthCommand(t, nil, "", "instances", "-stale", "-format=json", "-http-addr", agent.URL)
	list, err := client.Decode[[]struct{ Node, Status string }]([]byte(said.stdout))
	testutil.NoError(t, err)
	testutil.Equal(t, fmt.Sprint(list), "[{b critical} {c passing}]")
}

func TestExplain_NamesTheMissingHostOfAService(t *testing.T) {
	for _, kind := range []string{"host-missing", "host-silent"} { // a reaped client, and a reaped voter
		agent := newFakeAgent(t, map[string]string{
			"GET /v1/agent/self": `{"Config": {"NodeName": "a"}}`, "GET /v1/health/service/pay": "[]", "GET /v1/catalog/services": "{}",
			"GET /v1/health/problems": `[{"Kind": "` + kind + `", "What": "Host b is missing", "Down": ["pay"]}]`,
		})
		for _, command := range []string{"explain", "wait -timeout=1ns"} {
			args := append(strings.Fields(command), "-http-addr", agent.URL, "pay.service.consul")
			berthCommand(t, nil, "", args...).mustSay(t, 1, "Host b is missing")
		}
	}
}
