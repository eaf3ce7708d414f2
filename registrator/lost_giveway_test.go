package registrator

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestGiveWay_ALostAddress(t *testing.T) {
	const old, next = "192.0.2.5", "192.0.2.6"
	for want, change := range map[string]func(node *string, floats *bool){
		next: func(node *string, _ *bool) { *node = next },
		old:  func(_ *string, floats *bool) { *floats = true },
	} {
		node, floats := old, false
		r := testRegistrator(t, func(c *Config) {
			c.NodeAddress = func() netip.Addr { return netip.MustParseAddr(node) }
			c.Probe = func(context.Context, string, string) (net.Conn, error) {
				if !floats {
					return nil, syscall.EHOSTUNREACH
				}
				conn, _ := net.Pipe()
				return conn, nil
			}
		})
		rec := inspect(r, web("web", 1000))
		hostHas(t, r, old)
		hostHas(t, r, next)
		testutil.Equal(t, isLost(rec), true)

		change(&node, &floats)
		r.state.rebuildAll(time.Now())
		hostHas(t, r, next)
		testutil.Equal(t, isLost(rec), false)
		testutil.Equal(t, rec.defs[0].Address, want)
	}
}

// The host cannot dial its gateway's address, so only the steps of the remedy tell that from a loss.
func TestGiveWay_AnAddressThatHasMovedToANATGateway(t *testing.T) {
	const public, private, label = "192.0.2.5", "192.0.2.6", "SERVICE_IP=192.0.2.5"
	dir := t.TempDir()
	r := isolated(t, dir, "")
	restart := func() {
		testutil.NoError(t, (&ownedFile{dir: dir}).write(r.owned(), true))
		r = isolated(t, dir, "")
	}
	inspect(r, web("first", 1000, label))
	hostHas(t, r, public)
	restart()
	r.state.forget(inspect(r, web("first", 1000, label)))
	rec := inspect(r, web("recreated", 1000, label))
	hostHas(t, r, private)
	testutil.Equal(t, isLost(rec), true)
	testutil.Equal(t, strings.Contains(rec.defs[0].Checks[0].Output, "remove the containers that use it, restart the agent"), true)

	r.state.forget(rec)
	restart()
	rec = inspect(r, web("last", 1000, label))
	hostHas(t, r, private)
	testutil.Equal(t, isLost(rec), false)
	testutil.Equal(t, rec.defs[0].Address, public)
}
