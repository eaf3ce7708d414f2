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
	s := served{[]string{"example.com"}, []string{"*.apps.internal.", "a.example.com.", "shop.lan."}}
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

func TestWanted_TrustsNothing(t *testing.T) {
	b := hosttest.New(t)
	b.Write(hostdns.StandbyRules, `{"Domains": ["a\nb", ".", "", "a b", "~x", "--help", "ok.example"], "Hosts": [".", "a..", "*."]}`)
	got, err := Wanted(b.Host)
	testutil.NoError(t, err)
	testutil.Equal(t, got, []string{"ok.example"})

	b.Write("/secret", `{"Domains": ["secret"]}`)
	b.Link(hostdns.StandbyRules, b.Path("/secret"))
	hosttest.WantError(t, hosttest.ErrorOf(Wanted(b.Host)))
	b.Remove(hostdns.StandbyRules)
	testutil.NoError(t, syscall.Mkfifo(b.Path(hostdns.StandbyRules), 0o600))
	hosttest.WantError(t, hosttest.ErrorOf(Wanted(b.Host)))
}
