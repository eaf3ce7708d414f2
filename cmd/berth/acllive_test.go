package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

const (
	managementSecret = "a0000000-0000-4000-8000-000000000001"
	recoverySecret   = "a0000000-0000-4000-8000-0000000000ee"
)

// startClosed starts an agent with a data directory whose configuration refuses what no rule allows.
func startClosed(t *testing.T, dir, token, more string) *liveAgent {
	t.Helper()
	file := filepath.Join(dir, "berth.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte(`
acl: {enabled: true, default_policy: deny, enable_token_persistence: true, tokens: {initial_management: `+managementSecret+`, agent_recovery: `+recoverySecret+`}}
`+more), 0o600))
	return startLiveWith(t, token, "-server", "-bootstrap-expect", "1", "-config-file", file, "-data-dir", filepath.Join(dir, "data"), "-dns-port", "18600")
}

// lookUp asks the agent's DNS.
func (a *liveAgent) lookUp(name string) ([]string, error) {
	ip, _, _ := net.SplitHostPort(a.addr)
	r := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", ip+":18600")
	}}
	return r.LookupHost(context.Background(), name)
}

// resolves waits until a name has an address, or has none, or cannot be answered.
func (a *liveAgent) resolves(name, want string) {
	a.t.Helper()
	testutil.Eventually(a.t, 10*time.Second, 20*time.Millisecond, func() error {
		_, err := a.lookUp(name)
		got := "yes"
		if dns := new(net.DNSError); errors.As(err, &dns) && dns.IsNotFound {
			got = "no"
		} else if err != nil {
			got = "failure"
		}
		if got != want {
			return fmt.Errorf("%s resolves: %s (%v), want %s", name, got, err, want)
		}
		return nil
	})
}

// With everything refused and no token for any agent, services of files come, change and go, and DNS answers.
func TestLive_ACL_AgentsAndDNSNeedNoToken(t *testing.T) {
	dir := t.TempDir()
	a := startClosed(t, dir, managementSecret, "services: [{name: web, port: 1, check: {ttl: 1h, status: passing}}, {name: db, port: 2}]")
	a.resolves("web.service.consul.", "yes")
	a.resolves("db.service.consul.", "yes")
	a.resolves("n1.node.consul.", "yes")
	if r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.addr}, "", "catalog", "services"); strings.Contains(r.stdout, "web") {
		t.Errorf("a client without a token sees the catalog: %s", r.stdout)
	}
	file := filepath.Join(dir, "berth.yaml")
	old, err := os.ReadFile(file)
	testutil.NoError(t, err)
	testutil.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(old), "{name: db, port: 2}", "{name: mail, port: 3}", 1)), 0o600))
	a.want("reload")
	a.resolves("mail.service.consul.", "yes")
	a.resolves("db.service.consul.", "no")

	// A token for DNS shows what it may read, and a wrong one is no empty answer.
	out := a.want("acl", "token", "create", "-service-identity", "mail", "-description", "dns")
	secret := regexp.MustCompile(`SecretID: +(\S+)`).FindStringSubmatch(out)[1]
	a.want("acl", "policy", "create", "-name", "only-web", "-rules", `service "web" { policy = "read" } node_prefix "" { policy = "read" }`)
	only := regexp.MustCompile(`SecretID: +(\S+)`).FindStringSubmatch(a.want("acl", "token", "create", "-policy-name", "only-web"))[1]
	a.want("acl", "set-agent-token", "dns", only)
	a.resolves("mail.service.consul.", "no")
	a.resolves("web.service.consul.", "yes")
	a.want("acl", "set-agent-token", "dns", "b0000000-0000-4000-8000-000000000001")
	a.resolves("web.service.consul.", "failure")
	a.want("acl", "set-agent-token", "dns", secret) // an identity reads all services
	a.resolves("web.service.consul.", "yes")
	a.want("acl", "set-agent-token", "dns", "")
	a.resolves("mail.service.consul.", "yes")
}

// The owner of the host gets in again, and can shut everybody else out.
func TestLive_ACL_Reset(t *testing.T) {
	dir := t.TempDir()
	a := startClosed(t, dir, managementSecret, "")
	other := regexp.MustCompile(`SecretID: +(\S+)`).FindStringSubmatch(a.want("acl", "token", "create", "-service-identity", "web"))[1]
	a.want("acl", "policy", "create", "-name", "kept", "-rules", `key_prefix "" { policy = "read" }`)
	a.want("acl", "token", "update", "-accessor-id", "anonymous", "-policy-name", "global-management", "-policy-name", "kept")
	out := a.want("acl", "reset", "-revoke", "-data-dir", filepath.Join(dir, "data"))
	if r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.addr}, "", "acl", "token", "list"); r.status == 0 {
		t.Error("a client without a token may still do everything")
	}
	lost := a.run("acl", "token", "list")
	if lost.status == 0 || !strings.Contains(lost.stderr, "ACL not found") {
		t.Errorf("the revoked token still works: %+v", lost)
	}
	a.token = regexp.MustCompile(`SecretID: +(\S+)`).FindStringSubmatch(out)[1]
	if list := a.want("acl", "token", "list"); strings.Contains(list, managementSecret) || !strings.Contains(list, other) || !strings.Contains(list, "- kept") {
		t.Errorf("tokens after the reset: %s", list)
	}
	a.want("acl", "set-agent-token", "default", other)
	if r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.addr}, "", "services", "register", "-name", "web"); r.status != 0 {
		t.Errorf("the agent's own token does not count for clients without one: %s", r.stderr)
	}
	if r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.addr}, "", "acl", "token", "read", "-self"); r.status != 0 || strings.Contains(r.stdout, other) {
		t.Errorf("a client without a token sees the secret of the agent's own: %+v", r)
	}
	testutil.NoError(t, a.stop())
	a = startClosed(t, dir, a.token, "")
	if r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.addr}, "", "services", "register", "-name", "web"); r.status != 0 {
		t.Errorf("the token that was set by API is forgotten: %s", r.stderr)
	}
	a.token = managementSecret
	if r := a.run("acl", "token", "list"); r.status == 0 {
		t.Error("the revoked token came back with the configuration")
	}
}

// Another datacenter would get the tokens of the primary one back, so it must not say that they are revoked.
func TestLive_ACL_RevokeInThePrimaryDatacenter(t *testing.T) {
	dir := t.TempDir()
	testutil.NoError(t, startClosed(t, dir, managementSecret, "").stop())
	a := startClosed(t, dir, managementSecret, "primary_datacenter: elsewhere")
	reset := []string{"acl", "reset", "-format", "secret", "-data-dir", filepath.Join(dir, "data")}
	if r := a.run(append(reset, "-revoke")...); r.status != 1 || r.stdout != "" || !strings.Contains(r.stderr, "on a server of the primary one, elsewhere") {
		t.Errorf("revoked what other datacenters share: %+v", r)
	}
	a.token = strings.TrimSpace(a.want(reset...))
	a.want("acl", "token", "list")
}

// Secrets are where they have to be, and nowhere else.
func TestLive_ACL_SecretsStayOnServers(t *testing.T) {
	dir := t.TempDir()
	a := startClosed(t, dir, managementSecret, "")
	secret := regexp.MustCompile(`SecretID: +(\S+)`).FindStringSubmatch(a.want("acl", "token", "create", "-service-identity", "web"))[1]
	client := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.addr, "BERTH_HTTP_TOKEN=" + secret}, "", "services", "register", "-name", "web", "-port", "1")
	testutil.Equal(t, client.status, 0)
	if err := a.client().Get(t.Context(), "/v1/kv/none?token="+secret, nil, new(any)); err == nil {
		t.Error("a token of one service reads keys")
	}
	reader := regexp.MustCompile(`SecretID: +(\S+)`).FindStringSubmatch(a.want("acl", "token", "create", "-policy-name", "builtin/global-read-only"))[1]
	var seen []string
	for _, args := range [][]string{{"info"}, {"acl", "token", "list"}, {"acl", "token", "list", "-format", "json"}, {"catalog", "services"}, {"kv", "get", "-recurse", ""}} {
		r := berthCommand(t, []string{"BERTH_HTTP_ADDR=" + a.addr, "BERTH_HTTP_TOKEN=" + reader}, "", args...)
		seen = append(seen, r.stdout+r.stderr)
	}
	var self map[string]any
	testutil.NoError(t, a.client().Get(t.Context(), "/v1/agent/self", nil, &self))
	seen = append(seen, fmt.Sprint(self), a.log.String())
	testutil.NoError(t, a.stop())
	seen = append(seen, a.log.String())
	testutil.NoError(t, filepath.WalkDir(filepath.Join(dir, "data"), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && d.Name() == "raft" { // where all tokens are
			info, err := d.Info()
			testutil.NoError(t, err)
			testutil.Equal(t, info.Mode().Perm(), fs.FileMode(0o700))
			return fs.SkipDir
		}
		if err == nil && d.Type().IsRegular() {
			b, err := os.ReadFile(path)
			seen = append(seen, path+": "+string(b))
			return err
		}
		return err
	}))
	for _, text := range seen {
		for _, s := range []string{secret, managementSecret, recoverySecret} {
			if strings.Contains(text, s) {
				t.Errorf("a secret is in %.300s", text)
			}
		}
	}
}

// A prepared query that goes on to another datacenter gives only what the token may read there.
func TestLive_ACL_RightsOfAnotherDatacenter(t *testing.T) {
	t.Parallel()
	a := startClosed(t, t.TempDir(), managementSecret, "")
	file := filepath.Join(t.TempDir(), "berth.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte(`
primary_datacenter: dc1
acl: {enabled: true, default_policy: deny}
services: [{name: far, port: 1}]
`), 0o600))
	ip, _, _ := net.SplitHostPort(a.addr)
	startLiveWith(t, managementSecret, "-server", "-bootstrap-expect", "1", "-datacenter", "dc2", "-config-file", file, "-data-dir", t.TempDir(), "-retry-join-wan", ip+":18302")
	a.want("acl", "policy", "create", "-name", "here", "-valid-datacenter", "dc1", "-rules", `service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }`)
	query := map[string]any{"Name": "far", "Service": map[string]any{"Service": "far", "Failover": map[string]any{"Datacenters": []string{"dc2"}}}}
	testutil.NoError(t, a.client().Call(t.Context(), "POST", "/v1/query", nil, query, nil))
	found := func(token string) int {
		var answer struct{ Nodes []any }
		a.token = token
		testutil.NoError(t, a.client().Get(t.Context(), "/v1/query/far/execute", nil, &answer))
		return len(answer.Nodes)
	}
	testutil.Eventually(t, 10*time.Second, 20*time.Millisecond, func() error {
		if n := found(managementSecret); n != 1 {
			return fmt.Errorf("the query finds %d instances in the other datacenter", n)
		}
		return nil
	})
	for _, kind := range []string{"-local=false", "-local"} {
		a.token = managementSecret
		out := a.want("acl", "token", "create", "-policy-name", "here", kind)
		testutil.Equal(t, found(regexp.MustCompile(`SecretID: +(\S+)`).FindStringSubmatch(out)[1]), 0)
	}
}
