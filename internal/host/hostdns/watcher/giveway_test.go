package watcher

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/record"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/internal/version"
)

func TestGiveWay_AFailedUpdateIsRepeatedAndHoldsUpNoRepair(t *testing.T) {
	w := newWatched(t, plainHost, install.Options{})
	older := w.record()
	older.Release = ""
	testutil.NoError(t, record.Save(w.Host, older))
	agent := w.Programs.Reply["systemctl show"]
	delete(w.Programs.Reply, "systemctl show")
	for range 20 {
		w.pass(24 * time.Hour)
	}
	hosttest.Contains(t, w.Said(), "updating the installation failed")
	testutil.Equal(t, w.record().Release, "")

	w.Programs.Reply["systemctl show"] = agent
	w.overwrite(lease)
	w.has("10.5.5.5", "new.example")
	w.pass(48 * time.Hour)
	testutil.Equal(t, w.record().Release, version.Number())
}

func TestGiveWay_RoutesAreSetAgainWithoutANewName(t *testing.T) {
	const setRoutes = "resolvectl domain veth-berth ~shop.lan"
	w := newWatched(t, hosttest.HostResolved, install.Options{})
	ran := func(after time.Duration) string {
		w.Programs.Ran = nil
		w.pass(after)
		return fmt.Sprint(w.Programs.Ran)
	}
	w.Write(hostdns.StandbyRules, `{"Hosts": ["shop.lan."]}`)
	w.Programs.Reply["ip link add"] = func([]string) (string, error) { return "", errors.New("busy") }
	hosttest.Contains(t, ran(poll), "ip link add")
	delete(w.Programs.Reply, "ip link add")
	hosttest.Contains(t, ran(poll), setRoutes)
	testutil.Equal(t, ran(poll), "[]")

	restarted := time.Now().Add(time.Hour) // resolved writes its files again
	testutil.NoError(t, os.Chtimes(w.Path(filepath.Dir(hostdns.ResolvedReal)), restarted, restarted))
	hosttest.Contains(t, ran(poll), setRoutes)
}

func TestGiveWay_BerthGoesInFrontOfTailscaleOnceNoContainerQueriesIt(t *testing.T) {
	testutil.Offline(t, func(t *testing.T) {
		const container = "/run/docker/runtime-runc/moby/0123" // without an engine to ask, it may query Tailscale
		w := newWatched(t, hosttest.Hosts["resolvconf"], install.Options{NoDocker: true})
		up := func() { w.Write(hostdns.TailscaleRecord, "nameserver 100.100.100.100\n") }
		w.Programs.Reply["tailscale set --accept-dns=true"] = func([]string) (string, error) { up(); return "", nil }
		w.Programs.Reply["tailscale set --accept-dns=false"] = func([]string) (string, error) { return "", os.Remove(w.Path(hostdns.TailscaleRecord)) }
		up()
		w.Write(container, "")
		const longestPause = 30 * time.Hour // a day, and the backoff's quarter
		for range 20 {
			w.pass(longestPause)
		}
		hosttest.Contains(t, w.Said(), install.ErrHeldBehind.Error())
		w.Gone(hostdns.ResolvconfHead)

		w.Remove(container)
		w.pass(longestPause)
		hosttest.Contains(t, w.Read(hostdns.ResolvconfHead), "nameserver 127.0.0.1")
	})
}

func TestGiveWay_UnderLinkANameGetsItsRouteOnceTheUpstreamLacksIt(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has the stub's loopback address")
	}
	const setRoutes = "resolvectl domain veth-berth ~shop.lan"
	w := newWatched(t, hosttest.HostResolved, install.Options{})
	r := w.record()
	r.Changes = append(r.Changes, record.Change{Path: hostdns.LinkUnit})
	w.Write(hostdns.StandbyRules, fmt.Sprintf(`{"Addrs": ["%s:53"], "Hosts": ["shop.lan."]}`, hostdns.LinkAddr))

	var rcode atomic.Int32
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(hostdns.StubListener, w.Port)))
	testutil.NoError(t, err)
	defer signal.Start(t.Context(), func(ctx context.Context) {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
		for packet := make([]byte, 512); ; {
			n, from, err := conn.ReadFromUDP(packet)
			if err != nil {
				return
			}
			packet[2], packet[3] = packet[2]|0x80, byte(rcode.Load()) // the query becomes its response
			_, _ = conn.WriteToUDP(packet[:n], from)
		}
	})()
	routed := func(after time.Duration) bool {
		w.Programs.Ran, w.now = nil, w.now.Add(after)
		testutil.NoError(t, w.keeper.keepRoutes(t.Context(), r))
		return slices.Contains(w.Programs.Ran, setRoutes)
	}
	w.now = w.now.Truncate(time.Minute)
	testutil.Equal(t, routed(0), false)
	rcode.Store(int32(dnsmessage.RCodeNameError))
	testutil.Equal(t, routed(poll), false)
	testutil.Equal(t, routed(time.Minute), true)
}
