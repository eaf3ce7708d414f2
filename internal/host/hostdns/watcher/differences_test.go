package watcher

import (
	"strings"
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

func TestDifferences_OnlyBerthsValuesOfDaemonJSON(t *testing.T) {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	testutil.NoError(t, installYes(b, install.Options{Mode: hostdns.Docker}))
	r, err := record.Load(b.Host)
	testutil.NoError(t, err)
	installed := b.Read(hostdns.DaemonJSON)
	for text, want := range map[string]string{
		strings.Replace(installed, "{", `{"log-driver": "local",`, 1): "",
		`{"dns": ["192.0.2.53"]}`:                                     hostdns.DaemonJSON + " was changed since, in dns",
		`{}`:                                                          hostdns.DaemonJSON + " was changed since, in dns",
		`{`:                                                           hostdns.DaemonJSON + " was changed since",
	} {
		b.Write(hostdns.DaemonJSON, text)
		testutil.Equal(t, strings.Join(record.Differences(b.Host, r), "; "), want)

		hijacked := false
		w := &reporter{h: b.Host, path: b.Path(hostdns.RecordFile), seen: map[string]string{}, report: func(Hijack) { hijacked = true }}
		w.check()
		testutil.Equal(t, hijacked, want != "")
	}
}
