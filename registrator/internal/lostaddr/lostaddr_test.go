package lostaddr

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/registrator/labels"
)

func TestExamine(t *testing.T) {
	old, other := netip.MustParseAddr("192.0.2.5"), netip.MustParseAddr("192.0.2.6")
	for name, c := range map[string]struct {
		proto         string
		bound, had    bool
		err           error
		dialled, lost bool
	}{
		"bound":                   {proto: "tcp", bound: true, err: syscall.EHOSTUNREACH, dialled: true, lost: true},
		"a stranger has it":       {proto: "tcp", bound: true, err: syscall.ECONNREFUSED, dialled: true, lost: true},
		"floating":                {proto: "tcp", bound: true, had: true, dialled: true},
		"NAT":                     {proto: "tcp", err: syscall.EHOSTUNREACH},
		"a label's, once our own": {proto: "tcp", had: true, err: context.DeadlineExceeded, dialled: true, lost: true},
		"UDP":                     {proto: "udp", bound: true, err: syscall.EHOSTUNREACH, dialled: true, lost: true},
		"floating UDP":            {proto: "udp", bound: true, err: syscall.ECONNREFUSED, dialled: true},
		"floating UDP, filtered":  {proto: "udp", bound: true, err: context.DeadlineExceeded, dialled: true},
	} {
		t.Run(name, func(t *testing.T) {
			held.Clear()
			at, dialled := labels.Socket{IP: old, Port: labels.Port{Number: 80, Proto: c.proto}}, false
			dial := func(context.Context, string, string) (net.Conn, error) {
				dialled = true
				conn, _ := net.Pipe()
				return conn, c.err
			}
			outputWith := func(addrs ...netip.Addr) string {
				return Host{addrs, other.String, dial}.Examine(t.Context(), map[labels.Socket]bool{at: c.bound})[at]
			}
			if c.had {
				testutil.Equal(t, outputWith(old), "")
			}
			testutil.Equal(t, strings.Contains(outputWith(other), "lost 192.0.2.5 and has 192.0.2.6: correct PRIVATE_IP"), c.lost)
			testutil.Equal(t, dialled, c.dialled)
			testutil.Equal(t, outputWith(), "")
			testutil.Equal(t, outputWith(other, old), "")
		})
	}
}
