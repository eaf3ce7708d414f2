package hostdns

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/backoff"
	"berth/internal/host/sockets"
)

// testTarget describes the agent under test.
type testTarget struct {
	Address  netip.AddrPort // where the host queries it
	Domain   string
	TestName string // a name outside the catalog
}

// probe is the result of one test question.
type probe struct {
	name   string
	ok     bool
	must   bool // a failure stops the installation
	detail string
}

func (p probe) level() string {
	switch {
	case p.ok:
		return fine
	case p.must:
		return bad
	}
	return warn
}

// localName is a name that exists in every datacenter with a leader.
func localName(domain string) string { return "consul.service." + domain }

// label is the first label of localName. With a search list both resolve to the same addresses. Without one, label is the
// default domain itself and tests nothing.
const label = "consul"

// selfTest asks berth what the host will ask it. external tells whether names outside the catalog must resolve, which they
// need not on a host that cannot resolve them now.
func selfTest(ctx context.Context, at netip.AddrPort, o testTarget, external bool) []probe {
	out := []probe{
		try(ctx, "local name "+localName(o.Domain), "udp", at, localName(o.Domain), true),
	}
	if !out[0].ok {
		return out // the other questions would fail as well
	}
	out = append(out, try(ctx, "TCP", "tcp", at, localName(o.Domain), true))
	outside := try(ctx, "external name "+o.TestName, "udp", at, o.TestName, external)
	if !outside.ok && !external {
		outside.detail += "; it does not resolve now either"
		return append(out, outside)
	}
	return append(out, outside, tryLoop(ctx, at, o.TestName, external))
}

// selfTestSettled repeats selfTest until it passes or the settle time is over, since the agent may have just started.
func (h *Host) selfTestSettled(ctx context.Context, at netip.AddrPort, o testTarget, external bool) []probe {
	end := time.Now().Add(h.settle())
	for {
		list := selfTest(ctx, at, o, external)
		if failed(list) == nil || time.Now().After(end) || ctx.Err() != nil {
			return list
		}
		_ = backoff.Sleep(ctx, 200*time.Millisecond) // the next round notices the end of ctx
	}
}

// findShort is the first of some services that berth resolves by its short name, or "".
func findShort(ctx context.Context, at netip.AddrPort, services []string) string {
	for _, name := range services[:min(len(services), 10)] {
		if a, err := ask(ctx, "udp", at, name); err == nil && a.found() {
			return name
		}
	}
	return ""
}

func try(ctx context.Context, title, network string, at netip.AddrPort, name string, must bool) probe {
	a, err := ask(ctx, network, at, name)
	p := probe{name: title, must: must, detail: a.String()}
	if err != nil {
		p.detail = err.Error()
	}
	p.ok = err == nil && a.found()
	return p
}

// tryLoop asks for a name that is in no cache. When berth's upstream asks berth, such a question is never answered.
func tryLoop(ctx context.Context, at netip.AddrPort, below string, must bool) probe {
	a, err := ask(ctx, "udp", at, randomName(below))
	p := probe{name: "no forwarding loop", must: must, detail: "a random name is answered"}
	p.ok = err == nil && (a.rcode == dnsmessage.RCodeSuccess || a.rcode == dnsmessage.RCodeNameError)
	if err != nil {
		p.detail = "a random name is not answered: " + err.Error()
	} else if !p.ok {
		p.detail = "a random name is answered with " + rcodeName(a.rcode) + ": the upstreams fail, or send questions back here"
	}
	return p
}

// failed makes an error of the probes that must not fail, or nil.
func failed(list []probe) error {
	var bad []string
	for _, p := range list {
		if p.must && !p.ok {
			bad = append(bad, p.name+": "+p.detail)
		}
	}
	if len(bad) == 0 {
		return nil
	}
	return errors.New(strings.Join(bad, "; "))
}

// checkListener makes sure that berth, and no other program, answers at an address.
func (h *Host) checkListener(ctx context.Context, at netip.AddrPort, o testTarget) error {
	if s, ok := h.foreign(sockets.Listening(h.Root, at.Port()), at); ok {
		who, stop := h.holder(ctx, s)
		return fmt.Errorf("%s is held by %s, not by berth. Either stop that (`%s`), "+
			"or let berth listen on another address (addresses.dns, with ports.dns: 53) and name it with --address, "+
			"or run berth behind it: leave berth on port 8600 and see `berth host install --mode print --address 127.0.0.1:8600`",
			at, who, stop)
	}
	_, err := ask(ctx, "udp", at, localName(o.Domain))
	if err == nil {
		return nil
	}
	hint := "start the agent first: berth agent, as root or with the right to bind port 53 (cap_net_bind_service)"
	if !errors.Is(err, syscall.ECONNREFUSED) {
		hint = "the agent may be starting, or a firewall drops the question"
	} else if why := h.whySilent(ctx); why != "" {
		hint = why
	} else if len(sockets.Listening(h.Root, agentPort)) > 0 ||
		h.berthAt(sockets.Listening(h.Root, h.port()), o.Address.Addr()) {
		hint = fmt.Sprintf("the agent does not listen there: add %s to addresses.dns, "+
			"set ports.dns: %d, and restart it", at.Addr(), at.Port())
	}
	return fmt.Errorf("no answer from berth at %s: %w; %s", at, err, hint)
}
