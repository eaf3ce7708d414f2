package options

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func loadDnsmasq(t *testing.T, conf string, args ...string) *Config {
	t.Helper()
	return load(t, append(args, "-data-dir", "/d", "-dnsmasq-conf", write(t, "conf", conf))...)
}

func TestDnsmasq_Listeners(t *testing.T) {
	const (
		all     = " 127.0.0.1:53 10.1.2.3:53 [fd00::3]:53 172.17.0.1:53 172.18.0.1:53"
		docker  = "interface=docker0\n"
		forward = "server=/consul/127.0.0.1#8600\n"
	)
	for _, c := range []struct {
		conf, args, want string
		warns            bool
	}{
		{"", "", "127.0.0.1:8600" + all, false},
		{"", "-dev", "127.0.0.1:8600", false},
		{docker, "-dev", "127.0.0.1:8600 127.0.0.1:53 172.17.0.1:53", false},
		{forward, "-dns-port 8600", "127.0.0.1:8600" + all, false},
		{forward + docker, "-dns-port 8653", "127.0.0.1:8653", true},
		{forward, "-dns-port 53", "127.0.0.1:53", false},
		{forward + docker, "-dns-port 53", "127.0.0.1:53 172.17.0.1:53", false},
		{docker, "-dns-port -1", "", true},
		{"port=0", "", "127.0.0.1:8600", true},
	} {
		cfg := loadDnsmasq(t, c.conf, strings.Fields(c.args)...)
		got := strings.Join(append(cfg.Addrs.DNS, cfg.Addrs.DNSOptional...), " ")
		if got != c.want || c.warns != strings.Contains(fmt.Sprint(cfg.Warnings), "dnsmasq's") {
			t.Errorf("%q with %s: got %s and %q, want %s", c.conf, c.args, got, cfg.Warnings, c.want)
		}
		if len(cfg.DNS.Addrs) > 1 || cfg.DNS.Access.Allow != nil {
			t.Errorf("%q: fixed addresses %v, clients %v", c.conf, cfg.DNS.Addrs, cfg.DNS.Access.Allow)
		}
	}
}

func TestDnsmasq_KeysWin(t *testing.T) {
	const conf = "resolv-file=/r\ncache-size=0\nstrict-order\nmax-ttl=60\nmin-port=4096\nlog-queries\n" +
		"bogus-priv\ndomain-needed\nstop-dns-rebind\nfilter-AAAA\n"
	show := func(c *Config) string {
		d, f := c.DNS, c.DNS.Forward
		return fmt.Sprintln(f.ResolvConf, d.Cache.Entries, f.Policy, d.Cache.MaxTTL, f.SourcePorts, d.QueryLog,
			f.StrictBogusPriv && !f.NoBogusPriv, d.Dnsmasq.DomainNeeded, d.Dnsmasq.Filter.StopRebind, f.FilterAAAA)
	}
	testutil.Equal(t, show(loadDnsmasq(t, conf)), "/r -1 sequential 1m0s {4096 65535} true true true true true\n")
	keys := `dns_config: {resolv_conf: /own, cache_entries: 7, recursor_strategy: all, cache_max_ttl: 1s,
  source_port_min: 1, source_port_max: 2, log_queries: false, bogus_priv: false, domain_needed: false,
  stop_rebind: off, filter_aaaa: false}`
	testutil.Equal(t, show(loadDnsmasq(t, conf, "-config", keys)),
		"/own 7 all 1s {1 2} false false false false false\n")
}

func TestDnsmasq_KeyVariableAndProblems(t *testing.T) {
	path := write(t, "conf", "\nenable-tftp\n")
	for _, src := range []Sources{
		sources(t, nil, "-dev", "-config", "dnsmasq_conf: "+path),
		sources(t, nil, "-dev", "-hcl", fmt.Sprintf("dnsmasq_conf = %q", path)),
		sources(t, []string{"BERTH_DNSMASQ_CONF=" + path}, "-dev"),
	} {
		_, err := src.Validate()
		if err == nil || !strings.HasPrefix(err.Error(), path+":2: enable-tftp: berth does neither") {
			t.Errorf("got %v", err)
		}
	}
}

func TestDnsmasq_ChangedByReload(t *testing.T) {
	c := loadDnsmasq(t, "address=/a/10.0.0.1\n")
	for text, want := range map[string]string{
		"# moved\naddress=/a/10.0.0.1\n":        "[] []",
		"address=/a/10.0.0.2\n":                 "[dnsmasq_conf] []",
		"address=/a/10.0.0.1\nlocal-service\n":  "[dnsmasq_conf] []",
		"address=/a/10.0.0.1\ninterface=eth0\n": "[] [dnsmasq_conf]",
	} {
		testutil.NoError(t, os.WriteFile(c.Dnsmasq.Paths[0], []byte(text), 0o600))
		next, err := c.Reload()
		testutil.NoError(t, err)
		testutil.Equal(t, fmt.Sprint(c.Changed(next)), want)
	}
}
