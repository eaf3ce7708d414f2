package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/problems/notify"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

func serveEngine(t *testing.T) (engine *enginetest.Engine, address string) {
	engine = enginetest.New()
	socket := filepath.Join(t.TempDir(), "docker.sock")
	engine.Serve(t, socket)
	return engine, "unix://" + socket
}

func runContainer(engine *enginetest.Engine, name, hostPort string, labels ...string) string {
	c := enginetest.Container{Name: name, Image: name, Labels: map[string]string{}}
	if hostPort != "" {
		c.Ports = map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: hostPort}}}
	}
	for _, label := range labels {
		key, value, _ := strings.Cut(label, "=")
		c.Labels[key] = value
	}
	return engine.Run(c)
}

// awaitProblems waits until `berth doctor` lists exactly these kinds. The machine's own disk may
// be nearly full.
func (a *liveAgent) awaitProblems(kinds ...problems.Kind) (list []problems.Problem) {
	a.t.Helper()
	slices.Sort(kinds)
	testutil.Eventually(a.t, 30*time.Second, 50*time.Millisecond, func() error {
		r := a.run("doctor", "-format", "json")
		list = nil
		if err := json.Unmarshal([]byte(r.stdout), &list); err != nil {
			return fmt.Errorf("%w: %+v", err, r)
		}
		if (r.status == hasProblems) != (len(list) > 0) {
			a.t.Fatalf("status %d for %s", r.status, r.stdout)
		}
		list = slices.DeleteFunc(list, func(p problems.Problem) bool { return p.Kind == problems.KindDiskFull })
		var got []problems.Kind
		for _, p := range list {
			got = append(got, p.Kind)
		}
		if slices.Sort(got); !slices.Equal(got, kinds) {
			return fmt.Errorf("want %v, got %s", kinds, r.stdout)
		}
		return nil
	})
	return list
}

func (a *liveAgent) awaitOutput(text string, args ...string) {
	a.t.Helper()
	testutil.Eventually(a.t, 20*time.Second, 20*time.Millisecond, func() error {
		if r := a.run(args...); !strings.Contains(r.stdout, text) {
			return fmt.Errorf("no %q in %+v", text, r)
		}
		return nil
	})
}

func TestLive_Doctor_CrashIsShownEverywhere(t *testing.T) {
	t.Parallel()
	events := make(chan notify.Event, 16)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e notify.Event
		if json.NewDecoder(r.Body).Decode(&e) == nil && e.Problem.Kind == problems.KindCrash {
			events <- e
		}
	}))
	defer receiver.Close()
	notified := func(want string) {
		t.Helper()
		select {
		case e := <-events:
			testutil.Equal(t, e.Event+" "+e.Problem.Service, want)
		case <-time.After(30 * time.Second):
			t.Fatalf("no notification %q", want)
		}
	}
	engine, docker := serveEngine(t)
	a := startLive(t, "-docker", docker, "-docker-ip", "192.0.2.10",
		"-config", fmt.Sprintf("{notify: {webhook: %q, delay: 0s}}", receiver.URL))
	id := runContainer(engine, "pay-1", "8080", "SERVICE_NAME=pay")
	a.awaitOutput("pay", "catalog", "services")
	a.awaitProblems()
	_, index, err := a.client().Wait(t.Context(), "/v1/health/problems", client.Query(), 0)
	testutil.NoError(t, err)

	time.AfterFunc(100*time.Millisecond, func() { engine.Die(id, 1, false) })
	body, _, err := a.client().Wait(t.Context(), "/v1/health/problems", client.Query(), index)
	testutil.NoError(t, err)
	if !strings.Contains(string(body), "pay-1") {
		t.Fatalf("the blocking query returned %s", body)
	}
	p := a.awaitProblems(problems.KindCrash)[0]
	testutil.Equal(t, *p.ExitCode, 1)
	a.awaitOutput("CRITICAL in dc1: Container pay-1 crashed on n1", "doctor")
	a.run("doctor").mustSay(t, hasProblems, "exited with code 1", "down pay", "docker logs pay-1")
	a.awaitOutput("exited with code 1", "history", "pay")
	a.awaitInstances("pay")
	a.run("explain", "pay").mustSay(t, 0, "pay-1 on n1: it exited with code 1")
	a.run("explain", "PAY").mustSay(t, 1, "pay-1 crashed on n1: it exited with code 1")
	a.run("wait", "-timeout=1ns", "pay.service.consul").mustSay(t, 1, "pay-1 crashed on n1: it exited with code 1")
	metrics := a.get("/v1/agent/metrics?format=prometheus")
	if !strings.Contains(metrics, `berth_service_down{datacenter="dc1",service="pay"} 1`) {
		t.Errorf("the metrics do not show the outage:\n%s", metrics)
	}
	notified("opened pay")
	if self := a.get("/v1/agent/self"); strings.Contains(self, receiver.URL) {
		t.Error("/v1/agent/self shows the webhook's URL")
	}

	a.run("doctor", "-dismiss", "other").mustSay(t, 1, "no open problem")
	a.want("doctor", "-dismiss", "pay-1")
	a.awaitProblems()
	notified("closed pay")
}

func TestLive_History_ExitCodeUnderARestartPolicy(t *testing.T) {
	engine, docker := serveEngine(t)
	a := startLive(t, "-docker", docker, "-docker-ip", "192.0.2.10")
	id := runContainer(engine, "pay-1", "8080", "SERVICE_NAME=pay")
	a.awaitOutput("pay", "catalog", "services")
	engine.Die(id, 3, true)
	a.awaitProblems(problems.KindCrash)
	engine.Start(id)
	a.awaitOutput("container started again after it exited with code 3", "history", "pay")
}

func TestLive_Doctor_Labels(t *testing.T) {
	t.Parallel()
	engine, docker := serveEngine(t)
	a := startLive(t, "-docker", docker, "-docker-ip", "192.0.2.10")
	runContainer(engine, "worker", "") // asks for nothing
	runContainer(engine, "prod-db", "5432", "SERVICE_NAME=db")
	runContainer(engine, "db", "5433")
	runContainer(engine, "shop", "", "SERVICE_8080_NAEM=shop")
	runContainer(engine, "cart", "", "SERVICE_NAME=cart")
	runContainer(engine, "wrong-port", "82", "SERVICE_8080_NAME=blog")
	runContainer(engine, "no-check", "83", "SERVICE_NAME=wiki", "SERVICE_CHECK_TTL=soon")
	engine.Run(enginetest.Container{Name: "traced", Env: []string{"SERVICE_NAME=for-its-own-traces"}})
	a.awaitProblems(problems.KindNameCollision, problems.KindMisspeltLabel, problems.KindIgnoredLabel,
		problems.KindUnregistered, problems.KindUnregistered)
	a.run("doctor").mustSay(t, hasProblems,
		"The unlabelled container db has joined the service db", "did you mean SERVICE_8080_NAME?")
	for _, lines := range []string{
		"WARNING in dc1: Container shop has a misspelt label\n",
		"create the container again.\n          With Compose, run `docker compose up -d` on n1.\n  host    n1\n",
	} {
		testutil.Equal(t, strings.Contains(a.run("doctor").stdout, lines), true)
	}
	a.awaitOutput("A label is misspelt", "explain", "shop")
}

func TestLive_Doctor_TokenSeesItsPart(t *testing.T) {
	t.Parallel()
	engine, docker := serveEngine(t)
	a := startLiveWith(t, managementSecret, "-dev", "-docker", docker, "-docker-ip", "192.0.2.10", "-config",
		"{acl: {enabled: true, default_policy: deny, tokens: {initial_management: "+managementSecret+"}}}")
	pay := runContainer(engine, "pay-1", "81", "SERVICE_NAME=pay")
	secret := runContainer(engine, "secret-1", "82", "SERVICE_NAME=secret")
	runContainer(engine, "secret-2", "", "SERVICE_8080_NAEM=secret")
	a.awaitOutput("secret", "catalog", "services")
	engine.Die(pay, 1, false)
	engine.Die(secret, 1, false)
	a.awaitProblems(problems.KindCrash, problems.KindCrash, problems.KindMisspeltLabel)
	as := func(name, rules string) *liveAgent {
		a.want("acl", "policy", "create", "-name", name, "-rules", rules)
		token := a.want("acl", "token", "create", "-policy-name", name, "-format", "secret")
		return &liveAgent{t: t, addr: a.addr, token: strings.TrimSpace(token)}
	}
	reader := as("reader", `node_prefix "" {policy = "read"} service "pay" {policy = "read"}`)
	r := reader.run("doctor")
	r.mustSay(t, hasProblems, "pay-1", "may be incomplete")
	if strings.Contains(r.stdout, "secret") {
		t.Errorf("a hidden service shows:\n%s", r.stdout)
	}
	reader.run("doctor", "-dismiss", "pay-1").mustSay(t, 1, "service:write")
	(&liveAgent{t: t, addr: a.addr}).run("doctor").mustSay(t, 1, "may read no host")
	as("writer", `node_prefix "" {policy = "read"} service "pay" {policy = "write"}`).want("doctor", "-dismiss", "pay-1")
	a.awaitProblems(problems.KindCrash, problems.KindMisspeltLabel)
}

func TestLive_Doctor_FailedReload(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "notify.yaml")
	testutil.NoError(t, os.WriteFile(file, nil, 0o600))
	a := startLive(t, "-config-file", file)
	testutil.NoError(t, os.WriteFile(file, []byte("notify: {format: teams}"), 0o600))
	a.run("reload").mustSay(t, 1, "notify.format")
	a.awaitProblems(problems.KindReloadFailed)
	testutil.NoError(t, os.WriteFile(file, nil, 0o600))
	a.want("reload")
	a.awaitProblems()
}

func TestLive_Backup_FailsVisiblyAndRestores(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	testutil.NoError(t, os.WriteFile(dir, nil, 0o600)) // in the way
	a := startLive(t, "-config", fmt.Sprintf("{backup: {directory: %q, interval: 1s, keep: 2}}", dir))
	a.want("kv", "put", "colour", "blue")
	a.awaitProblems(problems.KindBackupFailed)
	testutil.NoError(t, os.Remove(dir))
	a.awaitProblems()
	var saved []byte
	testutil.Eventually(t, 20*time.Second, 20*time.Millisecond, func() (err error) {
		files, _ := filepath.Glob(dir + "/*.snap")
		if len(files) == 0 {
			return io.EOF
		}
		saved, err = os.ReadFile(files[0])
		return err
	})
	file := filepath.Join(t.TempDir(), "copy.snap")
	testutil.NoError(t, os.WriteFile(file, saved, 0o600))
	a.want("kv", "put", "colour", "red")
	a.want("snapshot", "restore", file)
	testutil.Equal(t, a.want("kv", "get", "colour"), "blue\n")
}
