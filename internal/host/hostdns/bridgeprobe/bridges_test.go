package bridgeprobe

import (
	"net/netip"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestFreeAddr_IsNobodyElses(t *testing.T) {
	taken := []netip.Addr{netip.MustParseAddr("10.0.0.253"), netip.MustParseAddr("10.0.0.2")}
	for gateway, want := range map[string]string{
		"172.17.0.1/16": "172.17.255.254", "10.0.0.254/24": "10.0.0.252", "10.0.0.1/30": "", "10.0.0.1/32": "",
	} {
		ip, ok := bridge{gateway: netip.MustParsePrefix(gateway), taken: taken}.freeAddr()
		text, _ := ip.MarshalText()
		testutil.Equal(t, string(text), want)
		testutil.Equal(t, ok, want != "")
	}
}
