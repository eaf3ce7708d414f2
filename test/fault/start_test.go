//go:build fault

package fault

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth/internal/testkit/testutil"
)

// A host whose disk is full when its agent crashes has DNS again as soon as the agent is started: the names
// that are on its disk and those that are forwarded. With room again all goes on without a restart.
func TestPromise_FullDiskAfterCrash_HostHasDNS(t *testing.T) {
	beside(t)
	c := newSmallDisks(t)
	for _, h := range []*host{c.clients[0], c.servers[0]} {
		c.upstream(h)
		testutil.NoError(t, h.register("web", "web-"+h.name, 80))
		c.eventually(patience(10*time.Second), func() error { return h.resolves("web-"+h.name+".service.consul", 1) })
		h.Restart()
		c.eventually(patience(20*time.Second), func() error { return h.resolves("web-"+h.name+".service.consul", 1) })

		free := c.FillDisk(h)
		h.Kill()
		c.Isolate(h) // what is answered now comes from the disk
		began := time.Now()
		h.Start()
		for _, name := range []string{"example.com", "web-" + h.name + ".service.consul"} {
			c.eventually(patience(2*time.Second), func() error { return h.resolves(name, 1) })
			t.Logf("%s answers %s %v after the start on a full disk", h.name, name, time.Since(began).Round(time.Millisecond))
		}
		free()
		c.Heal()
		c.eventually(patience(40*time.Second), func() error { return h.register("more", "more-"+h.name, 81) })
		for _, other := range c.hosts {
			c.eventually(patience(20*time.Second), func() error { return other.resolves("more-"+h.name+".service.consul", 1) })
		}
		if len(h.linesWith("panic:")) > 0 || !h.running() {
			t.Fatalf("%s ended:\n%s", h.name, h.tail(3000))
		}
	}
}

// However little room a first start finds, and on a read-only disk, names are forwarded; with room the agent
// goes on by itself.
func TestPromise_NoRoomForAStart_NamesAreForwarded(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, stopped: true, configure: func(h *host) {
		h.set(map[string]any{"raft_logstore": map[string]any{"wal": map[string]any{"segment_size_mb": 1}}, "recursors": []string{upstreamAddr}})
	}})
	h := c.servers[0]
	c.upstream(h)
	goesOn := func(how string, room func()) {
		h.Start()
		c.eventually(patience(2*time.Second), func() error { return h.resolves("example.com", 1) })
		room()
		c.eventually(patience(20*time.Second), func() error { return h.register("web", "web", 80) })
		c.eventually(patience(5*time.Second), func() error { return h.resolves("web.service.consul", 1) })
		t.Log("goes on after a start with", how)
		h.Kill()
	}
	for _, kilobytes := range []int64{0, 64, 700} {
		c.SmallDisk(h, 8)
		free, filler := c.FillDisk(h), filepath.Join(h.dataDir(), "filler")
		st, err := os.Stat(filler)
		testutil.NoError(t, err)
		testutil.NoError(t, os.Truncate(filler, st.Size()-kilobytes<<10))
		goesOn(fmt.Sprint(kilobytes, " kB"), free)
	}
	testutil.NoError(t, syscall.Mount("", h.dataDir(), "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	goesOn("a read-only disk", func() { // the agent has a mount of its own
		for _, pid := range []int{os.Getpid(), h.pid()} {
			command(t, "nsenter", "-m", "-t", fmt.Sprint(pid), "mount", "-o", "remount,rw", h.dataDir())
		}
	})
}

// A question that arrives while the agent binds its port is answered, not lost: its client would wait for seconds.
// Nor does an early question make the host's own services unknown for long.
func TestPromise_NoQuestionIsLostAtAStart(t *testing.T) {
	beside(t)
	c := newCluster(t, options{servers: 1, stopped: true, configure: func(h *host) {
		h.set(map[string]any{"recursors": []string{upstreamAddr}, "registrator": map[string]any{"enabled": false},
			"services": []any{map[string]any{"name": "web", "port": 80}}})
	}})
	h := c.servers[0]
	c.upstream(h)
	const limit = 10 * time.Second // as long as that only when the question was lost
	for range rounds(40) {
		h.Start()
		for began := time.Now(); ; time.Sleep(time.Millisecond) {
			asked := time.Now()
			_, _, err := h.lookup("example.com", limit)
			if time.Since(asked) >= limit {
				t.Fatalf("the question of %v after the start was lost", asked.Sub(began))
			}
			if err == nil {
				break
			}
			if time.Since(began) > patience(10*time.Second) {
				t.Fatal(err)
			}
		}
		c.eventually(patience(time.Second), func() error { return h.resolves("web.service.consul", 1) })
		h.Kill()
	}
}

// upstreamAddr is where upstream answers.
const upstreamAddr = "127.0.0.1:5300"

// upstream runs a resolver on the host that has one address for every name.
func (c *Cluster) upstream(h *host) {
	c.t.Helper()
	var conn net.PacketConn
	testutil.NoError(c.t, inNS(h.ns, func() (err error) {
		conn, err = net.ListenPacket("udp", upstreamAddr)
		return err
	}))
	s := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		m := new(dns.Msg).SetReply(q)
		if rr, err := dns.NewRR(fmt.Sprintf("%s 5 A 192.0.2.7", q.Question[0].Name)); err == nil {
			m.Answer = append(m.Answer, rr)
		}
		_ = w.WriteMsg(m)
	})}
	go func() { _ = s.ActivateAndServe() }()
	c.t.Cleanup(func() { _ = s.Shutdown() })
}
