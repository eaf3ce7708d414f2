package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"berth/internal/testkit/testutil"
)

func TestAgent_RegistrationKeepsOptionalFields(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	local := dev(t).Agent()
	noError(t, local.ServiceRegister(&api.AgentServiceRegistration{Name: "php", SocketPath: "/run/php.sock"}))
	noError(t, local.ServiceRegister(&api.AgentServiceRegistration{Name: "db", EnableTagOverride: true}))
	equal(t, must(local.Service("php", nil))(t).SocketPath, "/run/php.sock")
	services, err := local.ServicesWithFilter("EnableTagOverride == true")
	noError(t, err)
	equal(t, slices.Collect(maps.Keys(services)), []string{"db"})
}

func TestAgent_ChecksAreNumberedFilteredAndReplaced(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	local := dev(t).Agent()
	ids := func(filter string) []string {
		checks, err := local.ChecksWithFilter(filter)
		noError(t, err)
		return slices.Sorted(maps.Keys(checks))
	}
	queue := &api.AgentServiceRegistration{
		Name: "queue", Checks: api.AgentServiceChecks{{TTL: "1h", Status: "passing"}, {TTL: "1h"}},
	}
	noError(t, local.ServiceRegister(queue))
	equal(t, ids("Status == passing"), []string{"service:queue:1"})
	noError(t, local.UpdateTTL("service:queue:2", "backlog", "warn"))
	equal(t, ids("Status == warning and Output == backlog"), []string{"service:queue:2"})
	status, _, err := local.AgentHealthServiceByName("queue")
	noError(t, err)
	equal(t, status, "warning")

	queue.Checks = api.AgentServiceChecks{{CheckID: "depth", TTL: "1h", Status: "unwell"}}
	wantStatus(t, local.ServiceRegister(queue), http.StatusBadRequest)
	queue.Checks[0].Status = ""
	noError(t, local.ServiceRegisterOpts(queue, api.ServiceRegisterOpts{ReplaceExistingChecks: true}))
	equal(t, ids(""), []string{"depth"})
}

func TestAgent_ScriptAndDockerChecks(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	local := dev(t, "-enable-script-checks").Agent()
	for kind, container := range map[string]string{"script": "", "docker": "worker"} {
		check := api.AgentServiceCheck{Args: []string{"true"}, DockerContainerID: container, Interval: "1h"}
		noError(t, local.CheckRegister(&api.AgentCheckRegistration{Name: kind, AgentServiceCheck: check}))
		checks, err := local.Checks()
		noError(t, err)
		equal(t, checks[kind].Type, kind)
	}
}

func TestAgent_JoinAndListWANMembers(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	a, far := dev(t), startAgent(t, "n2", "127.0.0.1", "-dev", "-datacenter", "dc2")
	inFar := &api.QueryOptions{Datacenter: "dc2"}
	_, err := a.Status().LeaderWithQueryOptions(inFar)
	wantStatus(t, err, http.StatusInternalServerError)
	_, err = a.Status().PeersWithQueryOptions(inFar)
	wantStatus(t, err, http.StatusInternalServerError)

	own, err := far.Agent().Members(true)
	noError(t, err)
	noError(t, a.Agent().Join(fmt.Sprintf("%s:%d", own[0].Addr, own[0].Port), true))
	var peers []string
	eventually(t, 20*time.Second, func() error {
		peers, err = a.Status().PeersWithQueryOptions(inFar)
		return err
	})
	leader, err := far.Status().Leader()
	noError(t, err)
	equal(t, peers, []string{leader})
	members, err := a.Agent().MembersOpts(api.MembersOpts{WAN: true, Filter: "Tags.dc == dc2"})
	noError(t, err)
	equal(t, len(members), 1)
	equal(t, members[0].Name, "n2.dc2")
}

func TestAgent_MonitorAsJSON(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	local := dev(t).Agent()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	lines, err := local.MonitorJSON("debug", ctx.Done(), new(api.QueryOptions).WithContext(ctx))
	noError(t, err)
	noError(t, local.Reload())
	select {
	case line := <-lines:
		noError(t, json.Unmarshal([]byte(line), new(map[string]any)))
	case <-ctx.Done():
		t.Fatal("a reload logged nothing")
	}
}

func TestAgent_OverUnixSocket(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	socket := "unix://" + filepath.Join(t.TempDir(), "api")
	dev(t, "-config", fmt.Sprintf("addresses: {http: %q}", "127.0.0.1 "+socket))
	client, err := api.NewClient(&api.Config{Address: socket})
	noError(t, err)
	name, err := client.Agent().NodeName()
	noError(t, err)
	equal(t, name, "n1")
}

func TestAgent_Profiles(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	debug := dev(t, "-config", "enable_debug: true").Debug()
	const gzipMagic = "\x1f\x8b"
	for name, x := range map[string]struct {
		read  func() ([]byte, error)
		magic string
	}{
		"heap":      {debug.Heap, gzipMagic},
		"goroutine": {debug.Goroutine, gzipMagic},
		"cpu":       {func() ([]byte, error) { return debug.Profile(1) }, gzipMagic},
		"trace":     {func() ([]byte, error) { return debug.Trace(1) }, "go 1."},
	} {
		if data, err := x.read(); err != nil || !bytes.HasPrefix(data, []byte(x.magic)) {
			t.Errorf("%s: %.20q, %v", name, data, err)
		}
	}
}

func TestOperator_SetAutopilotAndRemoveUnknownPeer(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	operator := server(t).Operator()
	config, err := operator.AutopilotGetConfiguration(nil)
	noError(t, err)
	config.MaxTrailingLogs = 777
	noError(t, operator.AutopilotSetConfiguration(config, nil))
	config, err = operator.AutopilotGetConfiguration(nil)
	noError(t, err)
	equal(t, config.MaxTrailingLogs, uint64(777))
	wantStatus(t, operator.RaftRemovePeerByID("unknown", nil), http.StatusInternalServerError)
}
