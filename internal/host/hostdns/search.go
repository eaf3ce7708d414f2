package hostdns

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"berth"
)

// searchDomain is berth's entry in the search list, for the catalog's domain.
func searchDomain(domain string) string { return berth.SearchLabel + "." + domain }

// formerSearchDomain is the entry of releases up to 0.2.0. With it, a container's short name reaches the agent as a full
// one, which must be answered even if the container's Compose project has a service of that name.
func formerSearchDomain(domain string) string { return "service." + domain }

// searchDomain is the entry that this installation adds.
func (o *Options) searchDomain() string {
	if o.olderAgent {
		return formerSearchDomain(o.Domain)
	}
	return searchDomain(o.Domain)
}

// isOlderAgent reports whether an agent answers that does not know the search domain, such as one in a container.
func isOlderAgent(ctx context.Context, o Options) bool {
	short, err := ask(ctx, "udp", o.Address, label+"."+searchDomain(o.Domain))
	if err != nil || short.rcode != dnsmessage.RCodeNameError {
		return false
	}
	full, err := ask(ctx, "udp", o.Address, localName(o.Domain))
	return err == nil && full.found()
}

// searchList adds berth's domain to a search list, at the position that the options name.
func (o *Options) searchList(old []string) []string {
	own, list := o.searchDomain(), withoutOwn(old, o.Domain)
	switch o.Search {
	case First:
		return append([]string{own}, list...)
	case Last:
		return append(list, own)
	}
	return list
}

// withoutOwn returns a search list without berth's entries.
func withoutOwn(list []string, domain string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool {
		s = strings.TrimSuffix(s, ".")
		return s == searchDomain(domain) || s == formerSearchDomain(domain)
	})
}

// OutdatedSearch returns an error if the installation has put the former search domain into the search list.
func (h *Host) OutdatedSearch() error {
	r, err := h.loadRecord()
	if err != nil || r.Phase != phaseInstalled || !r.hasFormerSearch() {
		return nil
	}
	return errors.New("containers inherit the search domain " + formerSearchDomain(r.Domain) + " from the host. " +
		"While a project's own db is stopped, the name db leads to the registered service db")
}

// hasFormerSearch reports whether the installation has written the former search domain.
func (r *record) hasFormerSearch() bool {
	// The domain stands among others in a line, in a shell variable, or before \n in the text of a printf.
	former := regexp.MustCompile(`(^|[\s="])` + regexp.QuoteMeta(formerSearchDomain(r.Domain)) + `($|[\s"\\])`)
	return slices.ContainsFunc(r.Changes, func(c change) bool {
		return c.Path != daemonJSON && former.Match(c.After.Data) // in which berth has never put a search domain
	})
}
