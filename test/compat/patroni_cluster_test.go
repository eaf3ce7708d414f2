//go:build programs

package compat

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patroniCluster is three servers with ACLs, and two databases that each have a client agent on their host.
type patroniCluster struct {
	t       *testing.T
	servers []*agent
	nodes   []*pgNode
	agentOf map[*pgNode]*agent
}

func startPatroniCluster(t *testing.T) *patroniCluster {
	const management = "c0000000-0000-4000-8000-000000000002"
	c := &patroniCluster{t: t, agentOf: map[*pgNode]*agent{}}
	launch := func(node, ip string, args ...string) *agent {
		args = append(args, "-data-dir", t.TempDir(), "-encrypt", "MDEyMzQ1Njc4OTAxMjM0NQ==", "-retry-interval", "1s",
			"-config", "acl: {enabled: true, default_policy: deny, tokens: {initial_management: "+management+"}}")
		for _, s := range c.servers {
			args = append(args, "-retry-join", fmt.Sprint(s.ip, ":", s.serfLAN))
		}
		return launchAgent(t, management, node, ip, args...)
	}
	for i := 1; i <= 3; i++ {
		c.servers = append(c.servers, launch(fmt.Sprint("s", i), fmt.Sprint("127.0.0.", i), "-server", "-bootstrap-expect", "3"))
	}
	for _, s := range c.servers {
		s.awaitCluster()
	}
	token := c.servers[0].token(t, rightsOfPatroni)
	for i := 1; i <= 2; i++ {
		a := launch(fmt.Sprint("db", i), fmt.Sprint("127.0.0.", 10+i))
		a.awaitCluster()
		n := startPatroni(t, a, i, token)
		c.nodes, c.agentOf[n] = append(c.nodes, n), a
	}
	return c
}

// leader returns the server that leads berth's cluster.
func (c *patroniCluster) leader() (leader *agent) {
	eventually(c.t, time.Minute, func() error {
		addr, err := c.agentOf[c.nodes[0]].Status().Leader()
		i := slices.IndexFunc(c.servers, func(s *agent) bool { return strings.HasPrefix(addr, s.ip+":") })
		if i < 0 {
			return fmt.Errorf("the leader is %q: %v", addr, err)
		}
		leader = c.servers[i]
		return nil
	})
	return leader
}

// wantNames waits until each host resolves the names of both roles to these databases, and to no other.
func (c *patroniCluster) wantNames(primary, replica *pgNode) {
	c.t.Helper()
	for _, a := range c.agentOf {
		for name, n := range map[string]*pgNode{"primary.pg.service.consul": primary, "replica.pg.service.consul": replica} {
			eventually(c.t, time.Minute, func() error {
				got, err := a.lookup(name)
				if !slices.Equal(got, []string{n.ip}) {
					return fmt.Errorf("%s resolves %s to %v, want %s: %v", a.node, name, got, n.ip, err)
				}
				return nil
			})
		}
	}
}

func (a *agent) lookup(name string) ([]string, error) {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, fmt.Sprint(a.ip, ":", a.dns))
	}}
	return resolver.LookupHost(a.T.Context(), name+".")
}

// term is what changes when a primary is demoted, even if it is promoted again.
func (c *patroniCluster) term(primary *pgNode) string {
	c.t.Helper()
	database, err := primary.sql("select pg_postmaster_start_time(), pg_is_in_recovery()")
	noError(c.t, err)
	lock := must(c.agentOf[primary].KV().Get("service/pg/leader", nil))(c.t)
	if lock == nil {
		c.t.Fatal("nobody has the lock")
	}
	demotions := regexp.MustCompile(`(?im)^.*demot.*$`).FindAllString(primary.Log.String(), -1)
	return fmt.Sprintf("%s; lock of %s, session %s; %q", database, lock.Value, lock.Session, demotions)
}

// awaitRounds waits until Patroni has looked at its lock again, in rounds that have begun after the call.
func (n *pgNode) awaitRounds() {
	n.T.Helper()
	rounds := func() int { return strings.Count(n.Log.String(), "no action. I am ("+n.name+")") }
	want := rounds() + 2
	eventually(n.T, 2*time.Minute, func() error {
		if rounds() < want {
			return fmt.Errorf("Patroni on %s does not come to rest", n.name)
		}
		return nil
	})
}

// dropRequest waits for a connection to the API of a stopped agent, and closes it. So its client has met the outage.
func (a *agent) dropRequest() {
	a.T.Helper()
	l, err := net.Listen("tcp", a.addr())
	noError(a.T, err)
	noError(a.T, l.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute)))
	conn, err := l.Accept()
	noError(a.T, errors.Join(err, l.Close()))
	noError(a.T, conn.Close())
}

// The primary stays one while its agent restarts and while berth loses its leader, and DNS follows a switchover.
func TestPatroni_Cluster(t *testing.T) {
	t.Parallel()
	c := startPatroniCluster(t)
	primary, replica := awaitReplication(t, c.nodes)
	c.wantNames(primary, replica)
	term := c.term(primary)
	survives := func(what string) {
		t.Helper()
		primary.awaitRounds()
		if now := c.term(primary); now != term {
			t.Fatalf("%s has demoted the primary:\nbefore: %s\nafter:  %s", what, term, now)
		}
		c.wantNames(primary, replica)
		t.Logf("patroni: %s stays the primary through %s", primary.name, what)
	}

	own := c.agentOf[primary]
	own.signal(syscall.SIGUSR2) // as `systemctl restart berth`
	own.dropRequest()
	own.Start()
	survives("a restart of its agent")

	lost := c.leader()
	lost.signal(syscall.SIGKILL)
	c.servers = slices.DeleteFunc(c.servers, func(s *agent) bool { return s == lost })
	c.leader()
	survives("the loss of berth's leader")

	out, err := exec.Command(program(t, "patronictl"), "-c", primary.dir+"/patroni.yml",
		"switchover", "--force", "--candidate", replica.name).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "Successfully switched over") {
		t.Fatalf("patronictl switchover: %v\n%s", err, out)
	}
	c.wantNames(replica, primary)
	_, err = replica.sql("insert into kept values ('after')")
	noError(t, err)
}
