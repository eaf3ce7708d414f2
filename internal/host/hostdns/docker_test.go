package hostdns

import (
	"errors"
	"net/netip"
	"os"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// testBridge is an address for containers.
var testBridge = netip.MustParseAddr("172.17.0.1")

// onBridge gives docker0 the address of the fake DNS server.
func onBridge(b *bench) {
	b.Addrs = func() []Address { return []Address{{"docker0", b.dns.addr.Addr()}} }
}

func TestDocker_AndBack(t *testing.T) {
	const before = "{\n    \"log-driver\": \"json-file\",\n    \"big\": 12345678901234567890,\n    \"dns\": [ \"10.0.0.9\" ]\n}\n"
	b := newBench(t)
	onBridge(b)
	b.write(daemonJSON, before)
	testutil.NoError(t, b.install(Options{Mode: Docker}))
	testutil.Equal(t, b.read(daemonJSON), "{\n    \"log-driver\": \"json-file\",\n    \"big\": 12345678901234567890,\n    \"dns\": [\n        \"127.0.0.1\"\n    ]\n}\n")
	testutil.Equal(t, b.read(resolvConf), corporate)
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
	testutil.Equal(t, b.read(daemonJSON), before)
}

// TestDocker_EditedSince: in a file that others have changed, only berth's value is removed.
func TestDocker_EditedSince(t *testing.T) {
	b := newBench(t)
	onBridge(b)
	testutil.NoError(t, b.install(Options{Mode: Docker}))
	b.write(daemonJSON, `{"dns":["127.0.0.1"],"live-restore":true}`)
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
	testutil.Equal(t, b.read(daemonJSON), "{\n  \"live-restore\": true\n}\n")

	testutil.NoError(t, b.install(Options{Mode: Docker}))
	b.write(daemonJSON, `{"dns":["9.9.9.9"]}`)
	b.said()
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
	contains(t, b.said(), "/dns was changed since; it stays")
	testutil.Equal(t, b.read(daemonJSON), `{"dns":["9.9.9.9"]}`)

	os.Remove(b.path(daemonJSON))
	testutil.NoError(t, b.install(Options{Mode: Docker}))
	os.Remove(b.path(daemonJSON))
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
}

// TestDocker_Included: with an engine, containers ask berth too, unless the user refuses.
func TestDocker_Included(t *testing.T) {
	b := newBench(t)
	onBridge(b)
	b.write(daemonJSON, `{"live-restore":true}`)
	testutil.NoError(t, b.install(Options{NoDocker: true}))
	testutil.Equal(t, b.read(daemonJSON), `{"live-restore":true}`)
	contains(t, b.said(), "Note: containers do not ask berth")
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))

	testutil.NoError(t, b.install(Options{}))
	testutil.Equal(t, b.read(daemonJSON), `{
  "live-restore": true,
  "dns": [
    "127.0.0.1"
  ]
}
`)
	contains(t, b.said(), "restart dockerd yourself", "live-restore is on", "only while an agent runs")
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
	testutil.Equal(t, b.read(daemonJSON), `{"live-restore":true}`)

	b.Addrs = func() []Address { return nil } // the engine is there, but does not run
	testutil.NoError(t, os.MkdirAll(b.path("/etc/docker"), 0o755))
	testutil.NoError(t, b.install(Options{DryRun: true, Alone: true}))
	contains(t, b.said(), "ask 8.8.8.8: there is no docker0; start the engine")
}

// TestDocker_Refused: dockerd refuses the file, so everything is undone.
func TestDocker_Refused(t *testing.T) {
	b := newBench(t)
	onBridge(b)
	b.runner.missing = nil
	b.runner.reply["dockerd --help"] = func([]string) (string, error) { return "  --validate  Validate daemon configuration and exit\n", nil }
	b.runner.reply["dockerd --validate"] = func([]string) (string, error) {
		return "", errors.New("the following directives don't match any configuration option: bogus")
	}
	b.write(daemonJSON, `{"bogus":1}`)
	err := b.install(Options{})
	wantError(t, err, "bogus", "as before")
	testutil.Equal(t, b.read(daemonJSON), `{"bogus":1}`)
	testutil.Equal(t, b.read(resolvConf), corporate)
}

// TestDocker_OptionsOfTheEngine: dockerd does not start with dns both as an option and in daemon.json.
func TestDocker_OptionsOfTheEngine(t *testing.T) {
	for started, want := range map[string]string{
		"/usr/bin/dockerd\x00--dns\x008.8.8.8\x00":                                  "--dns",
		"dockerd\x00-H\x00fd://\x00--dns=8.8.8.8\x00":                               "--dns",
		"dockerd\x00--config-file\x00/var/snap/docker/daemon.json\x00":              "/var/snap/docker/daemon.json",
		"dockerd\x00--config-file=/etc/docker/daemon.json\x00--dns-search\x00x\x00": "",
		"python3\x00--dns\x008.8.8.8\x00":                                           "",
	} {
		b := newBench(t)
		onBridge(b)
		b.write("/proc/1718/cmdline", started)
		if want == "" {
			testutil.NoError(t, b.install(Options{}))
			continue
		}
		wantError(t, b.install(Options{}), want, "--no-docker")
		testutil.Equal(t, b.read(resolvConf), corporate)
		testutil.NoError(t, b.install(Options{NoDocker: true}))
	}
}

func TestDocker_AwaitsRestart(t *testing.T) {
	b := newBench(t)
	onBridge(b)
	start := func(afterInstall time.Duration) {
		b.write(dockerPIDFile, "1")
		testutil.NoError(t, os.Chtimes(b.path(dockerPIDFile), time.Time{}, b.Now().Add(afterInstall)))
	}
	start(-time.Hour)
	testutil.Equal(t, b.DockerAwaitsRestart(), false)
	testutil.NoError(t, b.install(Options{Mode: Docker}))
	testutil.Equal(t, b.DockerAwaitsRestart(), true)
	start(time.Second)
	testutil.Equal(t, b.DockerAwaitsRestart(), false)

	// daemon.json has named berth all along.
	testutil.NoError(t, b.Uninstall(t.Context(), false, false))
	b.write(daemonJSON, `{"dns":["127.0.0.1"]}`)
	start(-time.Hour)
	testutil.NoError(t, b.install(Options{Mode: Docker}))
	testutil.Equal(t, b.DockerAwaitsRestart(), false)
}
