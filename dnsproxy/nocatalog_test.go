package dnsproxy

import (
	"testing"

	"berth/dnsproxy/dnstest"
)

type neverFilled struct{ View }

func (neverFilled) Synced() bool { return false }

// An agent that is out of its cluster must not be worse than none.
func TestTwin_SiteNamesWithoutACatalog(t *testing.T) {
	s, _ := withWildcard(t, "short.consul corp.example", func(c *Config, _ *dnstest.Upstream) {
		view := c.View
		c.View = func() View { return neverFilled{view()} }
	})
	for _, client := range []string{hostIP, inContainerIP} {
		expectFor(t, s, client, "A", "NXDOMAIN", "wiki.short.consul wiki.example.org.short.consul")
		expectFor(t, s, client, "A", wildcardIP, "wiki.corp.example")
		expectFor(t, s, client, "A", "SERVFAIL", "pay pay.service.consul pay.service.consul.short.consul pay.service.consul.corp.example")
	}
}
