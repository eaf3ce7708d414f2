//go:build hosts

package hosts

import (
	"regexp"
	"testing"
)

// TestDomain_Bystanders calls names that only the public address serves, while labels beside them are proven.
func TestDomain_Bystanders(t *testing.T) {
	s := newSite(t)
	s.edge.Sh("echo '" + haproxyDefaults + "listen edge\nmode http\nbind :443 ssl crt /root/own.pem\nhttp-request return status 202' >edge.cfg\n" +
		"systemd-run haproxy -f /root/edge.cfg")
	add := func() { s.onTerminal("berth domain add -proxy-labels example.com") }
	undo := func() { s.edge.Sh("berth domain add -proxy-labels=false example.com") }
	keepsWorking := func(name string, steps func()) {
		s.arrives(name, "202", s.edge.IP)
		s.whileCalling(name, "202", steps)
	}
	shows := func(command, want string) {
		t.Helper()
		if !regexp.MustCompile(want).MatchString(s.onTerminal("berth " + command)) {
			t.Errorf("berth %s lacks %q", command, want)
		}
	}
	leftAlone := func(label, name, why string) {
		t.Helper()
		s.edge.Await("berth explain " + name + " | grep 'Left alone'")
		shows("explain "+name, "Leads to: "+s.edge.IP+" .*Left alone.*"+why)
		shows("domain list", regexp.QuoteMeta(label)+" "+s.edge.IP+" left alone .*"+why)
	}
	const front = "front.example.com"

	t.Log("an alias of a name that is taken")
	s.start(s.a, layout{name: "front", docker: published})
	keepsWorking("docs.example.com", func() {
		add()
		s.arrives(front, "200", s.a.IP)
		s.edge.Refuses("berth explain docs.example.com", "CNAME of "+front)
		undo()
	})

	t.Log("a drained host")
	s.a.Sh("berth maint -enable")
	keepsWorking(front, func() {
		add()
		leftAlone(front, front, "drained")
	})
	s.a.Sh("berth maint -disable")
	s.arrives(front, "200", s.a.IP)
	undo()

	t.Log("a label's check that fails")
	s.start(s.a, layout{name: "front", docker: published, labels: "-l SERVICE_CHECK_TTL=1h"})
	keepsWorking(front, func() {
		add()
		leftAlone(front, front, "critical")
		undo()
	})

	t.Log("a wildcard")
	s.a.Sh(`docker rm -f app proxy
		printf '{\nauto_https off\n}\n*.example.com {\ntls /shared/own.crt /shared/own.key\nrespond any\n}\n' >proxy/any
		docker run -d --name any -l 'caddy=*.example.com' -p 443:443 -v /shared:/shared:ro -v /root/proxy:/conf \
			caddy caddy run --adapter caddyfile --config /conf/any`)
	keepsWorking("blog.example.com", func() {
		add()
		s.a.Sh("berth wait any")
		leftAlone("*.example.com", "blog.example.com", "-proof=false")
		s.edge.Await("berth doctor | grep '^No problems'")
	})
	s.edge.Sh("berth domain add -proof=false example.com")
	s.arrives("blog.example.com", "200", s.a.IP)
}
