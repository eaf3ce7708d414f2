package dnsproxy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"berth"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// thisHost is the client of questions that come from this process.
var thisHost = netip.MustParseAddrPort("127.0.0.1:53")

// Resolve answers a question as a program on this host gets it answered over TCP, without a socket. Without a type the
// answer has addresses: A records, or AAAA records when there are no others. An IP address stands for its reverse name.
func (s *Server) Resolve(ctx context.Context, name, recordType string) (berth.Resolution, error) {
	return s.resolveName(ctx, name, recordType, false)
}

// Explain is Resolve with the Decision behind the response.
func (s *Server) Explain(ctx context.Context, name, recordType string) (berth.Resolution, error) {
	return s.resolveName(ctx, name, recordType, true)
}

func (s *Server) resolveName(ctx context.Context, name, recordType string, explain bool) (berth.Resolution, error) {
	types := []uint16{dns.TypeA, dns.TypeAAAA}
	if recordType != "" {
		t, ok := dns.StringToType[strings.ToUpper(recordType)]
		if !ok {
			return berth.Resolution{}, berth.Invalid(fmt.Sprintf("%q is no type of DNS records: use A, AAAA, SRV, TXT, PTR ...", recordType))
		}
		types = []uint16{t}
	}
	if reverse, err := dns.ReverseAddr(name); err == nil && (recordType == "" || types[0] == dns.TypePTR) {
		name, types = reverse, []uint16{dns.TypePTR}
	}
	if _, ok := dns.IsDomainName(name); !ok || name == "" {
		return berth.Resolution{}, berth.Invalid(fmt.Sprintf("%q is no domain name", name))
	}
	name = dns.Fqdn(name)
	out, err := s.resolve(ctx, name, types[0], explain)
	timedOut := out.Decision != nil && out.Decision.Reason == berth.DNSNoUpstream // a second query would double the wait
	if err == nil && len(out.Answers) == 0 && len(types) > 1 && !timedOut {
		if other, err := s.resolve(ctx, name, types[1], explain); err == nil && len(other.Answers) > 0 {
			return other, nil
		}
	}
	return out, err
}

func (s *Server) resolve(ctx context.Context, name string, t uint16, explain bool) (berth.Resolution, error) {
	out := berth.Resolution{Name: name, Type: dns.TypeToString[t], Answers: []berth.DNSRecord{}}
	query := new(dns.Msg).SetQuestion(name, t)
	if explain {
		query.SetEdns0(wire.MaxUDP, false) // for the extended error
	}
	question, err := query.Pack()
	if err != nil {
		return out, berth.Invalid(fmt.Sprintf("%q cannot be asked: %v", name, err))
	}
	q, set := &wire.Query{Src: thisHost, TCP: true}, s.resolver.Settings()
	reply, plan := s.answerWhole(ctx, q, question, s.inProcess)
	if reply == nil {
		return out, errors.New("DNS does not answer this host: dns_config.allow_from has no 127.0.0.1")
	}
	var m dns.Msg
	if err := m.Unpack(reply); err != nil {
		return out, fmt.Errorf("the answer of DNS cannot be read: %w", err)
	}
	out.Status = dns.RcodeToString[m.Rcode]
	if explain && s.admits(thisHost.Addr()) && unsupported(q) == dns.RcodeSuccess { // else no source was asked
		if plan == nil { // the reply is from memory, which has no reasons
			plan = new(s.resolver.Await(ctx, q, s.resolver.Resolve(set, q)))
		}
		out.Decision = s.resolver.Explain(set, q, *plan, &m)
	}
	for _, rr := range m.Answer {
		h := rr.Header()
		out.Answers = append(out.Answers, berth.DNSRecord{
			Name: h.Name, Type: dns.Type(h.Rrtype).String(), TTL: h.Ttl, Data: strings.TrimPrefix(rr.String(), h.String()),
		})
	}
	return out, nil
}
