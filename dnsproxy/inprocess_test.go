package dnsproxy

import (
	"fmt"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestServer_Resolve(t *testing.T) {
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.node("six", "fd00::1")
	c.add("n1", "web", "", 80)
	s := start(t, c)
	for _, x := range []struct{ name, kind, want string }{
		{"web.service.consul", "", "{web.service.consul. A NOERROR [{web.service.consul. A 0 10.0.0.1}]} <nil>"},
		{"web.service.consul.", "srv", "{web.service.consul. SRV NOERROR [{web.service.consul. SRV 0 1 1 80 n1.node.dc1.consul.}]} <nil>"},
		{"six.node.consul", "", "{six.node.consul. AAAA NOERROR [{six.node.consul. AAAA 0 fd00::1}]} <nil>"},
		{"none.service.consul", "", "{none.service.consul. A NXDOMAIN []} <nil>"},
		{"10.0.0.1", "", "{1.0.0.10.in-addr.arpa. PTR NOERROR [{1.0.0.10.in-addr.arpa. PTR 0 n1.node.dc1.consul.}]} <nil>"},
		{"web.service.consul", "MOON", `{   []} "MOON" is no type of DNS records: use A, AAAA, SRV, TXT, PTR ...`},
		{"a..b", "", `{   []} "a..b" is no domain name`},
	} {
		got, err := s.Resolve(t.Context(), x.name, x.kind)
		testutil.Equal(t, fmt.Sprintf("{%s %s %s %v} %v", got.Name, got.Type, got.Status, got.Answers, err), x.want)
	}
}
