package install

import (
	"errors"
	"os"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestDocker_AndBack(t *testing.T) {
	const before = "{\n    \"log-driver\": \"json-file\",\n    \"big\": 12345678901234567890,\n    \"dns\": [ \"10.0.0.9\" ]\n}\n"
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	b.Write(hostdns.DaemonJSON, before)
	testutil.NoError(t, installYes(b, Options{Mode: hostdns.Docker}))
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), "{\n    \"log-driver\": \"json-file\",\n    \"big\": 12345678901234567890,\n    \"dns\": [\n        \"127.0.0.1\"\n    ]\n}\n")
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), before)
}

// TestDocker_EditedSince: in a file that others have changed, only berth's value is removed.
func TestDocker_EditedSince(t *testing.T) {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	testutil.NoError(t, installYes(b, Options{Mode: hostdns.Docker}))
	b.Write(hostdns.DaemonJSON, `{"dns":["127.0.0.1"],"live-restore":true}`)
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), "{\n  \"live-restore\": true\n}\n")

	testutil.NoError(t, installYes(b, Options{Mode: hostdns.Docker}))
	b.Write(hostdns.DaemonJSON, `{"dns":["9.9.9.9"]}`)
	b.Said()
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	hosttest.Contains(t, b.Said(), "/dns was changed since; it stays")
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), `{"dns":["9.9.9.9"]}`)

	b.Remove(hostdns.DaemonJSON)
	testutil.NoError(t, installYes(b, Options{Mode: hostdns.Docker}))
	b.Remove(hostdns.DaemonJSON)
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
}

// TestDocker_Included: with an engine, containers ask berth too, unless the user refuses.
func TestDocker_Included(t *testing.T) {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	b.Write(hostdns.DaemonJSON, `{"live-restore":true}`)
	testutil.NoError(t, installYes(b, Options{NoDocker: true}))
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), `{"live-restore":true}`)
	hosttest.Contains(t, b.Said(), "Note: containers do not ask berth")
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))

	testutil.NoError(t, installYes(b, Options{}))
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), `{
  "live-restore": true,
  "dns": [
    "127.0.0.1"
  ]
}
`)
	hosttest.Contains(t, b.Said(), "at its next start", "only while an agent runs")
	testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), `{"live-restore":true}`)

	b.Addrs = func() []hostdns.Address { return nil } // the engine is there, but does not run
	testutil.NoError(t, os.MkdirAll(b.Path("/etc/docker"), 0o755))
	testutil.NoError(t, installYes(b, Options{DryRun: true, Alone: true}))
	hosttest.Contains(t, b.Said(), "ask 8.8.8.8: there is no docker0; start the engine")
}

// TestDocker_Refused: dockerd refuses the file, so everything is undone.
func TestDocker_Refused(t *testing.T) {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	b.Programs.Missing = nil
	b.Programs.Reply["dockerd --help"] = func([]string) (string, error) { return "  --validate  Validate daemon configuration and exit\n", nil }
	b.Programs.Reply["dockerd --validate"] = func([]string) (string, error) {
		return "", errors.New("the following directives don't match any configuration option: bogus")
	}
	b.Write(hostdns.DaemonJSON, `{"bogus":1}`)
	err := installYes(b, Options{})
	hosttest.WantError(t, err, "bogus", "as before")
	testutil.Equal(t, b.Read(hostdns.DaemonJSON), `{"bogus":1}`)
	testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
}

// TestDocker_OptionsOfTheEngine: dockerd does not start with dns both as an option and in daemon.json.
func TestDocker_OptionsOfTheEngine(t *testing.T) {
	for started, want := range map[string]string{
		"/usr/bin/dockerd\x00--dns\x008.8.8.8\x00":                                  "--dns",
		"dockerd\x00-H\x00fd://\x00--dns=8.8.8.8\x00":                               "--dns",
		"dockerd\x00--config-file=/etc/docker/daemon.json\x00--dns-search\x00x\x00": "",
		"python3\x00--dns\x008.8.8.8\x00":                                           "",
	} {
		b := hosttest.New(t)
		hosttest.OnBridge(b)
		b.Write("/proc/1718/cmdline", started)
		if want == "" {
			testutil.NoError(t, installYes(b, Options{}))
			continue
		}
		hosttest.WantError(t, installYes(b, Options{}), want, "--no-docker")
		testutil.Equal(t, b.Read(hostdns.ResolvConfPath), hosttest.Corporate)
		testutil.NoError(t, installYes(b, Options{NoDocker: true}))
	}
}
