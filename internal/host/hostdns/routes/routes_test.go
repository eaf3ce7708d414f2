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

func TestRoutes(t *testing.T) {
	s := served{Domains: []string{"example.com"}, Hosts: []string{"*.apps.internal.", "a.example.com.", "shop.lan."}}
	testutil.Equal(t, strings.Join(s.routes([]string{"an", "lan", "corp"}), " "), "a.example.com apps.internal example.com lan shop.lan")
}

func TestRoutes_AtTheLimitEachNameStillHasOne(t *testing.T) {
	var s served
	for i := range 2 * Max {
		s.Hosts = append(s.Hosts, fmt.Sprintf("a%d.lan.", i))
	}
	s.Hosts = append(s.Hosts, "z.example.org.")
	testutil.Equal(t, s.routes([]string{"lan"})[Max-2:], []string{"lan", "z.example.org"})
}

func TestRead_TrustsNothing(t *testing.T) {
	b := hosttest.New(t)
	b.Write(hostdns.StandbyRules, `{"Domains": ["a\nb", ".", "", "a b", "~x", "--help", "ok.example"], "Hosts": [".", "a..", "*."]}`)
	got, err := read(b.Host)
	testutil.NoError(t, err)
	testutil.Equal(t, got.routes(nil), []string{"ok.example"})

	b.Write("/secret", `{"Domains": ["secret"]}`)
	b.Link(hostdns.StandbyRules, b.Path("/secret"))
	hosttest.WantError(t, hosttest.ErrorOf(read(b.Host)))
	b.Remove(hostdns.StandbyRules)
	testutil.NoError(t, syscall.Mkfifo(b.Path(hostdns.StandbyRules), 0o600))
	hosttest.WantError(t, hosttest.ErrorOf(read(b.Host)))
}

func TestMissing(t *testing.T) {
	b := hosttest.New(t)
	b.Write(hostdns.StandbyRules, `{"Hosts": ["*.apps.internal.", "a.example.com.", "a.office.example.com.", "a.corp.", "shop.lan.", "a b"]}`)
	got := Missing(b.Host, []string{"apps.internal", "example.com", "corp"}, []string{"office.example.com", "corp"})
	testutil.Equal(t, got, []string{"a.office.example.com", "shop.lan"})
}
