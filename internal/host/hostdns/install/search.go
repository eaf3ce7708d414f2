package install

import (
	"context"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
)

// SearchDomain is the entry that this installation adds.
func (o *Options) searchDomain() string {
	if o.olderAgent {
		return hostdns.FormerSearchDomain(o.Domain)
	}
	return hostdns.SearchDomain(o.Domain)
}

// isOlderAgent reports whether an agent answers that does not know the search domain, such as one in a container.
func isOlderAgent(ctx context.Context, o Options) bool {
	short, err := probe.Ask(ctx, "udp", o.Address, hostdns.LocalLabel+"."+hostdns.SearchDomain(o.Domain))
	if err != nil || short.RCode != dnsmessage.RCodeNameError {
		return false
	}
	full, err := probe.Ask(ctx, "udp", o.Address, hostdns.LocalName(o.Domain))
	return err == nil && full.Found()
}

// searchList adds berth's domain to a search list, at the position that the options name.
func (o *Options) searchList(old []string) []string {
	own, list := o.searchDomain(), hostdns.WithoutOwn(old, o.Domain)
	switch o.Search {
	case hostdns.First:
		return append([]string{own}, list...)
	case hostdns.Last:
		return append(list, own)
	}
	return list
}
