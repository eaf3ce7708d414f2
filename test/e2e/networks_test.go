//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// Containers on two networks that Docker keeps apart, and this host, ask for services with instances on both. Each client gets
// only addresses that work: with registered container addresses, and with a published port that Docker has chosen.
func TestNetworks_EachClientReachesWhatItGets(t *testing.T) {
	testutil.Long(t)
	host := dockertest.Netns(t)
	e := dockertest.StartIn(t, host, "--iptables=true", "--ip-masq=true")
	run := func(network string, args ...string) string {
		return e.Docker(append([]string{"run", "-d", "--network", network}, args...)...)
	}
	onHost := func(args ...string) ([]byte, error) {
		return exec.Command("ip", append([]string{"netns", "exec", host}, args...)...).Output()
	}
	var clients, gateways []string
	for _, n := range []string{"front", "back"} {
		e.Docker("network", "create", n)
		gateway := e.Docker("network", "inspect", "-f", "{{(index .IPAM.Config 0).Gateway}}", n)
		gateways = append(gateways, gateway)
		for _, mode := range []string{"internal", "published", "internal", "published"} {
			run(n, "-l", "SERVICE_8080_NAME="+mode, "-l", "SERVICE_ADDRESS_MODE="+mode, "-p", "8080", "berth-webapp")
		}
		clients = append(clients, run(n, "--dns", gateway, "berth-webapp"))
	}
	cfg := writeFile(t, filepath.Join(t.TempDir(), "berth.yaml"), "addresses:\n  dns: "+strings.Join(gateways, " ")+"\n")
	startProcess(t, e.Env(), "ip", "netns", "exec", host,
		berthBin(t), "agent", "-dev", "-config-file", cfg, "-dns-port", "53")
	resolve := func(name, recordType string) []string { // the last two fields of each record
		out, _ := onHost(berthBin(t), "resolve", "-dns-addr", gateways[0]+":53", name, recordType)
		return regexp.MustCompile(`(?m)\S+\s+\S+$`).FindAllString(string(out), -1)
	}
	for _, service := range []string{"internal", "published"} {
		var srv []string
		testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
			if srv = resolve(service+".service.consul", "SRV"); len(srv) != 4 {
				return fmt.Errorf("%s has the instances %q, want 4", service, srv)
			}
			return nil
		})
		for _, client := range clients {
			for range 6 { // with the address of another network, a third of them would fail
				e.Docker("exec", client, "/webapp", "-check", "http://"+service+":8080/")
			}
		}
		for _, record := range srv {
			port, target, _ := strings.Cut(record, " ")
			a := resolve(target, "A")
			testutil.Equal(t, len(a), 1)
			_, err := onHost("curl", "-sf", "http://"+strings.Fields(a[0])[1]+":"+port)
			testutil.NoError(t, err)
		}
	}
}
