//go:build linux

package main

import (
	"context"
	"errors"
	"net/netip"
	"runtime"
	"time"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"
)

// traffic says how a client sends.
type traffic struct {
	tcp     bool
	sockets int
	window  int // queries in flight on a socket
	perConn int // queries after which a TCP connection is replaced

	rate   int           // queries a second; 0: as many as the windows allow
	length time.Duration // 0: each query once
}

// lostAfter is how long a client waits for the last responses.
const lostAfter = time.Second

// client makes load on one thread. It has to cost less than the servers do, or it would measure
// itself: dnsperf takes twice the CPU time of the fastest of them.
type client struct {
	traffic
	from    netip.Addr
	to      netip.AddrPort
	queries [][]byte

	conns []*conn
	polls []unix.PollFd
	began time.Time
	sent  int
	times [1 << 16]time.Time // when the query with an ID was sent; zero: it is not in flight
	run
}

// run is what a client has seen.
type run struct {
	took      time.Duration
	latencies []float64 // in µs, of the good responses
	failed    int       // lost, truncated, or neither NOERROR nor NXDOMAIN
	cpu       time.Duration
}

func (c *client) measure(ctx context.Context) (run, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0) // or paced queries would leave in bursts
	for range c.sockets {
		c.conns = append(c.conns, &conn{fd: -1, tcp: c.tcp})
	}
	defer func() {
		for _, conn := range c.conns {
			conn.close()
		}
	}()
	c.polls, c.latencies = make([]unix.PollFd, c.sockets), make([]float64, 0, 1<<18)
	cpu := threadCPU()
	c.began = time.Now()
	err := c.loop(ctx)
	c.cpu, c.failed = threadCPU()-cpu, c.sent-len(c.latencies)
	if err == nil && len(c.latencies) == 0 {
		err = errors.New("no good response")
	}
	return c.run, err
}

func threadCPU() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t) // fails only for an unknown clock
	return time.Duration(t.Nano())
}

func (c *client) loop(ctx context.Context) error {
	for ctx.Err() == nil {
		wait, err := c.sendDue()
		if err != nil {
			return err
		}
		inFlight := 0
		for i, conn := range c.conns {
			inFlight += conn.inFlight
			c.polls[i] = unix.PollFd{Fd: int32(conn.fd), Events: unix.POLLIN}
		}
		if inFlight == 0 && c.finished() {
			return nil
		}
		timeout := unix.NsecToTimespec(int64(wait))
		ready, err := unix.Ppoll(c.polls, &timeout, nil)
		if ready == 0 && err == nil && wait == lostAfter {
			return nil
		}
		for i, conn := range c.conns {
			if ready > 0 && c.polls[i].Revents != 0 {
				conn.receive(c.note)
			}
		}
	}
	return ctx.Err()
}

func (c *client) finished() bool {
	if c.length == 0 {
		return c.sent == len(c.queries)
	}
	return time.Since(c.began) >= c.length
}

// untilNext is the time until the next query is due.
func (c *client) untilNext() time.Duration {
	if c.rate == 0 {
		return 0
	}
	return time.Duration(c.sent)*time.Second/time.Duration(c.rate) - time.Since(c.began)
}

// sendDue sends what rate and windows allow, and returns how long there is nothing more to send.
func (c *client) sendDue() (wait time.Duration, err error) {
	first := c.sent
	for i := range c.conns {
		conn := c.conns[(first+i)%len(c.conns)]
		if c.tcp && conn.used == c.perConn && conn.inFlight == 0 {
			conn.close()
		}
		for conn.inFlight < c.window && (!c.tcp || conn.used < c.perConn) && !c.finished() {
			if wait := c.untilNext(); wait > 0 {
				return wait, conn.flush()
			}
			if err := c.send(conn); err != nil {
				return 0, err
			}
		}
		if err := conn.flush(); err != nil {
			return 0, err
		}
	}
	return lostAfter, nil
}

// send sends the next query. Its time includes that for a new connection.
func (c *client) send(conn *conn) error {
	id := uint16(c.sent)
	c.times[id] = time.Now()
	if conn.fd < 0 {
		if err := conn.open(c.from, c.to); err != nil {
			return err
		}
	}
	query := c.queries[c.sent%len(c.queries)]
	c.sent++
	return conn.send(id, query)
}

func (c *client) note(response []byte) {
	if len(response) < wire.HeaderLen {
		return
	}
	id, flags := wire.Get16(response, 0), wire.Get16(response, 2)
	good := flags&wire.FlagTC == 0 && (flags&0xf == dns.RcodeSuccess || flags&0xf == dns.RcodeNameError)
	if now := time.Now(); good && !c.times[id].IsZero() {
		c.latencies = append(c.latencies, float64(now.Sub(c.times[id]))/1e3)
		c.took, c.times[id] = now.Sub(c.began), time.Time{}
	}
}
