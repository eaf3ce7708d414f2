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

// A name of SERVICE_HOSTS stays with its service, as another host sees it.
func TestHostClaims_OwnerSurvivesRestartAndRedeploy(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	server, client := twoNodes(t, e, false)
	await := func(f func() error) {
		t.Helper()
		testutil.Eventually(t, soon, 20*time.Millisecond, f)
	}
	run := func(service, port, hosts string) {
		e.Docker("run", "-d", "--name", service, "-l", "SERVICE_"+port+"_NAME="+service,
			"-l", "SERVICE_ADDRESS_MODE=internal", "-l", "SERVICE_HOSTS="+hosts, dockertest.Image, port)
		await(server.named(service))
	}
	leadsTo := func(port string) func() error {
		return func() error {
			got, _, err := server.answers("pay.example.lan", dns.TypeSRV)
			if len(got) != 1 || !strings.HasPrefix(got[0], port+" ") {
				return fmt.Errorf("the name leads to %q (%v), want port %s", got, err, port)
			}
			return nil
		}
	}
	run("pay", "8080", "pay.example.lan")
	run("other", "9090", "pay.example.lan")
	await(leadsTo("8080"))

	e.Docker("restart", "pay")
	await(leadsTo("8080"))
	e.Docker("stop", "pay")
	await(server.unnamed("pay"))
	e.Docker("start", "pay")
	await(leadsTo("8080"))

	e.Docker("rm", "-f", "pay")
	await(server.unnamed("pay"))
	client.kill()
	client.start()
	await(func() error {
		if out, _ := client.berth("explain", "other"); !strings.Contains(out, "belongs to") {
			return fmt.Errorf("explain does not name the owner:\n%s", out)
		}
		return nil
	})
	if leadsTo("9090")() == nil {
		t.Error("the other service has the name during the redeploy")
	}
	run("pay", "8080", "pay.example.lan")
	await(leadsTo("8080"))

	e.Docker("rm", "-f", "pay")
	run("pay", "8080", "new.example.lan")
	await(leadsTo("9090"))
}
