package probe

import (
	"fmt"
	"net/netip"
	"testing"

	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/sockets"
	"berth/internal/testkit/testutil"
)

func TestSockets(t *testing.T) {
	b := hosttest.New(t)
	b.OnPort53()
	var got []string
	for _, s := range sockets.Listening(b.Root, 53) {
		got = append(got, fmt.Sprintf("%s %s %s", s.Network, s.Addr, OwnersOf(s)))
	}
	testutil.Equal(t, got, []string{
		"udp 127.0.0.1:53 berth (pid 42)",
		"udp 127.0.0.53:53 systemd-resolve (pid 43)",
		"udp [::1]:53 a process that is not visible from here (another container or user)",
		"tcp 127.0.0.1:53 berth (pid 42)",
		"tcp 127.0.0.53:53 systemd-resolve (pid 43)",
	})
}

func TestAnswers(t *testing.T) {
	for _, x := range []struct {
		listen, ask string
		want        bool
	}{
		{"0.0.0.0:53", "127.0.0.1:53", true}, {"[::]:53", "127.0.0.1:53", true}, {"[::]:53", "[::1]:53", true},
		{"0.0.0.0:53", "[::1]:53", false}, {"127.0.0.53:53", "127.0.0.1:53", false}, {"127.0.0.1:5353", "127.0.0.1:53", false},
	} {
		s := sockets.Socket{Addr: netip.MustParseAddrPort(x.listen)}
		if got := Answers(s, netip.MustParseAddrPort(x.ask)); got != x.want {
			t.Errorf("%s covers %s: %v", x.listen, x.ask, got)
		}
	}
}
