package install

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

const ownConfig = "/srv/dockerd.json"

func withOwnConfig(t *testing.T) *hosttest.Bench {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	b.Write("/proc/1718/cmdline", "dockerd\x00--config-file\x00"+ownConfig+"\x00")
	b.Write(ownConfig, "{}")
	return b
}

func TestByHand_NamesTheValueAndThenAcceptsIt(t *testing.T) {
	const setting = `"dns": ["127.0.0.1"]`
	b := withOwnConfig(t)
	hosttest.WantError(t, installYes(b, Options{Docker: true}), setting, ownConfig)
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Said(), setting+" in "+ownConfig)

	b.Write(ownConfig, "{"+setting+"}")
	testutil.NoError(t, installYes(b, Options{Docker: true}))
	b.Gone(hostdns.DaemonJSON)
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	hosttest.Contains(t, b.Said(), `remove 127.0.0.1 from "dns" in `+ownConfig)
	testutil.Equal(t, b.Read(ownConfig), "{"+setting+"}")
}

func TestByHand_AdvisesNothingThatBreaksTheEngine(t *testing.T) {
	b := withOwnConfig(t)
	hosttest.WithMacvlan(b)
	testutil.NoError(t, installYes(b, Options{}))
	hosttest.Contains(t, b.Said(), "the macvlan network lan", "first give each of them --dns")

	b = withOwnConfig(t)
	b.Write("/proc/1718/cmdline", "dockerd\x00--config-file="+ownConfig+"\x00--dns=192.0.2.1\x00")
	hosttest.WantError(t, installYes(b, Options{}), "--dns", ownConfig)
}

func TestByHand_NotForALinkToTheUsualFile(t *testing.T) {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	testutil.NoError(t, installYes(b, Options{}))
	installed := b.Read(hostdns.DaemonJSON)
	b.Link("/etc/docker/link.json", "daemon.json")
	b.Write("/proc/1718/cmdline", "dockerd\x00--config-file=/etc/docker/link.json\x00")
	testutil.NoError(t, Reconcile(t.Context(), b.Host))
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), installed)
}
