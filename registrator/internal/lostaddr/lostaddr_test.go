package lostaddr

import (
	"context"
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
		left          bool
		err           error
		dialled, lost bool
	}{
		"nobody has it":          {proto: "tcp", left: true, err: syscall.EHOSTUNREACH, dialled: true, lost: true},
		"a stranger has it":      {proto: "tcp", left: true, err: syscall.ECONNREFUSED, dialled: true, lost: true},
		"floating":               {proto: "tcp", left: true, dialled: true},
		"NAT":                    {proto: "tcp", err: syscall.EHOSTUNREACH},
		"silence":                {proto: "tcp", left: true, err: context.DeadlineExceeded, dialled: true, lost: true},
		"UDP":                    {proto: "udp", left: true, err: syscall.EHOSTUNREACH, dialled: true, lost: true},
		"floating UDP":           {proto: "udp", left: true, err: syscall.ECONNREFUSED, dialled: true},
		"floating UDP, filtered": {proto: "udp", left: true, err: context.DeadlineExceeded, dialled: true},
	} {
		t.Run(name, func(t *testing.T) {
			at, dialled := labels.Socket{IP: old, Port: labels.Port{Number: 80, Proto: c.proto}}, false
			dial := func(string) error {
				dialled = true
				return c.err
			}
			output := Examine(map[labels.Socket]bool{at: c.left}, dial, other.String)[at]
			testutil.Equal(t, strings.Contains(output, "lost 192.0.2.5 and has 192.0.2.6: correct PRIVATE_IP"), c.lost)
			testutil.Equal(t, dialled, c.dialled)
		})
	}
}
