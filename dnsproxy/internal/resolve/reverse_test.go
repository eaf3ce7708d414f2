package resolve

import (
	"net/netip"
	"testing"
)

func TestReverse_Names(t *testing.T) {
	for _, text := range []string{"10.0.0.1", "192.168.254.3", "2001:db8::42", "::1"} {
		want := netip.MustParseAddr(text)
		got, full, ok := reverseAddr(reverseName(want))
		if got != want || !full || !ok {
			t.Errorf("%s became %v", want, got)
		}
	}
}
