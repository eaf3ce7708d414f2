package dnsproxy

import (
	"context"
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// ShadowedDomains lists the host's search domains, outside the catalog's own. A program that asks
// for the short name of a service no longer gets the same name in one of them.
func (s *Server) ShadowedDomains(service string) (domains []string) {
	set := s.resolver.Settings()
	if set.Excludes(strings.ToLower(service)) {
		return nil
	}
	own := "." + strings.Trim(set.Zone.Domain, ".")
	for _, domain := range searchDomains(set.Routes.ResolvConf) {
		if domain = strings.Trim(domain, "."); domain != "" && !strings.HasSuffix("."+domain, own) {
			domains = append(domains, domain)
		}
	}
	return domains
}

// ShadowedMachine describes the machine to which a service's short name would lead without that service and without a
// search domain, or returns "". It blocks.
func (s *Server) ShadowedMachine(ctx context.Context, service string) string {
	set, label := s.resolver.Settings(), strings.ToLower(service)
	packed, ok := wire.PackName(label)
	if !ok || set.Zone.NoShortNames || set.Excludes(label) {
		return ""
	}
	// A name that does not resolve is not hidden, so errors do not matter.
	now, _ := s.Resolve(ctx, label, "")
	moved := func(address string) bool {
		return !slices.ContainsFunc(now.Answers, func(r berth.DNSRecord) bool { return r.Data == address })
	}
	if node, _ := s.Resolve(ctx, label+".node."+set.Zone.Domain, ""); len(node.Answers) > 0 && moved(node.Answers[0].Data) {
		return strings.TrimSuffix(node.Name, ".")
	}
	q, reply := wire.NewQuery(packed, dns.TypeA), new(dns.Msg)
	q.OwnProject, q.Limit = true, dns.MaxMsgSize // so the catalog does not answer
	if route := s.resolver.Resolve(set, q).Route(); route != nil {
		_ = reply.Unpack(s.forwarder.Reply(ctx, *route, q, nil))
	}
	for _, record := range reply.Answer {
		if a, ok := record.(*dns.A); ok && moved(a.A.String()) {
			return label + " at " + a.A.String()
		}
	}
	return ""
}
