//go:build hosts

package hosts

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestRecovery takes one client through each way of `berth recover`. It runs web, which it calls by name all the while.
func TestRecovery(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	spare, far := l.NewHost(4), l.NewHost(5)
	hosts := l.Cluster(3)
	first, second, client := hosts[0], hosts[1], hosts[2]
	spare.Install()
	far.Install()
	first.Sh("berth operator autopilot set-config -server-stabilization-time 1s; berth kv put colour blue")
	second.Sh("berth init -yes -server -join " + l.JoinToken(first.Sh("berth join-token create")))
	client.Sh(runWeb("web", client.IP, "") + "; berth wait web")
	j := l.NewJudge(client)
	recovers := func(h *lab.Host, args, says string) string {
		t.Helper()
		out := h.Sh("berth recover -yes " + args)
		if t.Log(out); !regexp.MustCompile(says).MatchString(strings.Join(strings.Fields(out), " ")) {
			t.Fatalf("want %q", says)
		}
		return out
	}
	// serves checks that the client gets a name which is new since the recovery.
	serves := func(h *lab.Host, name string) {
		t.Helper()
		h.Sh("docker run -d --name " + name + " -p 8080 -l SERVICE_8080_NAME=" + name + " webapp")
		client.Await("getent hosts " + name + ".service.consul")
		j.Arrive(j.Clients)
	}

	j.CleanStep("all is well")
	j.Send(j.Clients, webCalls...)
	j.Arrive(j.Clients)
	second.Refuses("berth recover -yes", "has a leader")

	j.CleanStep("a server without a quorum")
	first.PowerOff()
	recovers(second, "", "These hosts are back: host-2, host-3.*servers are not back: host-1. On each: berth init -join \\S+ -server")
	second.Sh("berth kv get colour | grep blue; touch removed; berth remove -yes host-1")
	serves(second, "one")

	j.CleanStep("a backup, at a new address")
	second.Await("find /var/backups/berth -name '*.snap' -newer removed | grep .")
	second.Sh(`cp "$(ls -t /var/backups/berth/*.snap | head -n 1)" /shared/last.snap`)
	second.PowerOff()
	recovers(spare, "/shared/last.snap", "These hosts are back: host-3, host-4")
	serves(spare, "two")

	j.CleanStep("its own backup, on a disk that is corrupt")
	spare.Await("ls /var/backups/berth/*.snap")
	spare.Sh("systemctl stop berth; for f in /var/lib/berth/raft/snapshots/*/state.bin; do echo x >$f; done; systemctl start --no-block berth")
	spare.Refuses("berth recover -yes", "berth recover /var/backups/berth/")
	recovers(spare, "/shared/last.snap", "These hosts are back: host-3, host-4")
	spare.Sh("berth kv get colour | grep blue; berth remove -yes host-2")
	serves(spare, "three")

	j.CleanStep("only another datacenter")
	far.Sh("berth init -yes -datacenter dc2 -join " + l.JoinToken(spare.Sh("berth join-token create")))
	far.Sh(runWeb("web", far.IP, "") + "; berth wait web")
	client.Await("getent hosts web.service.dc2.consul")
	j.Send(j.Clients, slices.Concat(webCalls, []lab.Call{{Name: "web.service.dc2.consul", Port: 8080, Want: "web"}})...)
	j.Arrive(j.Clients)
	spare.PowerOff()
	recovers(far, "", "dc2 becomes the primary.*berth remove -datacenter dc1")
	far.Sh("berth acl policy create -name later -rules 'operator = \"read\"'")
	j.Arrive(j.Clients)
	j.Send(j.Clients, webCalls...)
	j.Arrive(j.Clients)

	j.CleanStep("only clients")
	far.PowerOff()
	recovers(client, "", `Lost: all keys.*The lines below are for host-4\..*berth init -join`) // not for the removed hosts
	client.Sh("berth remove -yes host-4")
	serves(client, "four")
	j.Quiet()
}

// TestRecovery_AServerHasBecomeAClient recovers a backup that still has the host as a server.
func TestRecovery_AServerHasBecomeAClient(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	spare := l.NewHost(4)
	hosts := l.Cluster(3)
	first, second, client := hosts[0], hosts[1], hosts[2]
	spare.Install()
	token := l.JoinToken(first.Sh("berth join-token create"))
	for _, h := range hosts[1:] {
		h.Sh("berth init -yes -server -join " + token)
	}
	first.Await("berth status | grep 'failure tolerance 1'")
	first.Sh("berth snapshot save /shared/older.snap")
	client.Sh("systemctl stop berth; rm -r /var/lib/berth/* /etc/berth/zz-init.yaml; berth init -yes -join " + token)
	first.Await("berth members | grep 'host-3 .* alive .* client'")

	first.PowerOff()
	second.PowerOff()
	out := strings.Join(strings.Fields(spare.Sh("berth recover -yes /shared/older.snap")), " ")
	if t.Log(out); !strings.Contains(out, "These servers are not back: host-1, host-2.") {
		t.Error("want only the two servers to be missing")
	}
	spare.Sh("berth remove -yes host-1; berth remove -yes host-2") // each brings a new authority
	client.Sh("systemctl restart berth")
	client.Sh(runWeb("web", client.IP, ""))
	spare.Await("berth instances web | grep passing && berth doctor")
	client.Await("berth doctor")
}
