//go:build fault

package fault

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/miekg/dns"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// measureStarts starts real containers one after the other. It times each from the timestamp of
// the engine's start event until the DNS of every host has responded with the container's address.
func (a *agents) measureStarts() {
	ctx, cancel := context.WithCancel(a.t.Context())
	events := a.docker.Command(ctx, "events", "--since", "1s", "--filter", "event=start",
		"--format", "{{.TimeNano}}")
	out, err := events.StdoutPipe()
	testutil.NoError(a.t, err)
	testutil.NoError(a.t, events.Start())
	defer func() { cancel(); _ = events.Wait() }()
	times := bufio.NewScanner(out)

	all, leader := a.resolvers(a.living()...), a.resolvers(a.waitLeader("dc1", time.Minute))
	var committed, took, asking []time.Duration
	for i := range setting(a.t, "BERTH_SAMPLES", 100, 1, 1000) {
		service := fmt.Sprint("fresh-", i)
		run := a.docker.Command(ctx, "run", "-d", "-l", "SERVICE_NAME="+service,
			"-p", fmt.Sprintf("%d:8080", 20000+i), dockertest.Image)
		testutil.NoError(a.t, run.Start())
		first := a.awaitDNS(leader, service, true, time.Millisecond)
		last := a.awaitDNS(all, service, true, time.Millisecond)
		testutil.NoError(a.t, run.Wait())
		times.Scan()
		started, err := strconv.ParseInt(times.Text(), 10, 64)
		testutil.NoError(a.t, err)
		committed = append(committed, first.Sub(time.Unix(0, started)))
		took = append(took, last.Sub(time.Unix(0, started)))

		again := time.Now()
		asking = append(asking, a.awaitDNS(all, service, true, time.Millisecond).Sub(again))
	}
	slices.Sort(committed)
	slices.Sort(took)
	slices.Sort(asking)
	ms := func(sorted []time.Duration, percentile int) int64 {
		return sorted[(len(sorted)*percentile+99)/100-1].Milliseconds()
	}
	a.results.add("container start to its name on the last host, p50 / p90 / p99 / max",
		"%d / %d / %d / %d ms", ms(took, 50), ms(took, 90), ms(took, 99), ms(took, 100))
	a.results.add("... on the leader, p50 / p99", "%d / %d ms", ms(committed, 50), ms(committed, 99))
	a.results.add("... of which querying all hosts once takes, p50", "%d ms", ms(asking, 50))
}

// measureDeaths kills the agent of one host and cuts the link of another.
func (a *agents) measureDeaths() {
	die := func(how string, h *host, end func()) {
		a.dead = append(a.dead, h)
		others := a.resolvers(a.living()...)
		a.awaitDNS(others, ownService(h), true, time.Millisecond)
		began := time.Now()
		end()
		gone := a.awaitDNS(others, ownService(h), false, 10*time.Millisecond)
		a.results.add(how+" until the host has left DNS everywhere", "%.1f s", gone.Sub(began).Seconds())
	}
	killed, cut := a.plain[0], a.plain[1]
	die("kill -9", killed, killed.Kill)
	die("cut link", cut, func() { a.rule(cut) })
}

// resolvers opens a socket to the DNS of each host.
func (a *agents) resolvers(hosts ...*host) (all []*dns.Conn) {
	for _, h := range hosts {
		conn, err := dialIn(a.t.Context(), h.ns, "udp", dnsAddr)
		testutil.NoError(a.t, err)
		a.t.Cleanup(func() { conn.Close() })
		all = append(all, &dns.Conn{Conn: conn})
	}
	return all
}

// awaitDNS returns the time by which all resolvers have an address for a service, or all have none.
// It polls only one at a time, since the agents need the same CPUs. When that one has changed, it
// queries all that remain.
func (a *agents) awaitDNS(all []*dns.Conn, service string, want bool, pause time.Duration) time.Time {
	query := new(dns.Msg).SetQuestion(service+".service.consul.", dns.TypeA)
	deadline := time.Now().Add(time.Minute)
	for len(all) > 0 {
		if time.Now().After(deadline) {
			a.t.Fatalf("%s: %d hosts have not followed the change", service, len(all))
		}
		if len(a.lagging(all[:1], query, want)) > 0 {
			time.Sleep(pause)
			continue
		}
		all = a.lagging(all[1:], query, want)
	}
	return time.Now()
}

// lagging sends a query to all resolvers at once, and returns those that do not respond as wanted.
func (a *agents) lagging(all []*dns.Conn, query *dns.Msg, want bool) (rest []*dns.Conn) {
	for _, conn := range all {
		testutil.NoError(a.t, conn.SetDeadline(time.Now().Add(requestLimit)))
		testutil.NoError(a.t, conn.WriteMsg(query))
	}
	for _, conn := range all {
		response, err := conn.ReadMsg()
		testutil.NoError(a.t, err)
		if has := len(response.Answer) > 0; has != want {
			rest = append(rest, conn)
		}
	}
	return rest
}
