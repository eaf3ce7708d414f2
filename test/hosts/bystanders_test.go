//go:build hosts

package hosts

import (
	"regexp"
	"testing"

	"berth/internal/testkit/testutil"
)

// TestDomain_Bystanders calls names that only the public address serves, while labels beside them are proven.
func TestDomain_Bystanders(t *testing.T) {
	testutil.Long(t)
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
	serve := func(site, labels string) {
		s.a.Sh(`docker ps -aq | xargs docker rm -f
			printf '{\nauto_https off\n}\n` + site + ` {\ntls /shared/own.crt /shared/own.key\nrespond any\n}\n' >proxy/any
			docker run -d --name any ` + labels + ` -p 443:443 -v /shared:/shared:ro -v /root/proxy:/conf \
				caddy caddy run --adapter caddyfile --config /conf/any`)
	}
	const front, waits = "front.example.com", "berth wait any 2>notes; grep 'is left alone' notes"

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
	s.edge.Sh("systemctl restart berth") // whose log has a time when the name was taken
	leftAlone(front, front, "drained")
	s.a.Sh("berth maint -disable")
	s.arrives(front, "200", s.a.IP)

	t.Log("a container that has gone for good")
	s.a.Sh("docker rm -f app")
	s.edge.Await("berth explain " + front + " 2>&1 | grep 'not forwarded yet'")
	s.edge.Sh("berth domain add -proxy-labels=false example.com; berth domain add -proxy-labels example.com")
	s.a.Await(addressOf(front) + " | grep -x " + s.edge.IP)
	s.arrives(front, "202", s.edge.IP)
	undo()

	t.Log("a label's check that fails")
	s.start(s.a, layout{name: "front", docker: published, labels: "-l SERVICE_CHECK_TTL=1h"})
	keepsWorking(front, func() {
		add()
		leftAlone(front, front, "critical")
		undo()
	})

	t.Log("a container with only a path")
	serve(front, "-l caddy="+front+" -l 'caddy.reverse_proxy=/api/* {{upstreams}}'")
	keepsWorking(front, func() {
		add()
		leftAlone(front, front, "only some of its paths")
		s.a.Sh(waits)
		s.a.Sh("berth drain " + front + " | grep 'left this name alone'")
		undo()
	})

	t.Log("a wildcard")
	serve("*.example.com", "-l 'caddy=*.example.com'")
	keepsWorking("blog.example.com", func() {
		add()
		s.a.Sh(waits)
		leftAlone("*.example.com", "blog.example.com", "-proof=false")
		s.edge.Await("berth doctor | grep '^No problems'")
	})
	s.edge.Sh("berth domain add -proof=false example.com")
	s.arrives("blog.example.com", "200", s.a.IP)
}
