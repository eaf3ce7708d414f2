package forward

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"
)

const (
	maxSpoofs   = 8                      // datagrams that are not the answer; after these the question goes on over TCP
	resendEvery = 900 * time.Millisecond // without an answer, the question is sent again
	portTries   = 16                     // random ports of a range that are tried; other programs may hold some
)

// try is a question to one upstream over UDP, from a new random port.
type try struct {
	f      *Forwarder
	u      *upstream
	q      *wire.Query
	form   form
	packet []byte
	plain  []byte // the packet without EDNS, once it has been sent too
	began  time.Time
	line   *socket.Line
	drops  int           // datagrams that were not the answer
	done   func(outcome) // called without blocking: by send, or by the goroutine that reads all lines
	ended  atomic.Bool   // done was called
	came   chan outcome
}

// outcome is how a try ended. If it has neither response nor error, an attacker seems to guess answers: ask over TCP.
type outcome struct {
	response *records.Response
	err      error
}

// whole reports whether there is a response that is not truncated.
func (o outcome) whole() bool { return o.response != nil && !o.response.Truncated() }

// firstTry prepares the question q for u.
func (f *Forwarder) firstTry(u *upstream, q *wire.Query) *try {
	u.sent.Add(1)
	return f.newTry(u, q, u.usualForm(q, time.Now()))
}

func (f *Forwarder) newTry(u *upstream, q *wire.Query, form form) *try {
	t := &try{f: f, u: u, q: q, form: form, packet: form.pack(q), began: time.Now(), came: make(chan outcome, 1)}
	t.done = func(o outcome) { t.came <- o }
	return t
}

// send sends the question. wait gives the outcome, unless done was replaced.
func (t *try) send() {
	ports := t.f.routes.Load().cfg.SourcePorts
	var err error
	for n := 1; ; n++ {
		t.line, err = t.f.lines.Open(ports.local(t.u.addr.from), t.u.addr.AddrPort, t.read)
		if err == nil || n == portTries || !errors.Is(err, syscall.EADDRINUSE) {
			break
		}
	}
	if err == nil {
		err = t.line.Send(t.packet)
	}
	if err != nil {
		t.end(outcome{err: err})
	}
}

// read takes a datagram or an error. Datagrams that are not the answer are dropped and counted.
func (t *try) read(msg []byte, err error) {
	if err != nil {
		t.end(outcome{err: err})
		return
	}
	if r := t.parse(t.packet, msg); r != nil {
		t.end(outcome{response: r})
		return
	}
	t.u.spoofs.Add(1)
	if t.drops++; t.drops == maxSpoofs {
		t.end(outcome{})
	}
}

func (t *try) end(o outcome) {
	t.close()
	if t.ended.CompareAndSwap(false, true) {
		t.done(o)
	}
}

func (t *try) close() {
	if t.line != nil { // else there was no socket
		t.line.Close()
	}
}

// guard turns a panic about an answer into an error.
func (t *try) guard(err *error) {
	if p := recover(); p != nil {
		t.f.log.Error("reading an answer failed", "panic", p, "name", wire.NameText(t.q.Name()), "upstream", t.u.addr.String())
		*err = errMalformed
	}
}

// resendAfter is how long a try waits before it sends its question again.
func (f *Forwarder) resendAfter() time.Duration {
	return min(resendEvery, f.routes.Load().cfg.Timeout/2)
}

// wait returns the answer. Until it comes, the question is sent again: it may have been lost, or the upstream restarted.
// revive does that for an upstream known to be silent. If the client has used TCP, that is tried as well.
func (t *try) wait(ctx context.Context) outcome {
	if t.line == nil { // there was no socket
		return <-t.came
	}
	again := time.NewTimer(t.f.resendAfter() - time.Since(t.began))
	defer again.Stop()
	for tcp := t.q.TCP; ; tcp = false {
		select {
		case o := <-t.came:
			return o
		case <-ctx.Done():
			t.close()
			return outcome{err: ctx.Err()}
		case <-again.C:
			again.Reset(resendEvery)
		}
		if tcp {
			t.f.exchanges.Go(func() {
				if out := t.overTCP(ctx, clientsForm(t.q).pack(t.q)); out.whole() {
					t.end(out)
				}
			})
		}
		if t.u.silent() {
			continue
		}
		if err := t.resend(); err != nil && !errors.Is(err, net.ErrClosed) { // closed: the outcome is there
			t.close()
			return outcome{err: err}
		}
	}
}

// resend also sends the plain form, since some upstreams and firewalls drop EDNS. It has the same ID and
// port, so a forger gains no second target.
func (t *try) resend() error {
	if err := t.line.Send(t.packet); err != nil || t.form.size == 0 || t.q.DO {
		return err
	}
	t.plain = plainForm(t.q).pack(t.q)
	copy(t.plain, t.packet[:2])
	return t.line.Send(t.plain)
}
