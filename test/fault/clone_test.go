//go:build fault

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"berth/internal/datadir/sealed"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// cloneOf makes a host with the configuration and the data directory of another, as a snapshot of
// a virtual machine does. It does not run yet.
func (c *Cluster) cloneOf(original *host) *host {
	c.t.Helper()
	clone := c.add(c.prefix, 1, fmt.Sprint(original.name, "-clone", len(c.hosts)), false)
	clone.set(original.config)
	c.writeHosts()
	if pid := original.pid(); pid != 0 {
		testutil.NoError(c.t, syscall.Kill(pid, syscall.SIGSTOP))
		defer func() { testutil.NoError(c.t, syscall.Kill(pid, syscall.SIGCONT)) }()
	}
	command(c.t, "cp", "-a", original.dataDir(), clone.dataDir())
	return clone
}

// awaitRefusal waits until a clone has ended with the remedy.
func (c *Cluster) awaitRefusal(clone, original *host) {
	c.t.Helper()
	testutil.NoError(c.t, clone.awaitExit(patience(15*time.Second)))
	words := []string{"is a clone", original.addr() + ":", "node_name", clone.dataDir()}
	if clone.exitCode() == 0 || !containsAll(clone.tail(2000), words...) {
		c.t.Fatalf("%s ended with status %d and:\n%s", clone.name, clone.exitCode(), clone.tail(2000))
	}
}

// awaitAddress waits until a name has the address of a host in the first server's DNS.
func (c *Cluster) awaitAddress(name string, h *host) {
	c.t.Helper()
	c.eventually(patience(30*time.Second), func() error {
		got, _, err := c.servers[0].lookup(name, time.Second)
		if err == nil && !slices.Equal(got, []string{h.addr()}) {
			err = fmt.Errorf("%s is %v, want %s of %s", name, got, h.addr(), h.name)
		}
		return err
	})
}

// serve registers a service with a host's agent, and returns its DNS name once that resolves.
func (c *Cluster) serve(h *host, service string) string {
	c.t.Helper()
	c.eventually(patience(10*time.Second), func() error { return h.register(service, service, 80) })
	c.awaitAddress(service+".service.consul", h)
	return service + ".service.consul"
}

func TestPromise_Clone_IsRefused(t *testing.T) {
	beside(t)
	old := testrelease.Binary(t, testrelease.Second)
	c := newCluster(t, options{servers: 3, clients: 2, key: testKey, configure: func(h *host) {
		if h.name == "c2" {
			h.binary = old
		}
	}})
	for _, original := range []*host{c.clients[0], c.clients[1], c.servers[1]} {
		c.awaitAddress(original.name+".node.consul", original)
		clone := c.cloneOf(original)
		name := c.serve(original, "on-"+original.name) // the clone lacks it, and would remove it
		dns := c.servers[0].streamDNS(t, name)
		for range 3 {
			clone.Start()
			c.awaitRefusal(clone, original)
		}
		dns.withoutGap(t)

		original.Kill() // a restart of the original is no chance for the clone
		clone.Start()
		c.awaitRefusal(clone, original)
		original.Start()
		c.serve(original, "again-on-"+original.name)
		if lines := clone.linesWith("EventMemberJoin"); len(lines) > 0 {
			t.Errorf("%s took part in gossip: %q", clone.name, lines)
		}
	}
	c.waitVoters(3, patience(30*time.Second))
}

func TestPromise_Clone_ThatStartsFirst_Yields(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, clients: 1})
	original := c.clients[0]
	name := c.serve(original, "web")
	original.Stop()
	clone := c.cloneOf(original)
	clone.Start()
	c.awaitAddress(name, clone) // so far it is a change of address
	original.Start()
	c.awaitRefusal(clone, original)
	c.awaitAddress(name, original)

	// Both remedies work.
	original.Stop()
	testutil.NoError(t, os.Remove(filepath.Join(clone.dataDir(), "cloned")))
	clone.Start()
	c.awaitAddress(name, clone)
	clone.Stop()
	testutil.NoError(t, clone.WipeData())
	clone.set(map[string]any{"node_name": "c2"})
	clone.Start()
	c.serve(clone, "own")
}

// The check at the start misses a clone without a network, and one that is established at its
// address, such as the old disk of a host that moved long ago.
func TestPromise_Clone_FoundWhileItRuns_WritesNothing(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, clients: 1})
	original := c.clients[0]
	c.awaitAddress(original.name+".node.consul", original)
	offline, established := c.cloneOf(original), c.cloneOf(original)
	dns := c.servers[0].streamDNS(t, c.serve(original, "web"))

	c.Isolate(offline)
	offline.Start()
	c.eventually(patience(15*time.Second), func() error { return offline.logged("EventMemberJoin") })
	c.Heal()
	c.awaitRefusal(offline, original)

	members, err := original.members(false)
	testutil.NoError(t, err)
	record := fmt.Appendln(nil, "1", members[original.name].Tags["id"], established.addr()+":8301")
	testutil.NoError(t, sealed.Write(filepath.Join(established.dataDir(), "node-address"), record, 0o644))
	established.Start()
	c.awaitRefusal(established, original)
	dns.withoutGap(t)
	c.awaitHealth(original, "healthy")
}
