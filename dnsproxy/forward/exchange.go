package forward

import (
	"context"
	"errors"
	"fmt"
	"time"

	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/wire"
	"berth/internal/host/hostclock"

	"github.com/miekg/dns"

	"berth/internal/signal"
)

var (
	errRcode  = errors.New("upstream cannot answer")
	errFailed = fmt.Errorf("%w: SERVFAIL", errRcode)
	errNoEDNS = fmt.Errorf("%w: no EDNS", errRcode)
	errNoTCP  = fmt.Errorf("%w: truncated, and TCP failed", errRcode)
)

// exchange waits for the answer to a try, and asks again if another form or transport may do better.
// The entry has rcode NOERROR or NXDOMAIN.
func (f *Forwarder) exchange(ctx context.Context, t *try) (*entry, error) {
	u := t.u
	u.inFlight.Add(1)
	defer u.inFlight.Add(-1)
	e, err := t.settle(ctx)
	if (err != nil || e.cutOff) && ctx.Err() == nil {
		if better := t.fallBack(ctx, err); better != nil {
			e, err = better, nil
		}
	}
	switch took, cause := time.Since(t.began), context.Cause(ctx); {
	case err != nil && errors.Is(cause, errAnswered):
		u.slower(took)
	case err != nil && errors.Is(cause, context.Canceled): // the answer is not needed any more
	case err != nil && errors.Is(cause, errAbandoned) && took < u.patience(): // it has had no fair chance
	default:
		if t.finished(err, time.Now()); u.silent() {
			signal.Wake(f.silent)
		}
	}
	return e, err
}

// fallBack asks as the client would have, if the try's failure may be due to a difference. A nil
// failure stands for a response that was cut off. It returns nil if that has not helped.
func (t *try) fallBack(ctx context.Context, failure error) (e *entry) {
	again := t.f.newTry(t.u, t.q, clientsForm(t.q))
	overUDP := func() *entry {
		again.send()
		e, _ := again.settle(ctx)
		return e
	}
	switch {
	case errors.Is(failure, errNoEDNS): // clients with EDNS do the same
		again = t.f.newTry(t.u, t.q, plainForm(t.q))
		if e = overUDP(); e != nil {
			t.u.noEDNS.Store(hostclock.Steady(t.began.Add(plainFor)))
		}
	case failure == nil || errors.Is(failure, errNoTCP):
		if again.form.size > t.form.size {
			e = overUDP()
		}
	case t.q.TCP && !errors.Is(failure, errFailed):
		if out := again.overTCP(ctx, again.packet); out.err == nil {
			e, _ = again.entry(out.response)
		}
	case errors.Is(failure, errRcode) && !t.q.EDNS && t.form.size > 0:
		e = overUDP()
	}
	return e
}

// settle makes an entry of the answer to a try. It asks over TCP when the answer is cut or an attacker
// seems to guess answers.
func (t *try) settle(ctx context.Context) (*entry, error) {
	out := t.wait(ctx)
	if out.err != nil {
		return nil, out.err
	}
	packet := t.packet
	if t.plain != nil && out.response != nil && !out.response.EDNS {
		packet = t.plain
		if now := time.Now(); hostclock.Steady(now)-t.u.sawEDNS.Load() > int64(ednsTrusted) {
			t.u.noEDNS.Store(hostclock.Steady(now.Add(plainFor)))
		}
	}
	if !out.whole() {
		switch full := t.overTCP(ctx, packet); {
		case full.err == nil:
			out = full
		case out.response == nil:
			return nil, full.err
		}
	}
	return t.entry(out.response)
}

// entry makes an entry of a response, or says why it is no answer.
func (t *try) entry(r *records.Response) (e *entry, err error) {
	defer t.guard(&err)
	if r.Rcode == dns.RcodeServerFailure {
		return nil, errFailed
	}
	if r.Rcode != dns.RcodeSuccess && r.Rcode != dns.RcodeNameError {
		// An OPT record in FORMERR proves nothing: old servers send the query's bytes back.
		unknown := r.Rcode == dns.RcodeNotImplemented && !r.EDNS
		if t.form.size > 0 && (r.Rcode == dns.RcodeFormatError || unknown) {
			return nil, errNoEDNS
		}
		return nil, fmt.Errorf("%w: rcode %d", errRcode, r.Rcode)
	}
	if r.EDNS {
		t.u.sawEDNS.Store(hostclock.Steady(t.began))
	}
	if e = newEntry(t.q, r, t.f.cacheConfig(t.q)); e == nil {
		return nil, errNoTCP
	}
	e.ad = e.ad && t.u.trusted()
	return e, nil
}

// overTCP sends a query over TCP with the time that is left.
func (t *try) overTCP(ctx context.Context, packet []byte) outcome {
	conn, stop, err := dialTCP(ctx, t.u.addr)
	if err != nil {
		return outcome{err: err}
	}
	defer stop()
	framed := &dns.Conn{Conn: conn}
	if _, err := framed.Write(packet); err != nil {
		return outcome{err: err}
	}
	msg, err := framed.ReadMsgHeader(nil)
	if err != nil {
		return outcome{err: err}
	}
	if r := t.parse(packet, msg); r != nil {
		return outcome{response: r}
	}
	return outcome{err: errMalformed}
}

// parse returns the response in msg if it is to sent, and otherwise nil. Names that point to the
// question get its lower case.
func (t *try) parse(sent, msg []byte) *records.Response {
	defer t.guard(new(error))
	end := t.q.End()
	if len(msg) < wire.HeaderLen || wire.Get16(msg, 0) != wire.Get16(sent, 0) || msg[2]&0xf8 != 0x80 {
		return nil
	}
	questions, n := wire.Get16(msg, 4), min(len(msg), end)
	if questions > 1 || questions == 1 && !wire.EqualFold(sent[wire.HeaderLen:n], msg[wire.HeaderLen:n]) {
		return nil
	}
	if questions == 1 && n == end {
		copy(msg[wire.HeaderLen:], t.q.Name())
		if r := records.Parse(msg, end); r != nil {
			return r
		}
	}
	return retryHeader(msg)
}

// retryHeader returns the header of an incomplete response, if it is a reason to ask again: an error or
// truncation. Servers omit the question that they cannot parse, and cut at any byte. Otherwise it
// returns nil. Such a response is easier to forge, so it never becomes an answer.
func retryHeader(msg []byte) *records.Response {
	r := &records.Response{Flags: wire.Get16(msg, 2), Rcode: int(msg[3] & 0xf)}
	if len(msg) > wire.MaxUDP { // it may have been cut by the receive buffer
		r.Flags |= wire.FlagTC
	}
	if !r.Truncated() && (r.Rcode == dns.RcodeSuccess || r.Rcode == dns.RcodeNameError) {
		return nil
	}
	return r
}
