package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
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

// The agent does not start with such a file, so a restart after `berth validate` would fail.
func TestValidate_HostsFileOverTheLimit(t *testing.T) {
	dir := t.TempDir()
	hosts, conf, own := filepath.Join(dir, "hosts"), filepath.Join(dir, "dnsmasq.conf"), filepath.Join(dir, "own.yaml")
	testutil.NoError(t, os.WriteFile(conf, []byte("no-hosts\naddn-hosts="+hosts), 0o600))
	testutil.NoError(t, os.WriteFile(own, []byte("dns_config: {static: {hosts_files: ["+hosts+"]}}"), 0o600))
	for _, args := range [][]string{{"validate", own}, {"validate", "-dnsmasq-conf", conf}} {
		testutil.NoError(t, os.WriteFile(hosts, nil, 0o600))
		testutil.NoError(t, os.Truncate(hosts, 64<<20))
		berthCommand(t, nil, "", args...).mustSay(t, 0, "valid")
		testutil.NoError(t, os.Truncate(hosts, 64<<20+1))
		berthCommand(t, nil, "", args...).mustSay(t, 1, "limit of 64 MiB")
	}
}

func TestLive_Doctor_HostsFileOutgrowsTheLimit(t *testing.T) {
	t.Parallel()
	hosts := filepath.Join(t.TempDir(), "hosts")
	testutil.NoError(t, os.WriteFile(hosts, nil, 0o600))
	a := startLive(t, "-config", "{dns_config: {static: {hosts_files: ["+hosts+"]}}}")
	testutil.NoError(t, os.Truncate(hosts, 64<<20+1))
	a.awaitProblems(problems.KindReloadFailed)
	a.run("doctor").mustSay(t, hasProblems, "next start", "limit of 64 MiB")
	testutil.NoError(t, os.Truncate(hosts, 0))
	a.awaitProblems()
}
