package dnsproxy

import (
	"bytes"
	"time"

	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// lanTimeout is how long a client waits for the LAN's upstreams before it gets the local answer.
// It allows for a second upstream, and is below the 2 s that `host install` gives to libc.
const lanTimeout = 1500 * time.Millisecond

// askLAN plans a name that public DNS must not see: a single label or a private reverse name.
// local is the answer if no upstream knows it, or if strict forbids asking.
func (b *build) askLAN(q *wire.Query, strict bool, local *response.Response) plan {
	rule, ok := b.set.site.privateRule(q.Name())
	if !ok || strict || q.Type == dns.TypeANY {
		return plan{answer: local}
	}
	p := b.forward(q, rule)
	if p.route != nil {
		p.fallback, p.route.Wait = local, lanTimeout
	}
	return p
}

// orElse plans the site's answer, or else that of the catalog.
func (p plan) orElse(catalog plan) plan {
	switch {
	case p.route != nil:
		p.fallback, p.route.Wait = catalog.answer, lanTimeout
	case p.answer != nil && p.answer.Count() == 0:
		return catalog
	}
	return p
}

// mayJoinCatalog reports whether a service may have got the name since it was forwarded. The
// catalog then comes before the forwarder's cache.
func mayJoinCatalog(q *wire.Query) bool {
	return q.Labels == 1 || bytes.HasSuffix(q.Name(), []byte("\x04arpa\x00"))
}
