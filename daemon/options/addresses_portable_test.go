//go:build !linux || portable

package options

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestPortable_AClientLeavesPort53AndVirtualMachinesAlone(t *testing.T) {
	for _, root := range []bool{false, true} {
		src := sources(t, nil, "-data-dir", "/d")
		src.Host = host{low: root, addrs: []HostAddr{addr("en0", "10.1.2.3"), addr("bridge100", "192.168.64.1")}}
		c, err := Load(src)
		testutil.NoError(t, err)
		testutil.Equal(t, c.Addrs.Advertise.String(), "10.1.2.3")
		testutil.Equal(t, append(c.Addrs.DNS, c.Addrs.DNSOptional...), []string{"127.0.0.1:8600"})
		testutil.Equal(t, c.Addrs.DNSDenied, false) // that would be a warning
	}
}

func TestPortable_ATildeIsNoDirectory(t *testing.T) {
	if _, err := Load(sources(t, nil, "-data-dir=~/.berth")); err == nil || !strings.Contains(err.Error(), "full path") {
		t.Errorf("got %v", err)
	}
}
