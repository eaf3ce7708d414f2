//go:build churn

package daemon_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"

	"github.com/miekg/dns"
)

const (
	// The first lives fill the caches and histories that have a count, and outlast those that keep an hour.
	firstLives = 2000
	allLives   = 10 * firstLives
	lifeEvery  = 2 * time.Second

	// inventedNames fill the table of DNS responses, for which the first lives are too few, and displace their responses.
	inventedNames = 150_000
)

// The test measures its whole process, so it is not parallel.
func TestChurn_LeavesAgentsLevel(t *testing.T) {
	// A listener inside the simulation would stop its clock.
	web := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer web.Close()
	upstream, profiles := startUpstream(t), t.ArtifactDir()
	testcluster.SimulateUpTo(t, 2*allLives*lifeEvery, func(t *testing.T) {
		c := &cluster{t: t, sim: testcluster.Of(t)}
		c.prepare(1, 1)
		for _, h := range c.hosts() {
			h.engine = enginetest.New()
			defer h.engine.Pipe()()
			h.log = slog.New(slog.DiscardHandler) // the simulation keeps its log in memory
			h.set(settings{
				"registrator": settings{"enabled": true, "docker": "unix:///fake"},
				"recursors":   []string{upstream}, "dns_config": settings{"cache_entries": 256},
				"raft_snapshot_threshold": 2048, "raft_trailing_logs": 1024,
			})
			h.start()
		}
		c.within(usual, c.whole)

		c.churn(0, firstLives, web.URL)
		first := c.measureUsage(profiles, "first")
		c.churn(firstLives, allLives, web.URL)
		c.measureUsage(profiles, "all").requireLevel(t, first, allLives-firstLives)
	})
}

// startUpstream resolves every name to externalIP. Simulated agents read no UDP socket, and fall back to TCP.
func startUpstream(t *testing.T) (addr string) {
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", testutil.FreePort(t)))
	testutil.NoError(t, err)
	respond := func(w dns.ResponseWriter, query *dns.Msg) {
		response := new(dns.Msg).SetReply(query)
		response.RecursionAvailable = true
		header := dns.RR_Header{Name: query.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 60}
		response.Answer = []dns.RR{&dns.A{Hdr: header, A: net.ParseIP(externalIP)}}
		_ = w.WriteMsg(response) // the query fails then
	}
	silent, err := net.ListenPacket("udp", listener.Addr().String())
	testutil.NoError(t, err)
	server := &dns.Server{Listener: listener, Handler: dns.HandlerFunc(respond), ReadTimeout: time.Minute}
	go func() { _ = server.ActivateAndServe() }() // it ends with its listener
	t.Cleanup(func() { testutil.NoError(t, errors.Join(listener.Close(), silent.Close())) })
	return listener.Addr().String()
}

// churn runs the lives with these numbers, which overlap and alternate between the hosts, and lets the agents settle.
func (c *cluster) churn(from, to int, checkURL string) {
	var running sync.WaitGroup
	for n := from; n < to && !c.t.Failed(); n++ {
		l := life{host: c.hosts()[n%2], number: n, id: fmt.Sprintf("life%06d", n), checkURL: checkURL}
		for _, part := range []func() error{l.container, l.checks, l.session, l.names} {
			running.Go(func() {
				if err := part(); err != nil {
					c.t.Errorf("%s: %v", l.id, err)
				}
			})
		}
		time.Sleep(lifeEvery)
	}
	running.Wait()
	if c.t.Failed() {
		c.t.FailNow()
	}
	for _, h := range c.hosts() {
		for n := range inventedNames {
			c.now(h.resolves(fmt.Sprintf("invented%06d-%06d.service", to, n)))
		}
	}
	time.Sleep(20 * time.Minute) // tombstones end
	c.within(usual, c.whole)
}

// life is a container, two checks, a session and some queries, all with names that no other life has.
type life struct {
	*host
	number       int
	id, checkURL string
}

// endsBadly selects the lives whose container crashes, and whose TTLs expire.
func (l life) endsBadly() bool { return l.number%3 == 0 }

// await is cluster.within for other goroutines than the test's.
func await(holds condition) (err error) {
	for began := time.Now(); time.Since(began) < usual; {
		time.Sleep(lifeEvery)
		if err = holds(); err == nil {
			break
		}
	}
	return err
}

func (l life) finds(name, ip string) condition {
	return func() error {
		r, err := l.agent().Resolve(l.c.t.Context(), name)
		found := len(r.Answers) > 0 && r.Answers[len(r.Answers)-1].Data == ip
		return errors.Join(err, expect(found, "%s is %+v, want %s", name, r, ip))
	}
}

func (l life) shows(path, text string) condition {
	return func() error {
		body, err := l.get(path)
		return errors.Join(err, expect(strings.Contains(body, text), "%s is %s, want %s", path, body, text))
	}
}

func (l life) container() error {
	id := l.engine.Run(enginetest.Container{
		Name: l.id, Image: "image-" + l.id, Restart: "always",
		Labels: map[string]string{
			"SERVICE_NAME": l.id, "SERVICE_TAGS": "tag-" + l.id, "SERVICE_HOSTS": l.id + ".lan",
			"com.docker.compose.project": "project-" + l.id, "com.docker.compose.service": "app-" + l.id,
		},
		Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: fmt.Sprint(10000 + l.number)}}},
	})
	up, down := l.resolves(l.id+".service", l.ip), l.resolves(l.id+".service")
	errs := []error{await(up), await(l.finds(l.id+".lan", l.ip))}
	if l.endsBadly() {
		l.engine.Die(id, 1, true)
		errs = append(errs, await(down))
		l.engine.Start(id)
		errs = append(errs, await(up))
		l.engine.Die(id, 1, false)
	} else {
		l.engine.Stop(id)
	}
	errs = append(errs, await(down))
	l.engine.Remove(id)
	return errors.Join(errs...)
}

// checks avoids /v1/health/service, whose cache fills and empties by megabytes.
func (l life) checks() error {
	name := "checked-" + l.id
	definition := fmt.Sprintf(`{"Name":%q,"Port":80,"Checks":[{"CheckID":%[1]q,"TTL":"10s"},
		{"HTTP":%q,"TLSServerName":"%[1]s.test","Interval":"5s"}]}`, name, l.checkURL)
	err := errors.Join(
		l.put("/v1/agent/service/register", definition),
		l.put("/v1/agent/check/pass/"+name, ""),
		await(l.resolves(name+".service", l.ip)),
		l.shows("/v1/health/checks/"+name, "200 OK")(),
	)
	if l.endsBadly() {
		err = errors.Join(err, await(l.resolves(name+".service")))
	}
	return errors.Join(err, l.put("/v1/agent/service/deregister/"+name, ""))
}

func (l life) session() error {
	var session struct{ ID string }
	body, err := l.request("PUT", "/v1/session/create", fmt.Sprintf(`{"Name":%q,"TTL":"10s","Behavior":"delete"}`, l.id))
	if err = errors.Join(err, json.Unmarshal([]byte(body), &session)); err != nil {
		return err
	}
	key := "/v1/kv/locks/" + l.id
	err = errors.Join(l.put(key+"?acquire="+session.ID, "x"), l.shows(key, session.ID)())
	if l.endsBadly() {
		time.Sleep(20 * time.Second)
	} else {
		err = errors.Join(err, l.put("/v1/session/renew/"+session.ID, ""), l.put("/v1/session/destroy/"+session.ID, ""))
	}
	return errors.Join(err, await(l.shows("/v1/session/info/"+session.ID, "[]")))
}

func (l life) names() error {
	return errors.Join(l.resolves("unknown-"+l.id+".service")(), await(l.finds(l.id+".example.com", externalIP)))
}
