package hostdns

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestDifferences_OnlyBerthsValuesOfDaemonJSON(t *testing.T) {
	b := newBench(t)
	onBridge(b)
	testutil.NoError(t, b.install(Options{Mode: Docker}))
	r, err := b.loadRecord()
	testutil.NoError(t, err)
	installed := b.read(daemonJSON)
	for text, want := range map[string]string{
		strings.Replace(installed, "{", `{"log-driver": "local",`, 1): "",
		`{"dns": ["192.0.2.53"]}`:                                     daemonJSON + " was changed since, in dns",
		`{}`:                                                          daemonJSON + " was changed since, in dns",
		`{`:                                                           daemonJSON + " was changed since",
	} {
		b.write(daemonJSON, text)
		testutil.Equal(t, strings.Join(b.differences(r), "; "), want)

		hijacked := false
		w := &watcher{h: b.Host, path: b.path(stateFile), seen: map[string]string{}, report: func(Hijack) { hijacked = true }}
		w.check()
		testutil.Equal(t, hijacked, want != "")
	}
}
