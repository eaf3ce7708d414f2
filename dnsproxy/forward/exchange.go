package forward

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"

	"berth/internal/signal"
)

var (
	errRcode  = errors.New("upstream cannot answer")
	errNoEDNS = fmt.Errorf("%w: no EDNS", errRcode)
	errNoTCP  = fmt.Errorf("%w: truncated, and TCP failed", errRcode)
)

// pack is the question for an upstream. name is the wire name in the spelling to send.
func pack(q *wire.Query, name []byte, edns bool) []byte {
	b := make([]byte, wire.HeaderLen, wire.HeaderLen+len(name)+4+wire.OptLen)
	_, _ = rand.Read(b[:2])
	bits := uint16(wire.FlagRD)
	if q.CD() {
		bits |= wire.FlagCD
	}
	if q.DO {
		bits |= wire.FlagAD
	}
	binary.BigEndian.PutUint16(b[2:], bits)
	b[5] = 1
	b = append(b, name...)
	b = wire.Put16(wire.Put16(b, q.Type), dns.ClassINET)
	if edns {
		b[11] = 1
		b = append(b, 0, 0, byte(dns.TypeOPT), wire.MaxUDP>>8, wire.MaxUDP&0xff, 0, 0, 0, 0, 0, 0)
		if q.DO {
			b[len(b)-4] = 1 << 7
		}
	}
	return b
}

// exchange waits for the answer to a try, and asks over TCP when the answer is cut or an attacker seems to guess answers.
// The entry has rcode NOERROR or NXDOMAIN.
func (f *Forwarder) exchange(ctx context.Context, t *try) (*entry, error) {
	u := t.u
	u.inFlight.Add(1)
	defer u.inFlight.Add(-1)
	e, err := f.settle(ctx, t)
	if t.edns && errors.Is(err, errNoEDNS) {
		plain := f.newTry(u, t.q, false)
		plain.send()
		if e, err = f.settle(ctx, plain); err == nil {
			u.noEDNS.Store(t.began.Add(time.Hour).UnixNano())
		}
	}
	switch took := time.Since(t.began); {
	case err != nil && errors.Is(context.Cause(ctx), errAnswered):
		u.slower(took)
	case err != nil && errors.Is(err, context.Canceled): // this host stops
	default:
		if u.done(took, err, time.Now()); u.silent.Load() {
			signal.Wake(f.silent)
		}
	}
	return e, err
}

// settle makes an entry of the answer to a try.
func (f *Forwarder) settle(ctx context.Context, t *try) (*entry, error) {
	out := t.wait(ctx)
	if out.err != nil {
		return nil, out.err
	}
	if !out.whole() {
		switch full := f.overTCP(ctx, t); {
		case full.err == nil:
			out = full
		case !out.responded():
			return nil, full.err
		}
	}
	return t.entry(out)
}

// entry is the entry for the response that out has.
func (t *try) entry(out outcome) (e *entry, err error) {
	if e = out.e; e == nil {
		if e, err = t.convert(out.m); err != nil {
			return nil, err
		}
	}
	e.ad = e.ad && t.u.trusted()
	return e, nil
}

// convert makes an entry of a response that the library has unpacked.
func (t *try) convert(m *dns.Msg) (e *entry, err error) {
	defer t.guard(&err)
	if m.Rcode != dns.RcodeSuccess && m.Rcode != dns.RcodeNameError {
		// An OPT record in FORMERR proves nothing: old servers send the query's bytes back.
		unknown := m.Rcode == dns.RcodeNotImplemented && m.IsEdns0() == nil
		if t.edns && (m.Rcode == dns.RcodeFormatError || unknown) {
			return nil, errNoEDNS
		}
		return nil, fmt.Errorf("%w: rcode %d", errRcode, m.Rcode)
	}
	// The remains of a truncated response must not pass for NODATA, or for unsigned data.
	cut := m.Truncated
	if cut && (len(m.Answer) == 0 || t.q.DO || !chain(m, t.q)) {
		return nil, errNoTCP
	}
	if e, err = newEntry(t.q, m, t.f.cache.cfg.Load()); err != nil {
		return nil, err
	}
	e.cutOff = cut
	return e, nil
}

// overTCP asks again over TCP with the time that is left.
func (f *Forwarder) overTCP(ctx context.Context, t *try) outcome {
	conn, stop, err := dialTCP(ctx, t.u.addr)
	if err != nil {
		return outcome{err: err}
	}
	defer stop()
	framed := &dns.Conn{Conn: conn}
	if _, err := framed.Write(t.packet); err != nil {
		return outcome{err: err}
	}
	msg, err := framed.ReadMsgHeader(nil)
	if err != nil {
		return outcome{err: err}
	}
	if acceptsFold(t.packet, msg, t.q.End()) {
		if out := t.parse(msg); out.responded() {
			return out
		}
	}
	if m := retryHeader(t.packet, msg, t.q.End()); m != nil {
		return outcome{m: m}
	}
	return outcome{err: errMalformed}
}
