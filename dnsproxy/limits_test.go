package dnsproxy

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"berth/dnsproxy/forward"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestLimits_Files(t *testing.T) {
	dir := t.TempDir()
	sparse := func(name string, size int64) string {
		path := filepath.Join(dir, name)
		testutil.NoError(t, os.WriteFile(path, nil, 0o600))
		testutil.NoError(t, os.Truncate(path, size))
		return path
	}
	s := newHandler(t, sample(), "a.", dns.TypeA, false).s
	read := func(paths ...string) error { _, err := s.readHosts(paths); return err }
	full := []string{sparse("a", maxFile), sparse("b", maxFile)}
	testutil.NoError(t, checkHostsFiles(hostsFiles(slices.Concat(full, full))))
	wantError(t, read(append(full, sparse("c", 1))...), "limit of 128 MiB for all files")
	wantError(t, read(sparse("d", maxFile+1)), "limit of 64 MiB")
	testutil.NoError(t, checkHostsFiles(make([]string, maxHostsFiles)))
	wantError(t, checkHostsFiles(make([]string, maxHostsFiles+1)), "limit of 10000")

	testutil.NoError(t, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
	wantError(t, read(filepath.Join(dir, "pipe")), "not a regular file")
	wantError(t, read("/dev/zero"), "not a regular file")

	_, err := readFile(sparse("resolv.conf", dnsmasq.MaxResolvConf), dnsmasq.MaxResolvConf)
	testutil.NoError(t, err)
	_, err = readFile(sparse("resolv.conf", dnsmasq.MaxResolvConf+1), dnsmasq.MaxResolvConf)
	wantError(t, err, "limit of 64 KiB")
	testutil.Equal(t, len(nameservers([]byte(numbered(maxNameservers+1, "nameserver %[1]s")))), maxNameservers)
}

func TestLimits_Upstreams(t *testing.T) {
	validate := func(f forward.Config) error {
		cfg := Config{Logger: testutil.Logger(t), View: sample().view, Forward: f}
		return cfg.fill()
	}
	servers := strings.Fields(numbered(257, "%[1]s"))
	testutil.NoError(t, validate(forward.Config{Upstreams: servers[1:]}))
	wantError(t, validate(forward.Config{Upstreams: servers}), "limit of 256")
	wantError(t, validate(forward.Config{Domains: []forward.DomainConfig{{Domain: "a", Servers: servers}}}), "limit of 256")
}
