//go:build releases

package releases

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth/internal/backoff"
)

// manage runs a command of this build once, with the management token, and wants a text in its output.
func (a *agent) manage(command, text string) {
	a.t.Helper()
	cmd := exec.Command(candidate, strings.Fields(command)...)
	cmd.Env = []string{fmt.Sprint("BERTH_HTTP_ADDR=127.0.0.1:", a.http), "BERTH_HTTP_TOKEN=" + managementToken}
	if out, err := cmd.CombinedOutput(); !strings.Contains(squeeze(string(out)), text) {
		a.t.Fatalf("%s: berth %s: %v: %s, want %q", a.name, command, err, out, text)
	}
}

// wantEveryLookup resolves web at each agent until stop is called.
func wantEveryLookup(t *testing.T, agents []*agent) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var asking sync.WaitGroup
	for _, a := range agents {
		a.awaitDNS("web", "192.0.2.3")
		asking.Go(func() {
			resolver, query := dns.Client{Timeout: 30 * time.Second}, new(dns.Msg).SetQuestion("web.service.consul.", dns.TypeA)
			for backoff.Sleep(ctx, 20*time.Millisecond) == nil {
				reply, _, err := resolver.Exchange(query, fmt.Sprint("127.0.0.1:", a.dns))
				if err != nil || !strings.Contains(fmt.Sprint(reply.Answer), "192.0.2.3") {
					t.Errorf("a lookup at %s has failed: %v\n%v", a.name, err, reply)
					return
				}
			}
		})
	}
	return func() { cancel(); asking.Wait() }
}

// upgradeAndConvert takes a running cluster of a release to host certificates, under writes.
func upgradeAndConvert(t *testing.T, servers []*agent, client *agent, awaitHealthy func()) {
	all := append([]*agent{client}, servers...)
	w := startWriters(t, all)
	for _, a := range servers {
		awaitHealthy()
		a.restart(candidate)
	}
	awaitHealthy()
	w.awaitProgress(client)
	servers[0].manage("operator certificates enable", "is not ready")
	client.restart(candidate)
	awaitConvertible(t, servers, all)

	stop := wantEveryLookup(t, all)
	defer stop()
	client.manage("operator certificates enable", "Each host has its own certificate")
	client.manage("operator certificates list", "client dc1 client valid")
	client.manage("keyring -rotate", "has a new key")
	for _, a := range all {
		w.awaitProgress(a)
	}
	stop()

	client.restart(candidate) // with the former key in its configuration
	w.awaitProgress(client)
	servers[0].await("GET /v1/agent/self?node=client", `"NodeName":"client"`)
	wantStatus(servers[0], "10000000-0000-4000-8000-00000000dead", "GET /v1/agent/self?node=client", 403)
	w.wantAll(t, servers)
}

// awaitConvertible waits until each server knows that all agents can have a certificate.
func awaitConvertible(t *testing.T, servers, all []*agent) {
	for _, s := range servers {
		eventually(t, func() error {
			if members := s.await("GET /v1/agent/members").body; strings.Count(members, ",crt") != len(all) ||
				strings.Count(members, `"Status":1`) != len(all) {
				return fmt.Errorf("%s has not met all upgraded agents: %s", s.name, members)
			}
			return nil
		})
	}
}
