package compat

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// awaitMetrics scrapes as Prometheus does, until the response has lines with all these beginnings.
func (a *agent) awaitMetrics(t *testing.T, lines ...string) (text string) {
	t.Helper()
	eventually(t, time.Minute, func() error {
		req, err := http.NewRequest("GET", "http://"+a.addr()+"/v1/agent/metrics", nil)
		noError(t, err)
		req.Header.Set("Accept", "text/plain;version=0.0.4")
		resp, err := http.DefaultClient.Do(req)
		noError(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		text = string(body)
		for _, line := range lines {
			if !strings.Contains(text, "\n"+line) {
				return fmt.Errorf("%s has no %q", a.node, line)
			}
		}
		return err
	})
	return text
}

func TestMetrics_OutliveRetention(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a := dev(t, "-config", `telemetry: {prometheus_retention_time: 1s, metrics_prefix: x,
  prefix_filter: [-x.txn]}`)
	eventually(t, time.Minute, func() error {
		if strings.Contains(a.awaitMetrics(t), "x_raft_barrier") {
			return fmt.Errorf("the counters of the start have not expired")
		}
		return nil
	})
	text := a.awaitMetrics(t, "x_autopilot_healthy 1", "x_autopilot_failure_tolerance 0",
		"x_server_isLeader 1", "x_raft_state_leader 1", "x_raft_state_candidate ", "x_raft_peers 1",
		"x_raft_leader_lastContact_count 0", "x_kvs_apply_count 0", `x_state_nodes{datacenter="dc1"} 1`)
	equal(t, strings.Contains(text, "x_txn_apply"), false)
}

func TestMetrics_AutopilotOnEveryServer(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	const fast = `{autopilot: {server_stabilization_time: 1ms, cleanup_dead_servers: false},
  gossip_lan: {probe_interval: 200ms, probe_timeout: 100ms}}`
	leader := server(t, "-config", fast)
	join := func(node, ip string) *agent {
		return startAgent(t, node, ip, "-server", "-data-dir", t.TempDir(), "-config", fast,
			"-retry-join", fmt.Sprintf("%s:%d", leader.ip, leader.serfLAN))
	}
	follower, third := join("n2", "127.0.0.2"), join("n3", "127.0.0.3")
	follower.awaitMetrics(t, "consul_server_isLeader 0")
	for _, a := range []*agent{leader, follower} {
		a.awaitMetrics(t, "consul_autopilot_healthy 1", "consul_autopilot_failure_tolerance 1")
	}
	third.signal(syscall.SIGKILL)
	for _, a := range []*agent{leader, follower} {
		a.awaitMetrics(t, "consul_autopilot_healthy 0", "consul_autopilot_failure_tolerance 0")
	}
}
