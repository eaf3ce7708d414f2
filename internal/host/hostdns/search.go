package hostdns

import (
	"context"
	"errors"
	"fmt"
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
	if err != nil || r.Phase != phaseInstalled || r.withSearchDomain() == nil {
		return nil
	}
	return errors.New("containers inherit the search domain " + formerSearchDomain(r.Domain) + " from the host. " +
		"While a project's own db is stopped, the name db leads to the registered service db")
}

// withSearchDomain returns the changes of the record with today's search domain, or nil if none has the former one.
func (r *record) withSearchDomain() []change {
	// The domain stands among others in a line, in a shell variable, or before \n in the text of a printf.
	former := regexp.MustCompile(`(^|[\s="])` + regexp.QuoteMeta(formerSearchDomain(r.Domain)) + `($|[\s"\\])`)
	found := false
	replace := func(text string) string {
		found = found || former.MatchString(text)
		return former.ReplaceAllString(text, "${1}"+searchDomain(r.Domain)+"${2}")
	}
	changes := slices.Clone(r.Changes)
	for i := range changes {
		c := &changes[i]
		if c.Path != "" && c.Path != daemonJSON { // in which berth has never put a search domain
			c.After.Data = []byte(replace(string(c.After.Data)))
			c.SHA256 = hash(c.After.Data)
		}
		c.Do, c.Stdin = slices.Clone(c.Do), replace(c.Stdin)
		for j, arg := range c.Do {
			c.Do[j] = replace(arg)
		}
	}
	if !found {
		return nil
	}
	return changes
}

// updateSearch replaces the former search domain in an installation. Unlike a new installation it keeps the options of
// the first, and leaves dockerd and port 53 alone.
func (h *Host) updateSearch(ctx context.Context, old *record, o Options) error {
	name := label + "." + searchDomain(old.Domain)
	if _, err := h.lookup(ctx, absolute(name)); err != nil {
		fmt.Fprintf(h.Out, "installed already in mode %s; to update the search domain, run this again when the agent "+
			"is of this release and resolves %s\n", old.Mode, name)
		return nil
	}
	next := *old
	next.Changes = old.withSearchDomain()
	fmt.Fprintf(h.Out, "installed already in mode %s, but with the search domain %s, which lets a Compose project's "+
		"own names lead to other applications\n", old.Mode, formerSearchDomain(old.Domain))
	for i, c := range next.Changes {
		if c.SHA256 != old.Changes[i].SHA256 {
			fmt.Fprint(h.Out, diff(c.Path, old.Changes[i].After, c.After))
		}
	}
	switch {
	case o.DryRun:
		return nil
	case h.uid() != 0:
		return errors.New("installing changes files of the system and needs root: sudo berth host install")
	case !o.Yes && (h.Ask == nil || !h.Ask("Apply?")):
		return errors.New("you did not agree, so nothing was changed; --yes agrees beforehand")
	}
	next.SearchUpdated = h.now().UTC()
	if err := h.reapply(ctx, &next); err != nil {
		return errors.Join(err, h.reapply(context.WithoutCancel(ctx), old))
	}
	fmt.Fprintln(h.Out, "Updated. A running container keeps its search list: restart those of Compose projects.")
	if text := h.outdatedDropIn(&next); text != "" {
		fmt.Fprintf(h.Out, "Note: %s; to correct that: %s\n", text, reinstall)
	}
	return nil
}

// reapply makes the changes of an installation again, and saves its record.
func (h *Host) reapply(ctx context.Context, r *record) error {
	applying := *r
	applying.Phase = phaseApplying // or the agent would take the changes for another program's
	if err := h.save(&applying); err != nil {
		return err
	}
	return errors.Join((&plan{h: h, changes: r.resolverChanges()}).change(ctx), h.save(r))
}

// resolverChanges are those that an update of the search domain repeats. daemon.json may have the user's later settings,
// and the interface of --link exists already.
func (r *record) resolverChanges() []change {
	return slices.DeleteFunc(slices.Clone(r.Changes), func(c change) bool {
		return c.Path == daemonJSON || c.Path == "" && (c.Do[0] == "ip" || c.Do[0] == "dockerd")
	})
}
