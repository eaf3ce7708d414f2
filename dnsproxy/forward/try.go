package forward

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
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
	packet []byte
	edns   bool
	mixed  bool // the name is in random letter case
	began  time.Time
	line   *socket.Line
	drops  int           // datagrams that were not the answer
	done   func(outcome) // called without blocking: by send, or by the goroutine that reads all lines
	ended  atomic.Bool   // done was called
	came   chan outcome
}

// outcome is how a try ended. If it has neither response nor error, an attacker seems to guess answers: ask over TCP.
type outcome struct {
	e   *entry   // of a simple response
	m   *dns.Msg // any other response
	err error
}

func (o outcome) responded() bool { return o.e != nil || o.m != nil }

// whole reports whether there is a response that is not truncated.
func (o outcome) whole() bool { return o.e != nil || o.m != nil && !o.m.Truncated }

// firstTry prepares the question q for u, with EDNS unless u does not know it. DO needs
// EDNS, so it is always tried: one stray FORMERR must not strip signatures for an hour.
func (f *Forwarder) firstTry(u *upstream, q *wire.Query) *try {
	u.sent.Add(1)
	return f.newTry(u, q, q.DO || u.noEDNS.Load() < time.Now().UnixNano())
}

func (f *Forwarder) newTry(u *upstream, q *wire.Query, edns bool) *try {
	name, mixed := u.spell(q)
	t := f.plainTry(u, q, pack(q, name, edns))
	if u.trusted() {
		// Whatever this client set: clients with and without AD share the cache entry (RFC 6840, 5.7).
		t.packet[3] |= wire.FlagAD
	}
	t.edns, t.mixed = edns, mixed
	return t
}

func (f *Forwarder) plainTry(u *upstream, q *wire.Query, packet []byte) *try {
	t := &try{f: f, u: u, q: q, packet: packet, began: time.Now(), came: make(chan outcome, 1)}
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
	var out outcome
	same := accepts(t.packet, msg, t.q.End())
	if same || acceptsFold(t.packet, msg, t.q.End()) {
		out = t.parse(msg)
	}
	switch {
	case out.responded() && (same || !t.mixed):
		t.u.sawCase(t.mixed, true)
		t.end(out)
	case out.responded() && t.u.caseMode.Load() == caseUnknown: // the first question in random case: u does not keep the case
		t.u.sawCase(true, false)
		t.end(out)
	case out.responded():
		t.u.sawCase(true, false)
		t.end(outcome{})
	default:
		if m := retryHeader(t.packet, msg, t.q.End()); m != nil {
			t.end(outcome{m: m})
			return
		}
		t.u.spoofs.Add(1)
		if t.drops++; t.drops == maxSpoofs {
			t.end(outcome{})
		}
	}
}

// retryHeader returns the header of an incomplete response to sent, if it is a reason to ask again:
// an error or truncation. Servers omit the question that they cannot parse, and cut at any byte.
// Otherwise it returns nil. Such a response is easier to forge, so it never becomes an answer.
// end is the offset behind the question.
func retryHeader(sent, msg []byte, end int) *dns.Msg {
	if len(msg) < wire.HeaderLen || wire.Get16(msg, 0) != wire.Get16(sent, 0) || msg[2]&0xf8 != 0x80 {
		return nil
	}
	questions, n := wire.Get16(msg, 4), min(len(msg), end)
	if questions > 1 || questions == 1 && !wire.EqualFold(sent[wire.HeaderLen:n], msg[wire.HeaderLen:n]) {
		return nil
	}
	// A datagram above the advertised size may have been cut by the receive buffer.
	truncated := wire.Get16(msg, 2)&wire.FlagTC != 0 || len(msg) > wire.MaxUDP
	rcode := int(msg[3] & 0xf)
	if !truncated && (rcode == dns.RcodeSuccess || rcode == dns.RcodeNameError) {
		return nil
	}
	return &dns.Msg{MsgHdr: dns.MsgHdr{Response: true, Truncated: truncated, Rcode: rcode}}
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

// parse reads a response whose question matches; the outcome of a malformed one is empty. Names in it
// that point to the question get its lower case.
func (t *try) parse(msg []byte) (out outcome) {
	defer t.guard(new(error))
	copy(msg[wire.HeaderLen:], t.q.Name())
	if e := t.simpleEntry(msg); e != nil {
		return outcome{e: e}
	}
	if m := new(dns.Msg); m.Unpack(msg) == nil {
		out.m = m
	}
	return out
}

// simpleEntry returns nil after a panic too, which leaves the response to the library.
func (t *try) simpleEntry(msg []byte) *entry {
	defer t.guard(new(error))
	return simpleEntry(t.q, msg, t.f.cache.cfg.Load())
}

// guard turns a panic about an answer into an error.
func (t *try) guard(err *error) {
	if p := recover(); p != nil {
		t.f.log.Error("reading an answer failed", "panic", p, "name", wire.NameText(t.q.Name()), "upstream", t.u.addr.String())
		*err = errMalformed
	}
}

// wait returns the answer. Until it comes, the question is sent again: it may have been lost, or the upstream restarted.
// revive does that for an upstream known to be silent.
func (t *try) wait(ctx context.Context) outcome {
	again := time.NewTicker(resendEvery)
	defer again.Stop()
	for {
		select {
		case o := <-t.came:
			return o
		case <-ctx.Done():
			t.close()
			return outcome{err: ctx.Err()}
		case <-again.C:
			if t.u.silent.Load() {
				continue
			}
			if err := t.line.Send(t.packet); err != nil && !errors.Is(err, net.ErrClosed) { // closed: the outcome is there
				t.close()
				return outcome{err: err}
			}
		}
	}
}
