package main

import (
	"os"
	"path/filepath"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestHostStatus_ShowsTheConfiguredUpstreams(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "dnsmasq.conf")
	testutil.NoError(t, os.WriteFile(conf, []byte("no-resolv\nserver=127.0.0.9#5353\n"), 0o600))
	a := startLive(t, "-recursor", "127.0.0.8:5353", "-dnsmasq-conf", conf)
	a.run("host", "status").mustSay(t, 0, "from its configuration: 127.0.0.8:5353, 127.0.0.9#5353")
}
