package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testutil"
)

func TestValidate_DnsmasqConf(t *testing.T) {
	dir := t.TempDir()
	conf, own := filepath.Join(dir, "dnsmasq.conf"), filepath.Join(dir, "own.yaml")
	testutil.NoError(t, os.WriteFile(conf, []byte("no-hosts\nserver=/disco/127.0.0.1#8600\n"), 0o600))
	testutil.NoError(t, os.WriteFile(own, []byte("domain: disco\n"), 0o600))
	for _, c := range []struct {
		args   []string
		status int
		stderr string
	}{
		{[]string{"-dnsmasq-conf", conf}, 0, "dnsmasq.conf:2: server: 127.0.0.1#8600 is berth itself"},
		{[]string{own, "-dnsmasq-conf", conf}, 0, ""},
		{[]string{"-dnsmasq-conf", own}, 1, `own.yaml:1: unknown directive "domain: disco"`},
		{[]string{"-dnsmasq-conf", conf + "x"}, 1, "no such file"},
		{[]string{conf}, 1, "run: berth validate -dnsmasq-conf " + conf},
	} {
		r := berthCommand(t, nil, "", append([]string{"validate"}, c.args...)...)
		if r.status != c.status || !strings.Contains(r.stderr, c.stderr) || c.stderr == "" && r.stderr != "" {
			t.Errorf("%v: %+v", c.args, r)
		}
	}
}
