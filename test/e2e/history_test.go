//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// What happens to containers, through the API, to checks and to hosts is in the history, the same on each server. A host that
// falls silent is one entry. Servers that were killed have the history again.
func TestHistory_Cluster(t *testing.T) {
	t.Parallel()
	eng := enginetest.New()
	sock := filepath.Join(t.TempDir(), "docker.sock")
	eng.Serve(t, sock)
	var servers []*agent
	for _, name := range []string{"a", "b", "c"} {
		host := ""
		if name == "a" {
			host = "unix://" + sock
		}
		args := []string{"agent", "-node", name, "-server", "-bootstrap-expect", "3", "-data-dir", t.TempDir()}
		if len(servers) > 0 {
			args = append(args, "-join", fmt.Sprint("127.0.0.1:", servers[0].lan))
		}
		s := newAgent(t, host, args...)
		s.start()
		servers = append(servers, s)
	}
	for _, s := range servers {
		s.waitLeader()
	}
	a, b, c := servers[0], servers[1], servers[2]
	history := func(s *agent, about string) (lines []string) {
		var all []berth.HistoryEntry
		s.getJSON("/v1/catalog/changes?stale&about="+about, &all)
		for _, e := range slices.Backward(all) {
			if e.Text == "Docker: exited" { // only on a busy host: the container is critical until the engine describes its end
				e.Text = ""
				if e.Kind == berth.KindHealth {
					continue
				}
			}
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%s %s %s %s %s", e.Kind, e.Node, e.Status, e.Cause, e.Text)))
		}
		return lines
	}
	want := func(about string, want ...string) {
		t.Helper()
		testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
			if got := history(a, about); !slices.Equal(got, want) {
				return fmt.Errorf("history of %s:\n%s\nwant:\n%s", about, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
			return nil
		})
	}

	id := eng.Run(enginetest.Container{Name: "shop_web_3", Labels: map[string]string{"SERVICE_NAME": "web"},
		Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: "18080"}}}})
	want("shop_web_3", "registered a passing container 127.0.0.1:18080")
	eng.Die(id, 1, false)
	want("shop_web_3", "registered a passing container 127.0.0.1:18080", "deregistered a  container exited with code 1")

	put := func(s *agent, path, body string) {
		t.Helper()
		_, err := s.put(path, body)
		testutil.NoError(t, err)
	}
	put(b, "/v1/agent/service/register", `{"Name":"db","Port":5432,"Check":{"CheckID":"alive","Name":"alive","TTL":"1h","Status":"passing"}}`)
	put(b, "/v1/agent/check/fail/alive?note=disk+full%0Asend+help", "")
	put(c, "/v1/agent/service/register", `{"Name":"mail","Port":25}`)
	put(c, "/v1/agent/service/register", `{"Name":"cache","Port":6379}`)
	put(c, "/v1/agent/service/maintenance/cache?enable=true&reason=update", "")
	db := []string{"registered b passing api port 5432", "health b critical check alive: disk full send help"}
	cache := []string{"registered c passing api port 6379", "drained c maintenance api update"}
	want("db", db...)
	want("cache", cache...)

	c.kill()
	silent := "health c critical gossip Agent not live or unreachable"
	cache = append(cache, silent)
	want("cache", cache...)
	want("mail", "registered c passing api port 25", silent)

	for _, s := range servers[:2] {
		s.kill()
	}
	for _, s := range servers {
		s.start()
	}
	for _, s := range servers {
		s.waitLeader()
	}
	want("cache", append(cache, "health c passing gossip Agent alive and reachable")...)
	if got := history(a, "db"); len(got) < len(db) || !slices.Equal(got[:len(db)], db) {
		t.Errorf("the history of db begins with %q, want %q", got, db)
	}
	testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
		for _, s := range servers[1:] {
			if got, want := history(s, ""), history(a, ""); !slices.Equal(got, want) {
				return fmt.Errorf("one server has\n%s\nanother has\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
		return nil
	})
}
