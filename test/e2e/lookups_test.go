//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// awaitOutput repeats a command until its output matches all patterns.
func awaitOutput(t *testing.T, run func() string, patterns ...string) (out string) {
	t.Helper()
	testutil.Eventually(t, soon, 200*time.Millisecond, func() error {
		out = run()
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("no %q in:\n%s", pattern, out)
			}
		}
		return nil
	})
	return out
}

func TestLookups_NameTheContainers(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	host := dockertest.Netns(t)
	e := dockertest.StartIn(t, host, "--iptables=true", "--ip-masq=true")
	e.Docker("network", "create", "front")
	gateway := e.Docker("network", "inspect", "-f", "{{(index .IPAM.Config 0).Gateway}}", "front")
	run := func(args string) {
		_, _ = e.TryDocker(strings.Fields("run --dns " + gateway + " --dns-search short.consul " + args)...)
	}
	berth := func(args string) func() string {
		return func() string {
			argv := append([]string{"netns", "exec", host, berthBin(t)}, strings.Fields(args)...)
			cmd := exec.Command("ip", argv...)
			cmd.Env = e.Env()
			out, _ := cmd.CombinedOutput()
			return string(out)
		}
	}
	startProcess(t, e.Env(), "ip", "netns", "exec", host, berthBin(t), "agent", "-dev", "-node=n1", "-dns-port=53",
		"-recursor=127.0.0.1:1", "-config=addresses: {dns: "+gateway+"}")
	run("-d -l SERVICE_NAME=payment -p 8080:8080 berth-webapp")
	awaitOutput(t, berth("resolve -dns-addr "+gateway+":53 payment.service.consul SRV"), "8080")

	// The jobs ask and end, and the next container gets their address.
	for _, network := range []string{"bridge", "front"} {
		for _, job := range []string{"a", "b"} {
			name := network + "-" + job
			run("-d --name " + name + " --network " + network + " berth-webapp")
			_, _ = e.TryDocker("exec", name, "/webapp", "-check", "http://payment:1/")
			awaitOutput(t, berth("lookups payment"), name) // a job that ends before its inspect has no name
			e.Docker("rm", "-f", name)
			awaitOutput(t, berth("lookups payment"), name+` \(stopped\)`)
		}
		run("-d --name shop-" + network + " --network " + network + " berth-webapp")
	}
	out := awaitOutput(t, berth("lookups payment"), `bridge-a \(stopped\) .* ok`, `front-a \(stopped\) .* ok`)
	if strings.Contains(out, "shop-") || strings.Contains(out, "payment.service") {
		t.Error("a container that has not asked, or `berth resolve`, is listed")
	}

	out = awaitOutput(t, func() string {
		for _, name := range []string{"payment", "paymnt"} {
			for _, client := range []string{"shop-bridge", "shop-front"} {
				_, _ = e.TryDocker("exec", client, "/webapp", "-check", "http://"+name+":1/")
			}
		}
		list, _ := exec.Command("ip", "netns", "exec", host, "curl", "-s", "127.0.0.1:8500/v1/health/problems").Output()
		return string(list)
	}, "shop-bridge asks for `paymnt`; did you mean `payment`", "shop-front asks for `paymnt`")
	testutil.Equal(t, strings.Count(out, "asks for"), 2)
	awaitOutput(t, berth("lookups payment"), "did you mean")
	awaitOutput(t, berth("drain -yes payment"), "looked up by .*shop-bridge on n1, shop-front on n1;")
}

func TestLookups_NameTheHostsThatAreMissing(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	server := startAgent(t, "", "-server", "-bootstrap-expect=1", "-data-dir", t.TempDir())
	join := func(binary string, args ...string) *agent {
		a := newAgent(t, "", "agent", "-data-dir", t.TempDir(), fmt.Sprint("-retry-join=127.0.0.1:", server.lan))
		a.Args[0] = binary
		a.Args = append(a.Args, args...)
		a.start()
		a.waitLeader()
		return a
	}
	client, gone := join(berthBin(t), "-node=client"), join(berthBin(t), "-node=gone")
	join(berthBin(t), "-node=off", "-config=dns_config: {record_lookups: false}")
	join(testrelease.Binary(t, testrelease.Third), "-node=old")
	_, err := server.put("/v1/agent/service/register", `{"Name":"web","Port":80}`)
	testutil.NoError(t, err)
	lookups := func() string {
		_, _ = client.query("web.service.consul.", dns.TypeA)
		out, _ := client.berth("lookups", "web")
		return out
	}
	awaitOutput(t, lookups, `web +127.0.0.1 +client +web.service.consul .* ok`,
		"off: .*record_lookups", "old: .*too old")
	awaitOutput(t, func() string { out, _ := server.berth("catalog", "nodes"); return out }, "gone")
	gone.Stop(syscall.SIGKILL)
	awaitOutput(t, lookups, "gone: no response")
	began := time.Now()
	out, err := client.berth("drain", "-yes", "web")
	testutil.NoError(t, err)
	t.Logf("with a host down, the drain took %v:\n%s", time.Since(began), out)
}
