package main

import (
	"os"
	"path/filepath"
	"testing"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

func TestExplain_DNSNames(t *testing.T) {
	a := startWaitHost(t, "", "-alt-domain", "alt")
	a.engine.Run(enginetest.Container{Name: "in_1", Exposed: []string{"80/tcp"}, Labels: map[string]string{
		"SERVICE_NAME": "db", "SERVICE_HOSTS": "repo.lan,my.service.lan,my.project.lan,*.shop.lan",
		"com.docker.compose.service": "db", "com.docker.compose.project": "two",
	}})
	a.awaitOutput("db", "catalog", "services")
	for _, name := range []string{
		"repo.lan", "Repo.LAN.", "my.service.lan", "my.project.lan", "in-1.container.consul", "in_1.container.alt",
		"db.two.project.dc1.consul", "_db._tcp.service.consul", "_db._tcp.consul", "db.short.consul",
		"a.shop.lan", "a.service.shop.lan", "*.shop.lan",
	} {
		t.Run(name, func(t *testing.T) { a.run("explain", name).mustSay(t, 0, "Service: db.service.consul") })
	}
	for _, name := range []string{
		"q.query.consul", "h2.node.consul", "blue.db.service.consul", "_db._blue.service.consul",
		"db.short.example", "a.service.none.lan",
	} {
		t.Run(name, func(t *testing.T) {
			r := a.run("explain", name)
			r.mustSay(t, 1, "`berth resolve "+name+"`")
			r.mustNotSay(t, "No service")
			r.mustNotSay(t, "No container")
		})
	}
}

// A name that leads to no service keeps the exit status 1, by which scripts tell that berth has no instance for it.
func TestExplain_NamesOfOtherSources(t *testing.T) {
	t.Parallel()
	upstream := dnstest.NewUpstream(t, "www.example.test. 60 A 192.0.2.1", "rebind.example.test. 60 A 127.0.0.9")
	conf := filepath.Join(t.TempDir(), "dnsmasq.conf")
	testutil.NoError(t, os.WriteFile(conf, []byte("no-hosts\nno-resolv\nport=0\naddress=/dev.test/10.0.0.7\ntxt-record=text.test,a\nsrv-host=_ldap._tcp.test,nas,389\n"), 0o600))
	a := startLive(t, "-recursor", upstream.Addr, "-config", "dnsmasq_conf: ["+conf+"]",
		"-config", "dns_config: {stop_rebind: local, static: {hosts: {printer.lan: [10.0.0.9], nas: [10.0.0.8], db.service.consul: [10.0.0.6]}}}")
	a.addExternal("db", "127.0.1.1")
	for name, want := range map[string]string{
		"printer.lan":               "Resolves to: 10.0.0.9 Source: static",
		"nas":                       "Resolves to: 10.0.0.8 Source: static",
		"a.dev.test":                "Matches: dev.test",
		"https://www.example.test/": "Forwarded to: " + upstream.Addr,
		"www.service.example.test":  "nothing (NXDOMAIN) Source: upstream",
		"rebind.example.test":       "stop_rebind",
		"text.test":                 "only other types",
		"_ldap._tcp.test":           "389 nas. Source: dnsmasq-record",
		"9.0.0.10.in-addr.arpa":     "printer.lan. Source: static",
		"n1.node.consul":            "Source: catalog",
		"blue.db.service.consul":    "Instances of: db in dc1",
	} {
		a.run("explain", name).mustSay(t, 1, want)
	}
	for _, name := range []string{"mistyped", "mistyped.service.consul", ".."} {
		testutil.Equal(t, a.run("explain", name).stdout, "")
	}
	a.want("services", "register", "-name", "tv", "-address", "127.0.0.1", "-port", "1", "-hosts", "printer.lan")
	a.soonSays("explain printer.lan", 0, "from the source static")
	a.run("explain", "printer.lan").mustSay(t, 0, "Leads to: tv (tv on n1)") // as in 0.6.0
	a.run("explain", "db.service.consul").mustSay(t, 0, "from the source static", "10.0.0.6")
	testutil.Equal(t, printed[struct{ DNS berth.Resolution }](a, "explain", "a.dev.test").DNS.Decision.Source, berth.FromDnsmasqRule)
	a.asOlderAgent().run("explain", "a.dev.test").mustSay(t, 1, "Cannot trace")
}
