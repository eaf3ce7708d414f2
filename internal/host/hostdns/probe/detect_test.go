package probe

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

// TestOwner: mode auto depends on the program that writes resolv.conf.
func TestOwner(t *testing.T) {
	for host, want := range map[string]string{
		"plain": hostdns.ResolvConfFile, "absent": hostdns.ResolvConfFile, "resolved": hostdns.Resolved, "networkmanager": hostdns.NetworkManager,
		"resolvconf": hostdns.ResolvConf, "openresolv": hostdns.ResolvConf,
	} {
		b := hosttest.New(t)
		hosttest.Hosts[host](b)
		f, err := Look(b.Host)
		testutil.NoError(t, err)
		if f.Owner != want {
			t.Errorf("%s: mode %s because %s, want %s", host, f.Owner, f.Why, want)
		}
	}
	b := hosttest.New(t)
	b.Write(hostdns.ResolvConfPath, "nameserver 127.0.0.53\n")
	f, err := Look(b.Host)
	testutil.NoError(t, err)
	testutil.Equal(t, f.Owner, hostdns.Resolved)
	b.Link(hostdns.ResolvConfPath, "/nowhere")
	f, err = Look(b.Host)
	testutil.NoError(t, err)
	testutil.Equal(t, f.Owner, hostdns.ResolvConfFile)
	hosttest.Contains(t, f.Why, "/nowhere")
}
