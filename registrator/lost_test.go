package registrator

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// isolated returns a registrator whose probes reach nothing.
func isolated(t *testing.T, dir, ip string) *Registrator {
	r := testRegistrator(t, func(c *Config) {
		c.DataDir, c.IP = dir, ip
		c.Probe = func(context.Context, string, string) (net.Conn, error) { return nil, syscall.EHOSTUNREACH }
	})
	testutil.NoError(t, r.loadOwned())
	return r
}

func hostHas(t *testing.T, r *Registrator, addrs ...string) {
	var own []netip.Addr
	for _, a := range addrs {
		own = append(own, netip.MustParseAddr(a))
	}
	r.findLost(t.Context(), func() []netip.Addr { return own })
}

func isLost(rec *record) bool {
	checks := rec.defs[0].Checks
	return len(checks) > 0 && strings.HasPrefix(checks[0].Output, problems.LostAddress)
}

// The agent starts again when the host moves, perhaps before it has examined the old address.
func TestLost_OutlastsTheAgentAndTheContainer(t *testing.T) {
	const old, next = "192.0.2.5", "192.0.2.6"
	dir := t.TempDir()
	r := isolated(t, dir, old)
	inspect(r, web("first", 1000))
	hostHas(t, r, old)
	testutil.NoError(t, (&ownedFile{dir: dir}).write(r.owned(), true))

	r = isolated(t, dir, old)
	r.state.forget(inspect(r, web("first", 1000)))
	rec, nat := inspect(r, web("second", 1001)), inspect(r, web("nat", 1002, "SERVICE_IP=192.0.2.7"))
	hostHas(t, r) // a sandbox
	testutil.Equal(t, isLost(rec), false)
	hostHas(t, r, next)
	testutil.Equal(t, []bool{isLost(rec), isLost(nat)}, []bool{true, false})
	testutil.NoError(t, (&ownedFile{dir: dir}).write(r.owned(), true))

	r = isolated(t, dir, old)
	rec = inspect(r, web("second", 1001))
	testutil.Equal(t, isLost(rec), true)
	hostHas(t, r, old)
	testutil.Equal(t, isLost(rec), false)
}

func TestLost_ANewSocketSettlesNoOtherContainer(t *testing.T) {
	r := isolated(t, t.TempDir(), "")
	other := inspect(r, web("other", 1000))
	hostHas(t, r, "192.0.2.1")
	other.defs = nil // settle would bring them back
	inspect(r, web("new", 1001))
	hostHas(t, r, "192.0.2.1")
	testutil.Equal(t, len(other.defs), 0)
}

func TestLost_OnlyALabelKeepsAStoppedContainerSaved(t *testing.T) {
	for label, saved := range map[string]bool{"SERVICE_IP=192.0.2.1": true, "SERVICE_NAME=web": false} {
		r := isolated(t, t.TempDir(), "")
		inspect(r, web("c", 1000, label))
		hostHas(t, r, "192.0.2.1")
		stopped := web("c", 1000, label)
		stopped.State.Running = false
		testutil.Equal(t, inspect(r, stopped).worthSaving(), saved)
	}
}

func TestLost_ASecondAddressLeavesAlone(t *testing.T) {
	const v4, v6 = "192.0.2.1", "2001:db8::1"
	for family, first := range map[string]string{"dual": v4, "prefer-ipv6": v6} {
		r := isolated(t, t.TempDir(), "")
		c := web("c", 1000, "SERVICE_ADDRESS_FAMILY="+family, "SERVICE_PORTLESS=true")
		c.Ports = nil
		rec := inspect(r, c)
		registered := func(addrs ...string) string {
			hostHas(t, r, addrs...)
			testutil.Equal(t, isLost(rec), false)
			tagged := rec.defs[0].TaggedAddresses
			return tagged["lan_ipv4"].Address + tagged["lan_ipv6"].Address
		}
		testutil.Equal(t, registered(first), v4+v6) // the host has never had the second
		testutil.Equal(t, registered(v4, v6), v4+v6)
		testutil.Equal(t, registered(first), first)
		testutil.Equal(t, registered(v4, v6), v4+v6)
	}
}
