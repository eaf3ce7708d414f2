package sim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"berth"
	"berth/agent"
	"berth/dnsproxy"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store"
)

// Each host has these names in proxy labels.
const (
	provenName = "wiki.example.com"      // only the servers' proxies serve it
	freeName   = "new.example.com"       // no proxy serves it, and nothing else
	takenName  = "blog.apps.example.com" // no proxy serves it, but a wildcard does, at wildcardAddress

	wildcardAddress = "192.0.2.1"
)

// wireNames registers the host's names, and returns a DNS server without sockets. The instances stay when the domain
// stops reading labels, as those of a dead host would.
func (h *host) wireNames(local *agent.Agent) *dnsproxy.Server {
	defs := []berth.ServiceDefinition{
		{Name: "apps", Address: wildcardAddress, Port: 443, Meta: map[string]string{berth.MetaNames: "*.apps.example.com."}},
	}
	for _, name := range []string{provenName, freeName, takenName} {
		meta := map[string]string{proxied.MetaScheme: "https", proxied.MetaProof: string(proxied.Unserved)}
		if name == provenName && h.server() {
			meta = map[string]string{proxied.MetaScheme: "https", berth.MetaNames: name + "."}
		}
		defs = append(defs, berth.ServiceDefinition{Name: name, Port: 443, Meta: meta})
	}
	testutil.NoError(h.dc.t, local.Replace(berth.SourceDocker, defs))
	s := h.Store
	dns, err := dnsproxy.New(dnsproxy.Config{
		Logger: h.config().Logger, Datacenter: h.dc.name,
		View:    func() dnsproxy.View { return s.View() },
		Domains: func() []domains.Domain { return s.View().Domains() }, DomainsKnown: store.NewQueries(s).Known,
	})
	testutil.NoError(h.dc.t, err)
	s.OnChange(dns.CatalogChanged)
	dns.CatalogChanged([]berth.Change{{All: true}})
	return dns
}

// setDomain is `berth domain add` at a host, with or without -proxy-labels.
func (h *host) setDomain(labels bool) error {
	_, err := h.call(h.dc.t.Context(), http.MethodPut, "/v1/domain/example.com", fmt.Sprintf(`{"ProxyLabels": %v}`, labels))
	return err
}

// changeDomain overlaps a step and its faults, so the change may be lost.
func (s *schedule) changeDomain(dc *datacenter, seed uint64) {
	h := dc.members[seed%uint64(len(dc.members))]
	dc.load.clients.Go(func() { _ = h.setDomain(seed>>8%3 > 0) })
}

func (h *host) resolve(name string) []string {
	r, err := h.process.Load().dns.Resolve(h.dc.t.Context(), name, "A")
	testutil.NoError(h.dc.t, err)
	return plain.Each(r.Answers, func(record berth.DNSRecord) string { return record.Data })
}

// checkProposals fails if a proposal displaces the wildcard while that has a healthy instance.
func (s *schedule) checkProposals() {
	for _, h := range those(s.members(), (*host).Running) {
		view := h.View()
		works := slices.ContainsFunc(view.Service("apps"), func(e *berth.HealthEntry) bool { return e.Status() == berth.StatusPassing })
		got := h.resolve(takenName)
		if works && len(got) > 0 && got[0] != wildcardAddress && view.Index() == h.View().Index() {
			s.t.Fatalf("%s: %s resolves %s to %s", s.now(), h, takenName, got)
		}
	}
}

// resolvesNames returns nil if the host's DNS agrees with the leader's domains.
func resolvesNames(h *host) error {
	var servers, all []string
	if domains.Proxied(h.dc.leader().View().Domains(), provenName) {
		address := func(m *host) string { return m.IP }
		servers, all = plain.Each(h.dc.servers(), address), plain.Each(h.dc.members, address)
	}
	return errors.Join(same(provenName, h.resolve(provenName), servers), same(freeName, h.resolve(freeName), all),
		same(takenName, h.resolve(takenName), []string{wildcardAddress}))
}

// addAndUndoDomain comes after the faults. Both must reach every host's DNS.
func (s *schedule) addAndUndoDomain(dc *datacenter) {
	for _, labels := range []bool{true, false} {
		s.await("change the domain", func() error { return dc.leader().setDomain(labels) })
		for _, h := range dc.members {
			s.await("follow the domain at "+h.String(), func() error { return resolvesNames(h) })
		}
	}
}
