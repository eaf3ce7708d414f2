package routes

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestNext(t *testing.T) {
	for name, c := range map[string]struct{ domains, hosts, routed, added, links, want string }{
		"added":                     {domains: "example.com", hosts: "a.b.example.com", want: "example.com"},
		"removed":                   {routed: "example.com x.example.com lan", added: "example.com", want: "lan"},
		"search domain":             {hosts: "shop.lan *.apps.lan", links: "lan", want: "apps.lan lan"},
		"nobody competes":           {hosts: "shop.lan", links: "an corp"},
		"a link takes all":          {hosts: "shop.lan", links: ".", want: "shop.lan"},
		"below a VPN's domain":      {hosts: "shop.office.corp", links: "corp", want: "corp"},
		"a link's domain is longer": {domains: "example.com", hosts: "a.x.example.com", links: "x.example.com", want: "example.com x.example.com"},
		"gateway":                   {hosts: "*.apps.example.org", want: "apps.example.org"},
		"gateway below a link's":    {hosts: "*.apps.example.org", links: "example.org", want: "apps.example.org"},
		"the container has stopped": {routed: "lan", want: "lan"},
	} {
		t.Run(name, func(t *testing.T) {
			list := strings.Fields
			s := Served{list(c.domains), list(c.hosts)}
			got := s.Next(list(c.routed), list(c.added), list(c.links))
			testutil.Equal(t, strings.Join(got, " "), c.want)
			testutil.Equal(t, s.Next(got, s.Domains, list(c.links)), got)
		})
	}
}

func TestNext_IsBoundedAndComesToRest(t *testing.T) {
	var s Served
	for i := range 2 * Max {
		s.Hosts = append(s.Hosts, fmt.Sprintf("a.d%d.example", i))
	}
	got := s.Next([]string{"old.example"}, nil, nil)
	testutil.Equal(t, len(got), Max)
	testutil.Equal(t, s.Next(got, nil, nil), got)
}

func TestRead_TrustsNothing(t *testing.T) {
	b := hosttest.New(t)
	b.Write(hostdns.StandbyRules, `{"Domains": ["a\nDNS=10.6.6.6", ".", "", "a b", "~x", "ok.example"], "Hosts": ["x.a\nDNS=b.", ".", "a..", "*."]}`)
	s, err := Read(b.Host)
	testutil.NoError(t, err)
	testutil.Equal(t, s.Next(nil, nil, []string{"."}), []string{"ok.example"})

	b.Write("/secret", `{"Domains": ["secret"]}`)
	b.Link(hostdns.StandbyRules, b.Path("/secret"))
	hosttest.WantError(t, hosttest.ErrorOf(Read(b.Host)))
	b.Remove(hostdns.StandbyRules)
	testutil.NoError(t, syscall.Mkfifo(b.Path(hostdns.StandbyRules), 0o600))
	hosttest.WantError(t, hosttest.ErrorOf(Read(b.Host)))
}
