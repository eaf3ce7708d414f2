package sockets_test

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"berth/internal/host/sockets"
	"berth/internal/testkit/testutil"
)

func TestDrops_CountsOnlyTheGivenSocket(t *testing.T) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	testutil.NoError(t, err)
	defer func() { testutil.NoError(t, conn.Close()) }()
	testutil.NoError(t, conn.SetReadBuffer(1))
	addr := netip.MustParseAddrPort(conn.LocalAddr().String())
	testutil.Equal(t, sockets.Drops(map[netip.AddrPort]bool{addr: true}), uint64(0))
	testutil.Eventually(t, time.Minute, time.Millisecond, func() error {
		_, err := conn.WriteToUDPAddrPort(make([]byte, 1400), addr)
		testutil.NoError(t, err)
		if sockets.Drops(map[netip.AddrPort]bool{addr: true}) == 0 {
			return errors.New("no drop is counted")
		}
		return nil
	})
	other := netip.AddrPortFrom(addr.Addr().Next(), addr.Port())
	testutil.Equal(t, sockets.Drops(map[netip.AddrPort]bool{other: true}), uint64(0))
}
