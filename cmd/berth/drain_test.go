package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/testkit/testutil"
)

// entry is an instance with a node that has an agent, unless that is "ext". Further checks are critical.
func entry(node, service, id string, critical ...string) *berth.HealthEntry {
	x := &berth.HealthEntry{Node: &berth.Node{Name: node}, Service: &berth.ServiceInstance{ID: id, Name: service, Meta: map[string]string{}}}
	if node != "ext" {
		x.Checks = append(x.Checks, &berth.Check{CheckID: berth.NodeHealthCheckID, Status: "passing"})
	}
	for _, c := range critical {
		x.Checks = append(x.Checks, &berth.Check{CheckID: c, Status: "critical"})
	}
	return x
}

// drainAgent has these instances in its catalog. Its filter of services matches everything.
func drainAgent(t *testing.T, all ...*berth.HealthEntry) *fakeAgent {
	t.Helper()
	services, names := map[string][]*berth.HealthEntry{}, map[string][]string{}
	for _, x := range all {
		services[x.Service.Name], names[x.Service.Name] = append(services[x.Service.Name], x), []string{}
	}
	text, err := json.Marshal(names)
	testutil.NoError(t, err)
	answers := map[string]string{"GET /v1/catalog/services": string(text)}
	for name, list := range services {
		text, err = json.Marshal(list)
		testutil.NoError(t, err)
		answers["GET /v1/health/service/"+name] = string(text)
	}
	for _, x := range all {
		answers["PUT /v1/agent/service/maintenance/"+x.Service.ID] = ""
		if _, known := services[x.Service.ID]; !known {
			answers["GET /v1/health/service/"+client.Segment(x.Service.ID)] = "[]"
		}
	}
	for _, name := range []string{"shop_db", "shop_web", "cafe01", "none"} {
		answers["GET /v1/health/service/"+name] = "[]"
	}
	return newFakeAgent(t, answers)
}

func TestDrain_DuringAnOutage(t *testing.T) {
	a := drainAgent(t, entry("a", "web", "web-1"), entry("b", "web", "web-2"))
	a.answers["GET /v1/agent/reach/web"] = `{"Instances":[{"Node":"b","ID":"web-2","Status":"critical"}]}`
	a.answers["PUT /v1/agent/service/maintenance/web-1"] = "500|" + berth.ErrNoServers.Error()
	r := a.ask(t, "drain", "-yes", "web-1")
	testutil.Equal(t, r.stdout, "web: no healthy instance will be left: web will not resolve\n")
	testutil.Equal(t, strings.Contains(r.stderr, "without a server, run this command on a"), true)
	testutil.Equal(t, a.live, len(a.asked()))
}

func TestDrain(t *testing.T) {
	maintained := func(id string) string { return berth.ServiceMaintenancePrefix + id }
	byID := entry("a", "mail", "smtp")
	byID.Service.Meta[berth.MetaContainer] = "cafe0123abcd"
	all := []*berth.HealthEntry{
		entry("a", "web", "a:shop_web:80"), entry("b", "web", "b:shop_web:80"), entry("b", "web", "b:shop_web_2:80"), entry("b", "web", "sick", "http"),
		entry("a", "db", "a:shop_db:5432"), entry("a", "out", "out-1", maintained("out-1")), entry("b", "out", "out-2", berth.NodeMaintenanceCheckID),
		entry("a", "redis", "a:redis:1"), entry("a", "redis", "a:redis_2:1"), entry("ext", "old", "old's"), byID,
	}
	for _, x := range []struct {
		args, stdin string
		status      int
		out, err    string   // parts of the output, separated by |
		put         []string // ID and query
	}{
		{"a:shop_web:80 -reason disk", "", 0, "web: 2 healthy instances will be left\n|Drained a:shop_web:80 on a until `berth drain -end` puts it back\n", "",
			[]string{"a:shop_web:80?enable=true&node=a&reason=disk"}},
		{"shop_web -node b -for 5m", "", 0, "Drained b:shop_web:80 on b until ", "", []string{"b:shop_web:80?enable=true&for=5m0s&node=b"}},
		{"sick shop_db -yes", "", 0, "web: 3 healthy instances will be left\n|db: no healthy instance will be left: db will not resolve\n|Drained a:shop_db:5432", "",
			[]string{"sick?enable=true&node=b", "a:shop_db:5432?enable=true&node=a"}},
		{"db", "", 1, "db will not resolve\nThis would drain a:shop_db:5432 on a\n", "Nothing was drained. With -yes", nil},
		{"db", "y\n", 0, "Drained a:shop_db:5432", "", []string{"a:shop_db:5432?enable=true&node=a"}},
		{"out -node a", "", 0, "out: no instance is healthy now\n", "", []string{"out-1?enable=true&node=a"}},
		{"cafe01 -yes", "", 0, "Drained smtp on a", "", []string{"smtp?enable=true&node=a"}},
		{"shop_web", "", 1, "", `there is more than one container "shop_web": a:shop_web:80 on a, b:shop_web:80 on b. Choose a host by -node`, nil},
		{"redis", "", 1, "", "\"redis\" can mean several things. Choose one:\n  -type service    a:redis:1 on a, a:redis_2:1 on a\n  -type container  a:redis:1 on a\n", nil},
		{"redis -type container", "", 0, "redis: 1 healthy instance will be left\n", "", []string{"a:redis:1?enable=true&node=a"}},
		{"old's", "", 1, "", `this node has no agent. Register the check|"ServiceID":"old\u0027s"`, nil},
		{"none", "", 1, "", `no service, container or instance is called "none"; `, nil},
		{"none -node a", "", 1, "", `"none" on host "a"`, nil},
		{"web out -end", "", 0, "Put back out-1 on a\n", "the whole host b is in maintenance", []string{"out-1?enable=false&node=a"}},
		{"web -end", "", 0, "", "None of these instances is drained.", nil},
		{"-end", "", 1, "", "name a service, a container or an instance", nil},
		{"web -end -for 5m", "", 1, "", "-for and -reason are for a drain", nil},
		{"web -for soon", "", 1, "", "use a duration such as 30m", nil},
		{"web -type x", "", 1, "", "use service, container or instance", nil},
	} {
		t.Run(x.args, func(t *testing.T) {
			a := drainAgent(t, all...)
			r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.URL}, x.stdin, append([]string{"drain"}, strings.Fields(x.args)...)...)
			testutil.Equal(t, r.status, x.status)
			for _, part := range strings.Split(x.out, "|") {
				if !strings.Contains(r.stdout, part) {
					t.Errorf("%q is not in %q", part, r.stdout)
				}
			}
			for _, part := range strings.Split(x.err, "|") {
				if !strings.Contains(r.stderr, part) || x.err == "" && r.stderr != "" {
					t.Errorf("%q is not in %q", part, r.stderr)
				}
			}
			var put []string
			for _, asked := range a.asked() {
				if rest, ok := strings.CutPrefix(asked, "PUT /v1/agent/service/maintenance/"); ok {
					put = append(put, rest)
				}
			}
			testutil.Equal(t, put, x.put)
		})
	}
}

func TestDrain_List(t *testing.T) {
	at := time.Now().Add(time.Hour).Truncate(time.Second)
	checks := fmt.Sprintf(`[{"Node":"b","CheckID":"_service_maintenance:w","ServiceID":"w","ServiceName":"web","Notes":"disk","Until":%d,"By":"8f246b77-f3e1-ff88-5b48-8ec93abf3e05"},
		{"Node":"a","CheckID":"_service_maintenance:w","ServiceID":"w","ServiceName":"web","Notes":"... This is a default message.","Until":5,"By":"11246b77-f3e1-ff88-5b48-8ec93abf3e05"},
		{"Node":"c","CheckID":"_node_maintenance","Notes":"reboot"},{"Node":"a","CheckID":"http","ServiceID":"w"}]`, at.UnixNano())
	a := newFakeAgent(t, map[string]string{"GET /v1/health/state/critical": checks, "GET /v1/acl/tokens": `[{"AccessorID":"8f246b77-f3e1-ff88-5b48-8ec93abf3e05","Description":"ops"}]`})
	var rows []string
	for line := range strings.Lines(a.ask(t, "drain").stdout) {
		rows = append(rows, strings.Join(strings.Fields(line), " "))
	}
	until := strings.Join(strings.Fields(cli.ShortTime(at, time.Now())), " ") // as in rows: a day of one digit is padded
	testutil.Equal(t, rows, []string{
		"Service Instance Node Until By Reason", "(all) (all) c - - reboot", "web w a its agent is back 11246b77", "web w b " + until + " ops disk",
	})
	a.answers["GET /v1/health/state/critical"] = "[]"
	testutil.Equal(t, a.ask(t, "drain"), result{0, "", "Nothing is drained.\n"})
}

// What is drained for a time is back after it. The agent's filters find containers.
func TestLive_Drain(t *testing.T) {
	t.Parallel()
	a := startLive(t)
	a.want("services", "register", "-name", "web", "-id", "n1:shop_web:80", "-port", "80")
	a.want("drain", "shop_web", "-yes", "-for", "1s", "-reason", "disk")
	testutil.Eventually(t, 10*time.Second, 20*time.Millisecond, func() error {
		if r := a.run("drain"); r.stdout != "" {
			return fmt.Errorf("still drained: %s", r.stdout)
		}
		return nil
	})
	testutil.NoError(t, a.client().Put(t.Context(), "/v1/catalog/register", nil, []byte(`{"Node":"ext","Address":"10.0.0.1","Service":{"Service":"db","Meta":{"berth-container":"cafe0123abcd"}}}`), nil))
	if r := a.run("drain", "cafe0123abcdef"); !strings.Contains(r.stderr, "db on ext: this node has no agent") {
		t.Errorf("a container's ID: %+v", r)
	}
}

func TestLive_DrainNeedsOnlyServiceWrite(t *testing.T) {
	a := startClosed(t, t.TempDir(), managementSecret, "")
	a.want("services", "register", "-name", "web", "-id", "n1:shop_web:80", "-port", "80")
	a.want("services", "register", "-name", "db", "-port", "81")
	a.awaitOutput("db\nweb", "catalog", "services")
	a.want("acl", "policy", "create", "-name", "web", "-rules", `service "web" { policy = "write" } service "db" { policy = "read" }`)
	a.token = strings.TrimSpace(a.want("acl", "token", "create", "-policy-name", "web", "-format=secret"))
	for _, name := range []string{"web", "shop_web"} {
		if r := a.run("drain", name, "-yes", "-wait"); !strings.Contains(r.stdout, "Drained n1:shop_web:80 on n1") || r.stderr != "" {
			t.Fatalf("drain %s: %+v", name, r)
		}
		a.awaitOutput("n1:shop_web:80", "drain")
		testutil.Equal(t, strings.Contains(a.want("drain", "-end", name), "Put back"), true)
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if r := a.run("drain"); r.stdout != "" {
				return fmt.Errorf("still drained: %s", r.stdout)
			}
			return nil
		})
	}
	if r := a.run("drain", "db", "-yes"); r.status != 1 || !strings.Contains(r.stderr, "a drain needs service:write") {
		t.Errorf("a service that the token may only read: %+v", r)
	}
}

func TestDrain_Wait(t *testing.T) {
	const path = "GET /v1/health/undrained/web"
	a := drainAgent(t, entry("n1", "web", "web-1"), entry("n2", "web", "web-2"))
	for response, want := range map[string]string{
		`{"Instances": [{"Node": "n2", "ServiceID": "web-2", "Agents": ["n1", "n2"]}]}`: "",
		`{"Instances": [{"Node": "n1", "ServiceID": "web-1", "Agents": ["n3"]}]}`:       "web-1 on n1: still given out by n3",
		`{"Silent": ["n4"]}`: "web: no response from n4",
	} {
		a.answers[path] = response
		r := a.ask(t, "drain", "-wait", "-timeout", "1ms", "web-1")
		if (r.status == 0) != (want == "") || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: %+v", response, r)
		}
	}
	a.answers[path] = `{"Failed": ["n5"]}`
	a.ask(t, "drain", "-wait", "web-1").mustSay(t, 0, "gossip has marked n5 failed")
	delete(a.answers, path)
	testutil.Equal(t, strings.Contains(a.ask(t, "drain", "-wait", "web-1").stderr, "too old for -wait"), true)
}

func TestDrain_OnlyPassingOfAnOlderAgent(t *testing.T) {
	warns := entry("b", "web", "web-2")
	warns.Checks = append(warns.Checks, &berth.Check{CheckID: "http", Status: berth.StatusWarning})
	a := drainAgent(t, entry("a", "web", "web-1"), warns)
	a.answers["GET /v1/agent/reach/web"] = `{"Instances":[{"Node":"b","ID":"web-2","Status":"warning"}]}`
	a.answers["GET /v1/agent/self"] = `{"DebugConfig":{"DNSOnlyPassing":true}}`
	a.ask(t, "drain", "web-1").mustSay(t, 1, "web will not resolve", "only_passing")
}
