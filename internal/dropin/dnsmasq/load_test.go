package dnsmasq

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"

	"golang.org/x/text/encoding/unicode"
)

var testAgent = Agent{
	Hostname: "host1", Domains: []string{"consul.", ""}, Port: 8600,
	IsOwn: func(ip netip.Addr) bool { return ip.String() == "10.1.2.3" },
	Lookup: func(host string) ([]netip.Addr, error) {
		if host != "dns.example" {
			return nil, errors.New("no such host")
		}
		return []netip.Addr{netip.MustParseAddr("10.0.0.53")}, nil
	},
}

func parseText(agent Agent, text string) (*Config, []string) {
	p := newParser(agent)
	p.parse("f", text)
	return p.finish()
}

func mustParse(t *testing.T, text string) *Config {
	t.Helper()
	c, problems := parseText(testAgent, text)
	if c == nil {
		t.Fatalf("%q: %v", text, problems)
	}
	return c
}

// route says in words what happens to a query for an IPv4 address.
func route(c *Config, name string) string {
	m := c.Domains.Match(name, TypeA)
	switch m.Action {
	case Answer:
		return fmt.Sprint(m.Addrs)
	case Forward:
		return strings.Join(c.Groups[m.Group].Servers, " ")
	}
	return map[Action]string{NoMatch: "none", Standard: "standard", Local: "local", Catalog: "catalog"}[m.Action]
}

func writeFiles(t *testing.T, files map[string]string) (dir string) {
	dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		testutil.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		testutil.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600))
	}
	return dir
}

func TestParseLine(t *testing.T) {
	for text, want := range map[string]string{
		"  no-hosts # comment":        `no-hosts []`,
		"#server=a":                   ` []`,
		"server\t= 10.0.0.1#53 \t# x": `server ["10.0.0.1#53"]`,
		"address=/a/#":                `address ["/a/#"]`,
		"domain=#":                    `domain ["#"]`,
		"pid-file=":                   `pid-file [""]`,
		`t=a,"b, #c",d=e , "\"\t\x"`:  `t ["a" "b, #c" "d=e " " \"\t\\x"]`,
		"t=\"a\u00a0“b”\"":            `t ["a\u00a0“b”"]`,
	} {
		l, err := parseLine(text)
		testutil.NoError(t, err)
		testutil.Equal(t, fmt.Sprintf("%s %q", l.name, l.raw), want)
	}
}

func TestLoad_Problems(t *testing.T) {
	for text, want := range map[string]string{
		"dhcp-range=10.0.0.5,10.0.0.9": "dhcp-range: berth does neither DHCP nor TFTP: move",
		"enable-tftp":                  "enable-tftp: berth does neither DHCP nor TFTP",
		"pxe-service=x86PC,a":          "port=0",
		"sevrer=10.0.0.1":              `unknown directive "sevrer", did you mean server?`,
		"--no-resolv":                  "did you mean no-resolv?",
		"filter-aaaa":                  "did you mean filter-AAAA?",
		"server 10.0.0.1":              "write = after server",
		"; note":                       "a comment starts with #",
		"=x":                           `unknown directive ""`,
		"no-resolv=false":              "no-resolv: it takes no value",
		"server":                       "server: = and a value are missing",
		"server=10.0.0.1:53":           "with #PORT unless it is 53",
		"server=8.8.8":                 `"8.8.8" is no server`,
		"server=10.0.0.1#70000":        `"70000" is not a port`,
		"server=10.0.0.1@::1":          "not of the family",
		"server=nosuch.example":        "no such host: write its IP address",
		"local=/lan":                   "a / is missing",
		"address=/a/{IP}":              `"{IP}" is not an IP address`,
		"cache-size=1k":                `"1k" is not a number`,
		`txt-record=a,"b`:              `the closing " is missing`,
		"txt-record=a,“b”":             "the curly quote “",
		"cname=a,b,a":                  "a leads back to itself",
		"cname=a,a,b":                  "a is an alias already",
		"srv-host=a..b":                `"a..b" is not a domain name`,
		"conf-file=/no/such/file":      "conf-file: stat /no/such/file",
		"conf-file=/dev/zero":          "not a regular file",
		"conf-dir=/no/such/dir":        "conf-dir: open /no/such/dir",
		"conf-script=/bin/true":        "runs no script",
		"connmark-allowlist-enable":    "would answer what this blocks",
		"auth-server=ns.example,eth0":  "no public authoritative server",
	} {
		_, problems := parseText(testAgent, "# first\n"+text+"\n")
		if len(problems) != 1 || !strings.HasPrefix(problems[0], "f:2: ") ||
			!strings.Contains(problems[0], want) {
			t.Errorf("%s: got %q, want %q", text, problems, want)
		}
	}
}

func TestLoad_WarnsOncePerDirective(t *testing.T) {
	c := mustParse(t, "user=nobody\nno-dhcp-interface=eth0\nipset=/a/s\nipset=/b/s\ndnssec\n"+
		"trust-anchor=.,1,8,2,00\naddress=/a b/\nserver=10.0.0.1@eth0\nneg-ttl=60\nedns-packet-max=512\n")
	var got []string
	for _, w := range c.Warnings {
		got = append(got, strings.Join(strings.Fields(w)[:2], " "))
	}
	testutil.Equal(t, strings.Join(got, "|"), `f:3: ipset|f:5: dnssec|f:7: "a|f:8: @eth0|f:9: neg-ttl|f:10: edns-packet-max`)
	_, problems := parseText(testAgent, strings.Repeat("x\n", 1000))
	testutil.Equal(t, len(problems), maxMessages+1)
}

func TestLoad_ConsulIsTheAgent(t *testing.T) {
	const reverse = "1.0.0.10.in-addr.arpa"
	for _, c := range []struct{ conf, name, want, warning string }{
		{"server=/consul/127.0.0.1#8600", "a.consul", "catalog", ""},
		{"server=/.Consul./127.0.0.2#8653", "a.consul", "catalog", ""},
		{"server=/*.consul/::1#8600", "a.consul", "catalog", ""},
		{"server=/consul/localhost#8600", "a.consul", "catalog", ""},
		{"server=/consul/10.1.2.3#8600\nserver=/consul/10.1.2.4#8600", "a.consul", "catalog", ""},
		{"server=/consul/10.1.2.4#8600", "a.consul", "catalog", "f:1: server: 10.1.2.4#8600 is not asked"},
		{"server=/consul/consul#8600", "a.consul", "catalog", "consul#8600 is not asked"},
		{"address=/#/10.0.0.1", "a.consul", "catalog", ""},
		{"server=/service.consul/0.0.0.0#8600", "a.service.consul", "catalog", ""},
		{"server=/dc2.consul/10.2.0.1#8600", "a.dc2.consul", "10.2.0.1#8600", ""},
		{"rev-server=10.0.0.0/8,127.0.0.1#8600", reverse, "local", ""},
		{"server=/10.in-addr.arpa/::1#8653\nserver=/consul/::1#8653", reverse, "local", ""},
		{"rev-server=10.0.0.0/8,10.9.0.1#8600\nserver=/consul/10.9.0.1#8600", reverse, "local", "not asked"},
		{"rev-server=10.0.0.0/8,10.9.0.1\nserver=/consul/10.9.0.1", reverse, "10.9.0.1#53", "not asked"},
		{"server=/disco/127.0.0.1#8600", "a.disco", "local", "set domain or alt_domain"},
		{"server=/a/127.0.0.1#8600\nserver=/a/dns.example", "a", "10.0.0.53#53", ""},
		{"server=/docker/127.0.0.11", "a.docker", "127.0.0.11#53", ""},
	} {
		conf := mustParse(t, c.conf)
		warnings := strings.Join(conf.Warnings, "\n")
		if got := route(conf, c.name); got != c.want || !strings.Contains(warnings, c.warning) ||
			c.warning == "" && warnings != "" {
			t.Errorf("%q: got %s with %q, want %s with %q", c.conf, got, warnings, c.want, c.warning)
		}
	}
	c := mustParse(t, "server=127.0.0.1#8600\nserver=10.0.0.2@10.1.2.3\nserver=/#/fd00::1#5353")
	testutil.Equal(t, strings.Join(c.Servers, " "), "10.0.0.2#53@10.1.2.3 fd00::1#5353")

	other := Agent{Domains: []string{"disco"}, Port: 8653, Recursors: true}
	c, _ = parseText(other, "server=/consul/127.0.0.1#8600\nrev-server=10.0.0.0/8,127.0.0.1#8653")
	testutil.Equal(t, route(c, "a.consul"), "127.0.0.1#8600") // a real Consul beside the agent
	testutil.Equal(t, route(c, reverse), "standard")
}

func TestLoad_Includes(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"main": "server=10.0.0.1\nconf-dir=DIR/d,.bak\nconf-dir=DIR/e/,*.conf,*.cfg\n" +
			"conf-file=DIR/./main\nconf-file=/dev/null\nservers-file=DIR/late\nserver=10.0.0.9\n",
		"d/2": "server=10.0.0.3\nconf-file=DIR/main\n", "d/10": "server=10.0.0.2\n",
		"d/a.bak": "bad", "d/a~": "bad", "d/.a": "bad", "d/#a#": "bad", "d/sub/a": "bad",
		"e/a.cfg": "server=10.0.0.4\n", "e/a.txt": "bad", "linked": "server=10.0.0.5\n",
		"more/a": "server=10.0.0.10\n", "more/a.dpkg-old": "bad",
	})
	testutil.NoError(t, os.Symlink("../linked", filepath.Join(dir, "e/b.conf")))
	c, problems := Load([]string{dir + "/main", dir + "/more"}, testAgent)
	testutil.Equal(t, strings.Join(problems, "\n"), "")
	got := strings.NewReplacer("10.0.0.", "", "#53", "").Replace(strings.Join(c.Servers, " "))
	testutil.Equal(t, got, "1 2 3 4 5 9 10")
	testutil.Equal(t, strings.ReplaceAll(strings.Join(c.Warnings, "\n"), dir, ""),
		"/main:6: servers-file: /late does not exist; a reload reads it when it does")
}

func TestLoad_WarnsOfDebiansDirectory(t *testing.T) {
	dir := writeFiles(t, map[string]string{"dnsmasq.conf": "", "dnsmasq.d/10-consul": "no-hosts\n"})
	c, _ := Load([]string{dir + "/dnsmasq.conf"}, testAgent)
	if len(c.Warnings) != 1 || !strings.HasSuffix(c.Warnings[0], "add -dnsmasq-conf "+dir+"/dnsmasq.d") {
		t.Errorf("warnings: %q", c.Warnings)
	}
	c, _ = Load([]string{dir + "/dnsmasq.conf", dir + "/dnsmasq.d"}, testAgent)
	testutil.Equal(t, len(c.Warnings), 0)
}

func TestLoad_AsPeopleSaveIt(t *testing.T) {
	const clean = "server=10.0.0.1#53 # first\n# second\naddress = /a/10.0.0.2\n"
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(clean)
	testutil.NoError(t, err)
	for _, text := range []string{
		"\ufeff" + clean, utf16, strings.ReplaceAll(clean, "\n", "\r"),
		strings.ReplaceAll(clean, "\n", "\r\n"), strings.ReplaceAll(clean, " ", "\u00a0"),
		strings.ReplaceAll(clean, "=", "=\u200b"),
	} {
		c, problems := Load([]string{writeFiles(t, map[string]string{"f": text})}, testAgent)
		testutil.Equal(t, strings.Join(problems, "\n"), "")
		testutil.Equal(t, fmt.Sprint(c.Servers, route(c, "a")), "[10.0.0.1#53][10.0.0.2]")
	}
}

func TestLoad_Defaults(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "/etc/resolv.conf [/etc/hosts]",
		"server=10.0.0.1":           "/etc/resolv.conf [/etc/hosts]",
		"resolv-file=/r\nno-hosts":  "/r []",
		"no-resolv\naddn-hosts=/h":  " [/etc/hosts /h]",
		"resolv-file=/r\nno-resolv": " [/etc/hosts]",
	} {
		c := mustParse(t, text)
		testutil.Equal(t, fmt.Sprintf("%s %v", c.ResolvFile, c.HostsFiles), want)
	}
}

var testHost = []InterfaceAddr{
	{"lo", "lo", netip.MustParsePrefix("127.0.0.1/8")},
	{"eth0", "eth0", netip.MustParsePrefix("10.1.2.3/24")},
	{"eth0", "eth0:1", netip.MustParsePrefix("10.1.2.4/24")},
	{"eth0", "", netip.MustParsePrefix("fe80::1/64")},
	{"br-1", "", netip.MustParsePrefix("fd00::1/64")},
}

func TestListen_Addrs(t *testing.T) {
	for text, want := range map[string]string{
		"":                                        "127.0.0.1:53 10.1.2.3:53 10.1.2.4:53 [fd00::1]:53",
		"port=0":                                  "",
		"port=54\ninterface=br-*":                 "127.0.0.1:54 [fd00::1]:54",
		"interface=eth0:1,wg0":                    "127.0.0.1:53 10.1.2.4:53",
		"interface=eth0\nexcept-interface=lo":     "10.1.2.3:53 10.1.2.4:53",
		"except-interface=eth0":                   "127.0.0.1:53 [fd00::1]:53",
		"listen-address=172.17.0.1, ::1":          "172.17.0.1:53 [::1]:53",
		"listen-address=0.0.0.0":                  "127.0.0.1:53 10.1.2.3:53 10.1.2.4:53",
		"listen-address=0.0.0.0\ninterface=wg0":   "127.0.0.1:53",
		"local-service=host":                      "127.0.0.1:53",
		"local-service=host\nlisten-address=::1":  "[::1]:53",
		"interface=br-1\nlisten-address=10.1.2.3": "10.1.2.3:53 127.0.0.1:53 [fd00::1]:53",
	} {
		testutil.Equal(t, strings.Join(mustParse(t, text).Listen.Addrs(testHost), " "), want)
	}
	testutil.Equal(t, mustParse(t, "local-service").Listen.LocalOnly, true)
	testutil.Equal(t, mustParse(t, "local-service\ninterface=eth0").Listen.LocalOnly, false)
}

func TestRecords_DynamicHost(t *testing.T) {
	c := mustParse(t, "dynamic-host=gw,0.0.0.254,eth0:1\ndynamic-host=six,,::8,br-1")
	var got []string
	for _, r := range c.Records(func(func(netip.Addr, []string) bool) {}, testHost) {
		if ip, _ := netip.AddrFromSlice(r.Data); r.Type != typePTR {
			got = append(got, r.Name+" "+ip.String())
		}
	}
	testutil.Equal(t, strings.Join(got, ", "), "gw 10.1.2.254, six fd00::8")
}

func TestParse_WarnsOfAMissingHostsFile(t *testing.T) {
	dir := t.TempDir()
	c := mustParse(t, "hostsdir="+dir+"\naddn-hosts="+dir+"/nope\n")
	testutil.Equal(t, c.Warnings, []string{"f:2: addn-hosts: " + dir + "/nope does not exist; it is read when it appears"})
}

func TestDomainSuffix_IsDomain(t *testing.T) {
	testutil.Equal(t, route(mustParse(t, "domain-suffix=lan,192.168.0.0/24,local"), "a.lan"), "local")
}
