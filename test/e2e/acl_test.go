//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// Access control is switched on at the server alone, and no agent has a token. Containers come and go as before, and only clients are
// refused; known tokens work on when the server has gone.
func TestACL_ContainersNeedNoToken(t *testing.T) {
	testutil.Long(t)
	const key, secret, recovery = "MDEyMzQ1Njc4OTAxMjM0NQ==", "a0000000-0000-4000-8000-000000000001", "a0000000-0000-4000-8000-0000000000ee"
	e := dockertest.Shared(t)
	server := startAgent(t, "", "-server", "-bootstrap-expect", "1", "-encrypt", key, "-data-dir", t.TempDir(), "-node", "server",
		"-config", "acl: {enabled: true, default_policy: deny, tokens: {initial_management: "+secret+"}}")
	hostDir := t.TempDir()
	host := newAgent(t, e.Host(), "agent", "-encrypt", key, "-data-dir", hostDir, "-node", "host", "-retry-join", fmt.Sprintf("127.0.0.1:%d", server.lan),
		"-config", "acl: {tokens: {agent_recovery: "+recovery+"}}")
	host.start()
	id := e.Docker("run", "-d", "-l", "SERVICE_8080_NAME=guarded", "-p", fmt.Sprintf("%d:8080", testutil.FreePort(t)), dockertest.Image)
	for _, a := range []*agent{server, host} {
		testutil.Eventually(t, soon, 10*time.Millisecond, func() error { return a.resolves("guarded.service.consul", dns.TypeA) })
		if _, err := a.put("/v1/agent/service/register", `{"Name":"guarded"}`); err == nil || !strings.Contains(err.Error(), "Permission denied") {
			t.Errorf("a client without a token registers a service: %v", err)
		}
	}
	testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
		_, err := host.get("/v1/agent/self?token=" + secret)
		return err
	})
	if out, err := host.berth("acl", "reset", "-data-dir", hostDir); err == nil || !strings.Contains(out, "this agent is no server; run it on one of: server") {
		t.Errorf("a reset on a client agent: %v: %s", err, out)
	}
	server.kill()
	if _, err := host.put("/v1/agent/reload?token="+recovery, ""); err != nil {
		t.Errorf("the recovery token does not control the agent: %v", err)
	}
	if _, err := host.get("/v1/agent/self?token=" + secret); err != nil {
		t.Errorf("without a server, the host does not know its token any more: %v", err)
	}
	if _, err := host.get("/v1/agent/self?token=b0000000-0000-4000-8000-000000000001"); err == nil || !strings.Contains(err.Error(), "cannot check this token") {
		t.Errorf("a token that nobody can check: %v", err)
	}
	e.Docker("stop", id)
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error { return host.gone("guarded.service.consul") })
}
