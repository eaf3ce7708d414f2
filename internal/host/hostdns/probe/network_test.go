package probe

import (
	"encoding/json"
	"net/netip"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestCutOff_OnlyWithoutAnyWayToTheHost(t *testing.T) {
	var e Engine
	testutil.NoError(t, json.Unmarshal([]byte(`[
		{"Name": "six", "Driver": "bridge", "EnableIPv4": false}, {"Name": "four", "Driver": "bridge", "EnableIPv4": true},
		{"Name": "old", "Driver": "bridge"}, {"Name": "inner", "Driver": "bridge", "EnableIPv4": true, "Internal": true},
		{"Name": "inner6", "Driver": "bridge", "EnableIPv4": false, "Internal": true},
		{"Name": "host", "Driver": "host", "EnableIPv4": false}, {"Name": "none", "Driver": "null", "EnableIPv4": false}]`), &e.networks))
	for name, networks := range map[string][]string{
		"cut1": {"six"}, "cut2": {"six", "inner"},
		"both": {"six", "four"}, "old": {"old"}, "inner": {"inner6"}, "host": {"host"}, "none": {"none"},
	} {
		c := Container{Name: name}
		c.NetworkSettings.Networks = map[string]struct{}{}
		for _, n := range networks {
			c.NetworkSettings.Networks[n] = struct{}{}
		}
		e.Containers = append(e.Containers, c)
	}
	testutil.Equal(t, ContainerNames(e.CutOff()), "cut1, cut2")
	testutil.Equal(t, e.BypassWarning(), "containers on the IPv6-only network six cannot reach this host's IPv4 addresses")
}

func TestBridgeName_ByItsAddress(t *testing.T) {
	var n Network
	testutil.NoError(t, json.Unmarshal([]byte(`{"Id": "0123456789abcdef", "IPAM": {"Config": [{"Subnet": "172.18.0.0/16"}]}}`), &n))
	b := hosttest.New(t)
	hosttest.WithAddrs(b, hostdns.Address{Interface: "eth0", Addr: netip.MustParseAddr("172.18.5.5")},
		hostdns.Address{Interface: "docker-01234567", Addr: netip.MustParseAddr("172.18.0.1")})
	testutil.Equal(t, n.BridgeName(b.Host), "br-0123456789ab")
	for _, name := range []string{"docker-01234567", "br-0123456789ab"} {
		b.Write("/sys/class/net/"+name+"/bridge/x", "")
		testutil.Equal(t, n.BridgeName(b.Host), name)
	}
}
