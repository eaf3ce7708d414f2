//go:build fault

package fault

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/datadir"
	"berth/internal/problems"
	"berth/internal/problems/notify"
	"berth/internal/testkit/testutil"
)

// unrelated kinds come from the machine's disk and load, and from hosts without an engine.
var unrelated = []problems.Kind{
	problems.KindDiskFull, problems.KindStaleReplica, problems.KindNoFailureTolerance, problems.KindDockerUnreachable,
}

func problemName(p problems.Problem) string {
	return strings.TrimSpace(string(p.Kind) + " " + p.Node + p.Service)
}

// awaitProblems waits until the host's agent lists exactly these problems.
func (c *Cluster) awaitProblems(h *host, want ...string) {
	c.t.Helper()
	c.eventually(patience(20*time.Second), func() error {
		var list []problems.Problem
		if err := h.getJSON("/v1/health/problems", &list); err != nil {
			return err
		}
		var got []string
		for _, p := range list {
			if !slices.Contains(unrelated, p.Kind) {
				got = append(got, problemName(p))
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("%s lists %q, want %q", h.name, got, want)
		}
		return nil
	})
}

// inbox is a file to which the notify.command of every host appends.
type inbox struct {
	t    *testing.T
	file string
}

func (in inbox) configure(h *host) {
	h.set(map[string]any{"notify": map[string]any{
		"command": []string{"sh", "-c", `cat >>"$0"`, in.file}, "delay": "1s",
	}})
}

// await waits until the events about a problem are exactly these.
func (in inbox) await(problem, want string) {
	in.t.Helper()
	testutil.Eventually(in.t, patience(25*time.Second), 100*time.Millisecond, func() error {
		data, _ := os.ReadFile(in.file)
		var got []string
		for line := range strings.Lines(string(data)) {
			var e notify.Event
			if json.Unmarshal([]byte(line), &e) == nil && problemName(e.Problem) == problem {
				got = append(got, e.Event)
			}
		}
		if strings.Join(got, " ") != want {
			return fmt.Errorf("%s: got %q, want %q in\n%s", problem, got, want, data)
		}
		return nil
	})
}

// awaitRecorded waits until the host knows that a problem was sent. The receiver has it earlier, and
// the death of the sender in between repeats it.
func (c *Cluster) awaitRecorded(h *host, problem string) {
	c.t.Helper()
	c.eventually(patience(20*time.Second), func() error {
		var ledger struct{ Sent notify.Ledger }
		data, err := os.ReadFile(filepath.Join(h.dataDir(), datadir.Notified.Name))
		if err == nil {
			err = json.Unmarshal(data, &ledger)
		}
		for _, e := range ledger.Sent {
			if problemName(e.Problem) == problem {
				return nil
			}
		}
		return fmt.Errorf("%s has not recorded %s (%v): %s", h.name, problem, err, data)
	})
}

func TestPromise_Notifications_OnceAcrossLostServers(t *testing.T) {
	beside(t)
	in := inbox{t, filepath.Join(t.TempDir(), "events")}
	c := newCluster(t, options{servers: 3, clients: 1, configure: in.configure})
	client, s1, s2, s3 := c.clients[0], c.servers[0], c.servers[1], c.servers[2]
	testutil.NoError(t, client.putWithin(patience(10*time.Second), "/v1/agent/service/register",
		`{"Name": "pay", "Check": {"TTL": "1h", "Status": "critical"}}`))
	in.await("service-down pay", "opened")

	id, err := os.ReadFile(filepath.Join(s1.dataDir(), "node-id"))
	testutil.NoError(t, err)
	c.eventually(patience(10*time.Second), func() error { // s1 both leads and sends
		if c.waitLeader("dc1", patience(20*time.Second)) == s1 {
			return nil
		}
		out, _ := s1.berth("operator", "raft", "transfer-leader", "-id", strings.TrimSpace(string(id)))
		return fmt.Errorf("s1 does not lead: %s", out)
	})
	c.awaitRecorded(s2, "service-down pay")
	s1.Kill()
	c.awaitProblems(client, "host-silent s1", "service-down pay")
	in.await("host-silent s1", "opened")

	c.awaitRecorded(s3, "host-silent s1")
	s2.Kill()
	in.await("no-leader", "opened")
	if out, err := client.berth("doctor"); err == nil || !strings.Contains(out, "has no leader") {
		t.Errorf("berth doctor without a leader: %v: %s", err, out)
	}

	s1.Start()
	s2.Start()
	in.await("host-silent s1", "opened closed")
	in.await("no-leader", "opened closed")
	testutil.NoError(t, client.putWithin(patience(10*time.Second), "/v1/agent/check/pass/service:pay", ""))
	in.await("service-down pay", "opened closed")
}

func TestPromise_Notifications_ASenderThatDiesRepeatsOne(t *testing.T) {
	beside(t)
	in := inbox{t, filepath.Join(t.TempDir(), "events")}
	const down = `"Kind":"service-down"`
	const killsAtTheSecond = `cat >>"$0"; if [ "$(grep -c "$1" "$0")" = 2 ] && mkdir "$0.once"; then kill -9 $PPID; fi`
	c := newCluster(t, options{servers: 3, configure: func(h *host) {
		h.set(map[string]any{"notify": map[string]any{
			"command": []string{"sh", "-c", killsAtTheSecond, in.file, down}, "delay": "1s",
		}})
	}})
	services := []string{"db", "pay", "web"}
	var ops []string
	for _, name := range services {
		ops = append(ops, fmt.Sprintf(`{"Service": {"Verb": "set", "Node": "x", "Service": {"ID": %[1]q, "Service": %[1]q}}},
			{"Check": {"Verb": "set", "Check": {"Node": "x", "CheckID": %[1]q, "ServiceID": %[1]q, "Status": "critical"}}}`, name))
	}
	testutil.NoError(t, c.servers[1].putWithin(patience(10*time.Second), "/v1/txn",
		`[{"Node": {"Verb": "set", "Node": {"Node": "x", "Address": "192.0.2.1"}}}, `+strings.Join(ops, ", ")+"]"))
	var alive []*host
	c.eventually(patience(30*time.Second), func() error {
		if alive = slices.DeleteFunc(slices.Clone(c.servers), func(h *host) bool { return !h.running() }); len(alive) != 2 {
			return fmt.Errorf("%d servers run, want all but the sender", len(alive))
		}
		return nil
	})
	for _, name := range services {
		c.awaitRecorded(alive[1], "service-down "+name)
	}
	data, err := os.ReadFile(in.file)
	testutil.NoError(t, err)
	if n := strings.Count(string(data), down); n != len(services)+1 {
		t.Errorf("%d events, want one for each service and one repeated:\n%s", n, data)
	}
}

func TestPromise_Notifications_ClientReportsTheOnlyServer(t *testing.T) {
	beside(t)
	in := inbox{t, filepath.Join(t.TempDir(), "events")}
	c := newCluster(t, options{servers: 1, clients: 1, configure: in.configure})
	c.awaitProblems(c.clients[0])
	c.servers[0].Kill()
	in.await("no-leader", "opened")
	c.awaitProblems(c.clients[0], "no-leader")
	c.servers[0].Start()
	in.await("no-leader", "opened closed")
}

func TestPromise_Notifications_SenderIsCutOffFromTheServers(t *testing.T) {
	beside(t)
	in := inbox{t, filepath.Join(t.TempDir(), "events")}
	c := newCluster(t, options{servers: 3, configure: in.configure})
	for _, chain := range []string{"INPUT", "OUTPUT"} {
		for _, end := range []string{"--dport", "--sport"} {
			testutil.NoError(t, c.servers[0].iptables("-I", chain, "-p", "tcp", end, "8300", "-j", "DROP"))
		}
	}
	testutil.NoError(t, c.servers[1].putWithin(patience(10*time.Second), "/v1/agent/service/register",
		`{"Name": "pay", "Check": {"TTL": "1h", "Status": "critical"}}`))
	in.await("service-down pay", "opened")
	in.await("stale-replica s1", "opened")
}

func TestProblems_OtherDatacenterIsIncluded(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, datacenters: 2})
	near, far := c.of("dc1")[0], c.of("dc2")[0]
	testutil.NoError(t, far.putWithin(patience(10*time.Second), "/v1/agent/service/register",
		`{"Name": "pay", "Check": {"TTL": "1h", "Status": "critical"}}`))
	says := func(text string) {
		c.eventually(patience(20*time.Second), func() error {
			if out, err := near.berth("doctor"); err == nil || !strings.Contains(out, text) {
				return fmt.Errorf("no %q in %s (%v)", text, out, err)
			}
			return nil
		})
	}
	says("CRITICAL in dc2: pay is down")
	far.Kill()
	says("datacenter dc2 cannot be read")
}
