package hostdns

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestResolvConfAsSaved(t *testing.T) {
	const text = "nameserver 10.0.0.1\n# spare\nnameserver 10.0.0.2\nsearch a.example b.example\n"
	testutil.AsSaved(t, text, func(t *testing.T, saved string) {
		s := parseStub([]byte(saved))
		testutil.Equal(t, joinAddrs(s.servers), "10.0.0.1 10.0.0.2")
		testutil.Equal(t, s.search, []string{"a.example", "b.example"})
		testutil.Equal(t, len(s.other), 0)
	})
}

func TestResolvedConfAsSaved(t *testing.T) {
	testutil.AsSaved(t, "[Resolve]\n# ours\nDNS = 10.0.0.1\n", func(t *testing.T, saved string) {
		b := newBench(t)
		b.write("/etc/systemd/resolved.conf", saved)
		testutil.Equal(t, b.resolvedSetting("DNS"), []string{"10.0.0.1"})
	})
}

func TestNsswitchAsSaved(t *testing.T) {
	testutil.AsSaved(t, "hosts: files dns\npasswd: files\n", func(t *testing.T, saved string) {
		b := newBench(t)
		b.write("/etc/nsswitch.conf", saved)
		d := &doctor{h: b.Host}
		d.nsswitch()
		d.plainText()
		testutil.Equal(t, len(d.out), 2)
		testutil.Equal(t, d.out[0].text, "/etc/nsswitch.conf: hosts: files dns")
		contains(t, d.out[1].text, "/etc/nsswitch.conf has a byte order mark")
	})
}

func TestDaemonJSONAsSaved(t *testing.T) {
	testutil.AsSaved(t, "{\n    \"dns\": [\"10.0.0.9\"]\n}\n", func(t *testing.T, saved string) {
		b := newBench(t)
		onBridge(b)
		b.write(daemonJSON, saved)
		testutil.NoError(t, b.install(Options{Mode: Docker}))
		contains(t, b.said(), "containers ask 10.0.0.9 so far")
		testutil.Equal(t, b.read(daemonJSON), "{\n    \"dns\": [\n        \"127.0.0.1\"\n    ]\n}\n")
		testutil.NoError(t, b.Uninstall(t.Context(), false, false))
		testutil.Equal(t, b.read(daemonJSON), saved)
	})
}
