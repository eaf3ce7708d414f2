package main

import (
	"testing"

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
