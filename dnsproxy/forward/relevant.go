package forward

import (
	"slices"

	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// keepRelevant drops the records of r that nobody asked for. It keeps the question's CNAME chain,
// AUTHORITY if the response is negative or the client wants DNSSEC, and the addresses of the hosts
// that ANSWER names. positive reports whether the chain ends in data.
func keepRelevant(r *records.Response, q *wire.Query, name string) (positive bool) {
	aliases := map[string]string{}
	for _, rr := range slices.Backward(r.Answer) {
		if rr.Type == dns.TypeCNAME {
			aliases[records.Lower(rr.Owner)] = records.Lower(rr.Target())
		}
	}
	chain := map[string]bool{}
	for ; name != "" && !chain[name]; name = aliases[name] {
		chain[name] = true
	}
	r.Answer = slices.DeleteFunc(r.Answer, func(rr records.Record) bool {
		inChain := chain[records.Lower(rr.Owner)]
		positive = positive || inChain && (rr.Type == q.Type || q.Type == dns.TypeANY)
		return !inChain && rr.Type != dns.TypeDNAME && rr.Type != dns.TypeRRSIG
	})
	if positive = positive && r.Rcode == dns.RcodeSuccess; positive && !q.DO {
		r.Authority = nil
	}
	if len(r.Additional) > 0 {
		r.Additional = addressesOfTargets(r)
	}
	return positive
}

// addressesOfTargets returns those in ADDITIONAL. HAProxy, for one, takes its servers from there.
func addressesOfTargets(r *records.Response) []records.Record {
	targets := map[string]bool{}
	for _, rr := range r.Answer {
		if rr.Type != dns.TypeCNAME {
			targets[records.Lower(rr.Target())] = true
		}
	}
	return slices.DeleteFunc(r.Additional, func(rr records.Record) bool {
		return !rr.IsAddress() || !targets[records.Lower(rr.Owner)]
	})
}
