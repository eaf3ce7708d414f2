package agent

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/datadir/format"
	"berth/internal/testkit/testutil"
)

const takeoverJournal = "berth.data/services/journal"

// consulHost is a data directory of Consul.
type consulHost struct {
	*testing.T
	dir     string
	scripts bool
	log     bytes.Buffer
}

func newConsulHost(t *testing.T, serviceIDs ...string) *consulHost {
	c := &consulHost{T: t, dir: t.TempDir()}
	c.write("serf/local.snapshot", "clock: 1\n")
	for _, id := range serviceIDs {
		c.register(id, 80)
	}
	return c
}

// recordedConsulHost has what Consul 1.21.4 wrote for the services web, with a sidecar, and job.
func recordedConsulHost(t *testing.T) *consulHost {
	return &consulHost{T: t, dir: copyDir(t, "testdata/consul-1.21")}
}

func (c *consulHost) write(name, content string) {
	path := filepath.Join(c.dir, name)
	testutil.NoError(c, os.MkdirAll(filepath.Dir(path), 0o700))
	testutil.NoError(c, os.WriteFile(path, []byte(content), 0o600))
}

func (c *consulHost) touch(name string, from time.Duration) {
	testutil.NoError(c, os.Chtimes(filepath.Join(c.dir, name), time.Time{}, time.Now().Add(from)))
}

func (c *consulHost) register(id string, port int) {
	c.write("services/"+id, fmt.Sprintf(`{"Service":{"ID":%q,"Service":"web","Port":%d}}`, id, port))
}

// open loads an agent without running its checks. Nothing is flushed before the next one opens.
func (c *consulHost) open() *Agent {
	cfg := testConfig(newFake())
	cfg.DataDir, cfg.EnableScriptChecks = c.dir, c.scripts
	cfg.Logger = slog.New(slog.NewTextHandler(&c.log, nil))
	a := newAgent(c, cfg)
	c.Cleanup(a.host.close)
	return a
}

// run calls f with a running agent.
func (c *consulHost) run(f func(*Agent)) {
	a := c.open()
	defer start(c, a)()
	f(a)
}

func joinedKeys[V any](m idMap[V]) string {
	return strings.Trim(fmt.Sprint(slices.Sorted(maps.Keys(m))), "[]")
}

func (c *consulHost) wantServices(want string) {
	c.Helper()
	testutil.Equal(c, joinedKeys(c.open().host.services), want)
}

func TestTakeover_EveryKindOfCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // its clock is before the end of the recorded TTL
		c := recordedConsulHost(t)
		h := c.open().host
		testutil.Equal(t, joinedKeys(h.services), "job web")
		testutil.Equal(t, joinedKeys(h.checks),
			"_node_maintenance _service_maintenance:web alias grpc h2ping http tcp ttl udp")
		testutil.Equal(t, strings.Count(c.log.String(), "enable_script_checks"), 2)

		c.scripts = true
		h = c.open().host
		for _, kind := range strings.Fields("alias docker grpc h2ping http script tcp ttl udp") {
			testutil.Equal(t, h.checks.get(kind).row.Type, kind)
		}
		testutil.Equal(t, h.services["web"].want.def.Token, "11111111-2222-3333-4444-555555555555")
		testutil.Equal(t, h.checks["ttl"].row.Status+" "+h.checks["ttl"].row.Output, "warning slow")
		testutil.Equal(t, h.checks["_service_maintenance:web"].row.Notes, "upgrade")
		testutil.Equal(t, h.checks["http"].def.Header, map[string][]string{"A": {"b"}})
		testutil.Equal(t, h.checks["http"].def.FailuresBeforeCritical, 3)
	})
}

func TestTakeover_ExpiredTTL(t *testing.T) {
	c := newConsulHost(t)
	c.write("checks/a", `{"Check":{"CheckID":"a"},"ChkType":{"TTL":"1h"}}`)
	c.write("checks/state/a", `{"CheckID":"a","Status":"passing","Expires":1}`)
	testutil.Equal(t, c.open().host.checks["a"].row.Status, berth.StatusCritical)
}

func TestTakeover_Versions(t *testing.T) {
	c := recordedConsulHost(t)
	saved, err := os.ReadFile("testdata/takeover-1.journal") // job was deregistered
	testutil.NoError(t, err)
	c.write(takeoverJournal, string(saved))
	h := c.open().host
	testutil.Equal(t, joinedKeys(h.services), "web")

	testutil.NoError(t, h.registrations.Set(keyTakeover, takeoverHeader{Version: 2}))
	testutil.NoError(t, h.registrations.Commit())
	_, err = New(h.cfg)
	testutil.Equal(t, errors.Is(err, format.ErrNewer), true)
}

func TestTakeover_BackToConsulAndAgain(t *testing.T) {
	c := newConsulHost(t, "again", "dropped", "ended", "kept")
	c.run(func(a *Agent) {
		testutil.NoError(t, a.DeregisterService(t.Context(), "again"))
		testutil.NoError(t, a.DeregisterService(t.Context(), "dropped"))
	})
	c.touch("services/dropped", time.Hour) // as by a copy
	c.wantServices("ended kept")

	c.write("serf/local.snapshot", "clock: 2\n")
	c.touch("services/again", time.Hour)
	c.register("new", 80)
	testutil.NoError(t, os.Remove(filepath.Join(c.dir, "services/ended")))
	c.wantServices("again kept new")

	testutil.NoError(t, os.RemoveAll(filepath.Join(c.dir, "services")))
	c.wantServices("again kept new")
}

func TestTakeover_SurvivesATornWrite(t *testing.T) {
	c := newConsulHost(t, "a")
	size := func() int64 {
		info, err := os.Stat(filepath.Join(c.dir, takeoverJournal))
		testutil.NoError(t, err)
		return info.Size()
	}
	c.open() // the first write is a rename
	from := size()
	c.register("b", 80)
	c.register("c", 80)
	c.open()
	for cut := from; cut < size(); cut += 50 {
		crashed := &consulHost{T: t, dir: copyDir(t, c.dir)}
		testutil.NoError(t, os.Truncate(filepath.Join(crashed.dir, takeoverJournal), cut))
		crashed.wantServices("a b c")
	}
}

func TestTakeover_CorruptFile(t *testing.T) {
	c := newConsulHost(t, "good")
	c.write("services/bad", `{"Service":`)
	c.write("services/redone", "")
	c.run(func(a *Agent) {
		testutil.NoError(t, a.RegisterService(t.Context(), new(svc("redone", 81)), false))
	})
	testutil.Equal(t, strings.Contains(c.log.String(), "services/bad is corrupt"), true)
	c.register("bad", 80)
	c.register("redone", 80)
	c.wantServices("bad good redone")
	testutil.Equal(t, c.open().host.services["redone"].want.def.Port, 81)
}

func TestTakeover_AfterAVersionWithoutIt(t *testing.T) {
	c := newConsulHost(t, "obsolete", "recent")
	c.write(takeoverJournal, "berth-journal 1\n")
	c.touch("services/obsolete", -time.Hour)
	c.touch("services/recent", time.Hour)
	c.wantServices("recent")
}

func TestTakeover_ContainersPassToDocker(t *testing.T) {
	c := newConsulHost(t, "n1:same:80", "n1:dead:80", "box:moved:80", "box:dead:53:udp",
		"0123456789ab:dead:80", "label", "ports", "n1:live:80", "app:prod:80", "plain")
	c.write("checks/m",
		`{"Check":{"CheckID":"_service_maintenance:box:moved:80","ServiceID":"box:moved:80"}}`)
	c.open()
	c.run(func(a *Agent) {
		testutil.Equal(t, len(a.Services()), 10)
		testutil.NoError(t, a.RegisterService(t.Context(), new(svc("n1:live:80", 80)), false))
		testutil.NoError(t, a.Replace(berth.SourceDocker, []berth.ServiceDefinition{
			owned("n1:same:80", "a"), owned("n1:moved:80", "b"),
			owned("label", "c"), owned("ports:80", "d"),
		}))
		a.host.mu.Lock()
		defer a.host.mu.Unlock()
		testutil.Equal(t, joinedKeys(a.host.services),
			"app:prod:80 label n1:live:80 n1:moved:80 n1:same:80 plain ports:80")
		testutil.Equal(t, joinedKeys(a.host.checks), "_service_maintenance:n1:moved:80")
	})
	c.wantServices("app:prod:80 n1:live:80 plain")
}

func TestTakeover_AliasWithAnInterval(t *testing.T) {
	c := newConsulHost(t, "web")
	c.write("checks/alias", `{"Check": {"CheckID": "alias"}, "Source": "remote",
		"ChkType": {"AliasService": "web", "Interval": 5000000000}}`)
	c.run(func(a *Agent) { testutil.Equal(t, len(a.Checks()), 1) })
}

func TestTakeover_TakesTheDefaultPort(t *testing.T) {
	c := newConsulHost(t)
	c.write("services/web", `{"Service": {"ID": "web", "Service": "web", "Port": 0,
		"Ports": [{"Name": "admin", "Port": 81}, {"Name": "http", "Port": 80, "Default": true}]}}`)
	testutil.Equal(t, c.open().Services()[0].Port, 80)
	testutil.Equal(t, strings.Contains(c.log.String(), "Ports (admin=81)"), true)
}
