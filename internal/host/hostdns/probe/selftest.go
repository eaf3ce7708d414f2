package probe

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/backoff"
	"berth/internal/host/hostdns"
)

// Target describes the agent under test.
type Target struct {
	Address  netip.AddrPort // where the host queries it
	Domain   string
	TestName string // a name outside the catalog
}

// Result is the result of one test question.
type Result struct {
	Name   string
	Ok     bool
	Must   bool // a failure stops the installation
	Detail string
}

func (p Result) Level() string {
	switch {
	case p.Ok:
		return hostdns.Fine
	case p.Must:
		return hostdns.Bad
	}
	return hostdns.Warn
}

// SelfTest asks berth what the host will ask it. external tells whether names outside the catalog must resolve, which they
// need not on a host that cannot resolve them now.
func SelfTest(ctx context.Context, at netip.AddrPort, o Target, external bool) []Result {
	out := []Result{
		Try(ctx, "local name "+hostdns.LocalName(o.Domain), "udp", at, hostdns.LocalName(o.Domain), true),
	}
	if !out[0].Ok {
		return out // the other questions would fail as well
	}
	out = append(out, Try(ctx, "TCP", "tcp", at, hostdns.LocalName(o.Domain), true))
	outside := Try(ctx, "external name "+o.TestName, "udp", at, o.TestName, external)
	if !outside.Ok && !external {
		outside.Detail += "; it does not resolve now either"
		return append(out, outside)
	}
	return append(out, outside, tryLoop(ctx, at, o.TestName, external))
}

// SelfTestSettled repeats SelfTest until it passes or the settle time is over, since the agent may have just started.
func SelfTestSettled(ctx context.Context, h *hostdns.Host, at netip.AddrPort, o Target, external bool) []Result {
	end := time.Now().Add(h.SettleTime())
	for {
		list := SelfTest(ctx, at, o, external)
		if Failed(list) == nil || time.Now().After(end) || ctx.Err() != nil {
			return list
		}
		_ = backoff.Sleep(ctx, 200*time.Millisecond) // the next round notices the end of ctx
	}
}

// FindShort is the first of some services that berth resolves by its short name, or "".
func FindShort(ctx context.Context, at netip.AddrPort, services []string) string {
	for _, name := range services[:min(len(services), 10)] {
		if a, err := Ask(ctx, "udp", at, name); err == nil && a.Found() {
			return name
		}
	}
	return ""
}

func Try(ctx context.Context, title, network string, at netip.AddrPort, name string, must bool) Result {
	a, err := Ask(ctx, network, at, name)
	p := Result{Name: title, Must: must, Detail: a.String()}
	if err != nil {
		p.Detail = err.Error()
	}
	p.Ok = err == nil && a.Found()
	return p
}

// tryLoop asks for a name that is in no cache. When berth's upstream asks berth, such a question is never answered.
func tryLoop(ctx context.Context, at netip.AddrPort, below string, must bool) Result {
	a, err := Ask(ctx, "udp", at, RandomName(below))
	p := Result{Name: "no forwarding loop", Must: must, Detail: "a random name is answered"}
	p.Ok = err == nil && (a.RCode == dnsmessage.RCodeSuccess || a.RCode == dnsmessage.RCodeNameError)
	if err != nil {
		p.Detail = "a random name is not answered: " + err.Error()
	} else if !p.Ok {
		p.Detail = "a random name is answered with " + rcodeName(a.RCode) + ": the upstreams fail, or send questions back here"
	}
	return p
}

// Failed makes an error of the probes that must not fail, or nil.
func Failed(list []Result) error {
	var bad []string
	for _, p := range list {
		if p.Must && !p.Ok {
			bad = append(bad, p.Name+": "+p.Detail)
		}
	}
	if len(bad) == 0 {
		return nil
	}
	return errors.New(strings.Join(bad, "; "))
}
