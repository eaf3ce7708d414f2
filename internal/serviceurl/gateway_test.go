package serviceurl

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestGateway_IsAdvisedWhenThePortsAllowNoURL(t *testing.T) {
	const (
		start = "For HTTP, the gateway gives a URL whatever the ports are: see docs/proxies.md#the-gateway."
		optIn = "For HTTP, add the tag gateway (SERVICE_TAGS), and call http://web.apps.internal"
	)
	tagged := func(e *entry, tags ...string) *entry {
		return with(e, func(s *berth.ServiceInstance) { s.Tags = tags })
	}
	random := func(tags ...string) *entry { return tagged(published(1, 2, 32768), tags...) }
	gateway := func(wildcard string) *entry {
		return with(at(2, "caddy", 80), func(s *berth.ServiceInstance) {
			s.Name, s.Meta[berth.MetaNames] = GatewayService, wildcard+" caddy.container"
		})
	}
	running := []*entry{gateway("*.apps.internal.")}
	failing := []*entry{checked(gateway("*.apps.internal."), "http", berth.StatusCritical, "refused")}
	for name, c := range map[string]struct {
		instances, gateways []*entry
		want                string
	}{
		"no gateway":        {[]*entry{random("gateway")}, nil, start},
		"a failing gateway": {[]*entry{random("gateway")}, failing, start},
		"not opted in":      {[]*entry{random()}, running, optIn},
		"opted in":          {[]*entry{random("blue", "Gateway")}, running, "http://web.apps.internal"},
		"another domain":    {[]*entry{random("gateway")}, []*entry{gateway("*.corp.lan.")}, "http://web.corp.lan"},
		"different ports":   {[]*entry{at(1, "a", 8081), at(2, "b", 8082)}, running, optIn},
		"a fixed port":      {[]*entry{published(1, 2, 8080)}, running, ""},
		"HTTPS":             {[]*entry{random("https")}, running, ""},
		"UDP":               {[]*entry{random("udp")}, running, ""},
	} {
		t.Run(name, func(t *testing.T) {
			clients := Explain(input(c.instances...).but(func(in *Input) { in.Proxies = proxiesIn(c.gateways...) })).Clients
			testutil.Equal(t, clients[len(clients)-1].Gateway, c.want)
		})
	}
}

func TestGateway_IsInTheCurlSnippet(t *testing.T) {
	in := input(with(published(1, 2, 32768), func(s *berth.ServiceInstance) { s.Tags = []string{"gateway"} }))
	in.Agent = &Agent{Resolver: true}
	in.Proxies = proxiesIn(with(at(2, "caddy", 80), func(s *berth.ServiceInstance) {
		s.Name, s.Meta[berth.MetaNames] = GatewayService, "*.apps.internal."
	}))
	testutil.Equal(t, Explain(in).Snippets[0].Text, "curl http://web.apps.internal")
}

func TestGateway_TheMissingTagIsNoted(t *testing.T) {
	gateway := with(at(2, "caddy", 80), func(s *berth.ServiceInstance) {
		s.Name, s.Meta[berth.MetaNames] = GatewayService, "*.apps.internal."
	})
	for name, c := range map[string]struct {
		tags     []string
		gateways []*entry
		notes    int
	}{
		"no tag":     {nil, []*entry{gateway}, 1},
		"opted in":   {[]string{"gateway"}, []*entry{gateway}, 0},
		"no gateway": {nil, nil, 0},
		"HTTPS":      {[]string{"https"}, []*entry{gateway}, 0},
	} {
		in := input(with(published(1, 2, 8080), func(s *berth.ServiceInstance) { s.Tags = c.tags }))
		in.Proxies = proxiesIn(c.gateways...)
		if notes := Explain(in).Notes; len(notes) != c.notes {
			t.Errorf("%s: got %q", name, notes)
		}
	}
}
