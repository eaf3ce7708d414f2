//go:build releases

package releases

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"berth/internal/failover"
	"berth/internal/testkit/testrelease"
)

// awaitCommand repeats a command of this build until its output has the text.
func (a *agent) awaitCommand(command, text string) {
	a.t.Helper()
	eventually(a.t, func() error {
		cmd := exec.Command(candidate, strings.Fields(command)...)
		cmd.Env = []string{
			fmt.Sprint("BERTH_HTTP_ADDR=127.0.0.1:", a.http), fmt.Sprint("BERTH_DNS_ADDR=127.0.0.1:", a.dns),
		}
		if out, err := cmd.CombinedOutput(); !strings.Contains(string(out), text) {
			return fmt.Errorf("%s: berth %s: %v: %s, want %q", a.name, command, err, out, text)
		}
		return nil
	})
}

func TestQueries_ThroughUpgradeAndRollback(t *testing.T) {
	eachOf(t, sample(testrelease.Third), func(t *testing.T, r release) { // 0.2.0 is the newest without failovers
		server, host := newAgent(t, "s1", serverOf(1), "retry_interval_wan: 1s"), newAgent(t, "c1")
		far := newAgent(t, "far", serverOf(1), "datacenter: dc2")
		server.configure(`retry_join_wan: ["127.0.0.1:%s"]`, matches(`serf_wan: (\d+)`, far.documents[0])[0][1])
		host.join(server)
		add := func(name, address string) {
			server.await(fmt.Sprintf(`POST /v1/query {"Name":%q,"Service":{"Service":%[1]q}}`, name))
			server.await(fmt.Sprintf(`PUT /v1/catalog/register {"Node":%q,"Address":%q,"Service":{"Service":%[1]q}}`,
				name, address))
			host.awaitDNS(name, address)
			host.awaitCommand("resolve "+name+".query.consul A", address)
		}
		lookalike := func(service string) string { // as much of a failover as the API accepts
			return fmt.Sprintf(`{"Name":%q,"Service":{"Service":%q,"Failover":{"Datacenters":["dc2"]}}}`,
				failover.Prefix+service, service)
		}
		far.start(candidate)
		server.start(r.binary)
		host.start(candidate)
		add("a", "127.0.1.1")
		hasFailovers := !testrelease.Before(r.commit, testrelease.Fourth)
		if !hasFailovers {
			host.awaitCommand("failover a dc2", "too old for failovers")
		}
		server.await("POST /v1/query " + lookalike("a"))

		t.Log("the server is upgraded last")
		server.restart(candidate)
		add("b", "127.0.1.2")
		host.awaitCommand("resolve a.query.consul A", "127.0.1.1")
		host.awaitCommand("failover -stale", "No failovers")

		t.Log("an old client follows the new server, and is upgraded")
		host.restart(r.binary)
		if hasFailovers {
			server.awaitCommand("failover a dc2", "a fails over")
			host.await("GET /v1/failover?stale", `"Service":"a"`)
		} else {
			server.awaitCommand("failover a dc2", "too old to fail over: c1")
		}
		add("c", "127.0.1.3")
		host.restart(candidate)
		host.await("GET /v1/failover?stale", `"Service":"a"`)

		t.Log("failovers take no name from users' queries")
		server.awaitCommand("failover b dc2", "b fails over")
		server.await("POST /v1/query " + lookalike("b"))
		server.await("GET /v1/query", failover.Prefix+`a"`, failover.Prefix+`b"`)
		server.await("GET /v1/query/"+failover.Prefix+"a/execute", "127.0.1.1")

		t.Log("both versions open the file and the journal without a server")
		onDisk := func(text string, files ...string) {
			eventually(t, func() error {
				for _, file := range files {
					if content, _ := os.ReadFile(filepath.Join(host.dir, "data", file)); strings.Contains(string(content), text) {
						return nil
					}
				}
				return fmt.Errorf("%v lack %s", files, text)
			})
		}
		const file, journal = "replica.snapshot", "replica.snapshot.journal"
		onDisk(failover.Query("a", nil).ID, file)
		onDisk(failover.Query("b", nil).ID, file, journal) // the first save after a start rewrites the file
		add("d", "127.0.1.4")
		onDisk("127.0.1.4", journal)
		host.stop(os.Kill)
		server.stop(syscall.SIGTERM)
		host.start(r.binary)
		host.awaitDNS("c", "127.0.1.3")
		if !testrelease.Before(r.commit, testrelease.Third) { // earlier ones have no journal
			host.awaitDNS("d", "127.0.1.4")
		}
		host.stop(os.Kill)
		host.start(candidate)
		host.awaitCommand("resolve d.query.consul A", "127.0.1.4")
		if r.commit == testrelease.First {
			return // its servers are rolled back by a restore
		}

		t.Log("the server is rolled back, and keeps the failovers; one that its API overwrites is an ordinary query")
		server.start(r.binary)
		add("e", "127.0.1.5")
		if hasFailovers { // its API cannot overwrite them
			server.await("GET /v1/failover", `"Service":"a"`, `"Service":"b"`)
			server.awaitCommand("failover e dc2", "e fails over")
			server.restart(candidate)
			server.await("GET /v1/failover", `"Service":"a"`, `"Service":"e"`)
			return
		}
		stored := failover.Query("b", nil)
		overwrite := func(ttl string) string {
			return fmt.Sprintf(`PUT /v1/query/%s {"Name":%q,"Service":{"Service":"b"},"DNS":{"TTL":%q}}`,
				stored.ID, stored.Name, ttl)
		}
		if got, err := server.send(overwrite(stored.DNS.TTL)); !strings.Contains(got.body, "Bad DNS TTL") {
			t.Errorf("the release can write a failover: %d %s, %v", got.status, got.body, err)
		}
		server.await(overwrite(""))
		server.restart(candidate)
		server.await("GET /v1/query", stored.ID)
		host.await("GET /v1/failover?stale", `"Service":"a"`)
		host.awaitCommand("resolve e.query.consul A", "127.0.1.5")
	})
}

// An earlier release does not write these entries, so it can only have them from the snapshot.
func TestHistory_KeepsFailoversThroughARollback(t *testing.T) {
	eachOf(t, sample(testrelease.Third), func(t *testing.T, r release) { // 0.2.0 is the newest without failovers
		if !r.hasACLs() {
			return // it has no history
		}
		server := newAgent(t, "s1", serverOf(1), "retry_interval_wan: 1s",
			"{raft_snapshot_threshold: 1, raft_snapshot_interval: 1s, raft_trailing_logs: 1}")
		far := newAgent(t, "far", serverOf(1), "datacenter: dc2")
		server.configure(`retry_join_wan: ["127.0.0.1:%s"]`, matches(`serf_wan: (\d+)`, far.documents[0])[0][1])
		far.start(candidate)
		server.start(candidate)
		const register = `PUT /v1/catalog/register {"Node":"n","Address":"127.0.1.1","Service":{"Service":"a"}}`
		server.await(register)
		server.awaitCommand("failover a dc2", "a fails over")
		server.await(`PUT /v1/catalog/deregister {"Node":"n"}`)
		server.await(register)
		awaitFile(server, "raft/snapshots/*[0-9]/state.bin", "DNS no longer tries dc2")
		for _, binary := range []string{r.binary, candidate} {
			server.restart(binary)
			server.await("GET /v1/catalog/changes?about=a", `"failover"`, `"failback"`)
		}
	})
}
