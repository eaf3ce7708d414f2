package install

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/testkit/testutil"
)

func TestDaemonJSONAsSaved(t *testing.T) {
	testutil.AsSaved(t, "{\n    \"dns\": [\"10.0.0.9\"]\n}\n", func(t *testing.T, saved string) {
		b := hosttest.New(t)
		hosttest.OnBridge(b)
		b.Write(hostdns.DaemonJSON, saved)
		testutil.NoError(t, installYes(b, Options{Mode: hostdns.Docker}))
		hosttest.Contains(t, b.Said(), "containers ask 10.0.0.9 so far")
		testutil.Equal(t, b.Read(hostdns.DaemonJSON), "{\n    \"dns\": [\n        \"127.0.0.1\"\n    ]\n}\n")
		testutil.NoError(t, Uninstall(t.Context(), b.Host, false, false))
		testutil.Equal(t, b.Read(hostdns.DaemonJSON), saved)
	})
}
