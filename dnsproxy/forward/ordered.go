package forward

import (
	"slices"
	"time"

	"github.com/miekg/dns"

	"berth/internal/signal"
)

const (
	// recheckEvery is how often a held response looks whether it still has to wait.
	recheckEvery = 50 * time.Millisecond
	// holdMargin is how long before the end of Route.Wait a held response is released.
	holdMargin = 200 * time.Millisecond
)

// newOrderedGroup makes a group that gives the results of libc, which asks the servers of resolv.conf in
// order: often only the first one knows the site's names. A later server is asked early, but its response
// is held until those before it have failed, are known to be silent, or have used up the query's time.
func newOrderedGroup(id int, servers []string, links map[string]int, known map[Endpoint]*upstream) *group {
	g := newGroup(id, PolicySequential, servers, known)
	g.ordered = true
	for _, u := range g.ups {
		if links[u.addr.String()] != links[g.ups[0].addr.String()] {
			g.links = links
		}
	}
	return g
}

// sameLink reports whether u and v are in one order. systemd-resolved asks its links independently.
func (g *group) sameLink(u, v *upstream) bool {
	return g.links == nil || g.links[u.addr.String()] == g.links[v.addr.String()]
}

// before returns the upstreams whose responses count more than that of a.ups[i].
func (a *attempts) before(i int) (list []*upstream) {
	for _, v := range a.ups[:i] {
		if a.g.ordered && a.g.sameLink(v, a.ups[i]) {
			list = append(list, v)
		}
	}
	return list
}

// hold keeps u's response for winner. Neither u nor those behind it need to be asked any more.
func (a *attempts) hold(u *upstream, e *entry) {
	a.held[u] = e
	for _, v := range a.ups[slices.Index(a.ups, u):] {
		if a.g.sameLink(u, v) {
			a.spent[v] = true
		}
	}
}

// winner returns the response for the client, or nil. With patient, it waits for earlier upstreams.
func (a *attempts) winner(patient bool) *entry {
	mayAnswer := func(v *upstream) bool { return !a.ended[v] && !v.silent() }
	for i, u := range a.ups {
		e := a.held[u]
		if e == nil || patient && slices.ContainsFunc(a.before(i), mayAnswer) {
			continue
		}
		a.standIn(e, a.before(i))
		if e.rcode != dns.RcodeNameError || !a.otherLinkMayKnow(u) {
			return e
		}
		a.partial = e
	}
	return nil
}

// standIn keeps e from outlasting the failure of the upstreams that it replaces. It is cached only if they
// have long been dead, and then only until one returns.
func (a *attempts) standIn(e *entry, replaced []*upstream) {
	e.replaces = replaced
	for _, v := range replaced {
		if !a.ended[v] {
			v.unanswered(a.q, a.began)
			signal.Wake(a.f.silent)
		}
		if !v.dead(time.Now()) {
			e.life = 0
		}
	}
}

// superseded reports whether an upstream is back that e stands in for.
func (e *entry) superseded() bool {
	return slices.ContainsFunc(e.replaces, func(u *upstream) bool { return !u.silent() })
}

// otherLinkMayKnow takes u's NXDOMAIN as final for its link, and reports whether a responsive
// server of another link is left. systemd-resolved, too, takes the first success of any link.
func (a *attempts) otherLinkMayKnow(u *upstream) bool {
	if a.g.links == nil {
		return false
	}
	for _, v := range a.ups {
		if a.g.sameLink(u, v) {
			a.spent[v] = true
			delete(a.held, v)
		}
	}
	return len(a.held) > 0 || slices.ContainsFunc(a.ups, func(v *upstream) bool { return !a.spent[v] && !v.silent() })
}
