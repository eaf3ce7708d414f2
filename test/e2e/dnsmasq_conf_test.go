//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// dnsmasqCases are files, and queries that both programs must answer alike. In a file, PUBLIC and
// CORP are two upstreams, CONSUL is the agent, and DIR has dnsmasqIncludes.
var dnsmasqCases = []struct{ name, conf, queries string }{
	{
		"routes", `
server = PUBLIC   # a comment
server=/consul./CONSUL
rev-server=10.3.0.0/23,CONSUL
server=/corp.example/two.example/CORP
server=/open.corp.example/#
local=/secret.corp.example/
local=/both.example/
server=/both.example/CORP
server=/*.below.example/CORP
server=//CORP
rev-server=10.8.0.0/15,CORP
rev-server=fd00:8::/34,CORP
address=/ads.example/
address=/null.example/#
address=/dev.example/10.0.0.1
address=/dev.example/10.0.0.2
address=/.dual.example/10.0.0.3
address=/dual.example/fd00::3
address=/closed.example/10.0.0.4
local=/closed.example/
server=/real.dev.example/CORP
address=/*track.example/10.0.0.5
address="/bücher.example/10.0.0.6"
address=/fixed.service.consul/10.0.0.7
address=/nx.example/10.0.0.8
conf-file=DIR/loop
conf-dir=DIR/conf.d,*.conf,.old.conf
`, `www.example A; www.example ANY; www.example MX; loopback.example A; web.service.consul A
		nosuch.service.consul A; fixed.service.consul A; 10.3.0.1 PTR; 10.3.1.9 PTR; 10.3.2.1 PTR
		corp.example A; a.two.example A; a.open.corp.example A; secret.corp.example A
		a.secret.corp.example TXT; both.example A; below.example A; a.below.example A; plain A
		10.9.255.1 PTR; 10.10.0.1 PTR; fd00:8:3fff::1 PTR; fd00:8:4000::1 PTR; ads.example A
		a.ads.example MX; null.example A; null.example AAAA; null.example MX; A.Dev.Example A
		dev.example AAAA; dev.example MX; dual.example AAAA; closed.example AAAA
		a.real.dev.example A; adtrack.example A; xn--bcher-kva.example A; nx.example AAAA
		loop.example A; read.example A; old.example A; hidden.example A; other.example A`,
	},
	{
		"records", `
server=PUBLIC
host-record=box.lan,box,10.1.0.1,fd00::1,55
host-record=four.nx.example,10.1.0.2
addn-hosts=DIR/hosts
expand-hosts
domain=lan
domain=lab,10.2.1.0/24,local
local=/lan/
local-ttl=7
cname=www.lan,w3.lan,box.lan,33
cname=chain.lan,www.lan
srv-host=_ipp._tcp,box.lan,631,2,3
srv-host=_none._tcp.lan
mx-host=mail.lan,box.lan,5
mx-host=mail.lan
mx-target=one.lan
txt-record=text.lan,"a, b # c",d  e , "q\"\\\t"
txt-record=text.lan,second
txt-record=empty.lan
txt-record=spf.dev.example,v=spf1 -all
address=/dev.example/10.0.0.1
ptr-record=9.0.1.10.in-addr.arpa,named.lan
caa-record=ca.lan,0,issue,ca.example
naptr-record=sip.lan,1,2,U,E2U+sip,!^.*$!sip:a@lan!
dns-rr=raw.lan,65280,01:02 0304
interface-name=self.lan,lo/4
synth-domain=pool.lan,10.4.0.0/24,ip-
synth-domain=seq.lan,10.5.0.250,10.5.1.9,n*
`, `box.lan A; box AAAA; box.lan MX; 10.1.0.1 PTR; fd00::1 PTR; four.nx.example AAAA; one A
		one.lan A; one AAAA; alias.example AAAA; 10.2.0.1 PTR; two.lab A; two.lan A; 10.2.1.2 PTR
		10.2.1.3 PTR; lan A; nosuch.lan A; w3.lan A; chain.lan AAAA; www.lan CNAME; _ipp._tcp.lan SRV
		_none._tcp.lan SRV; _tcp.lan SRV; mail.lan MX; text.lan TXT; text.lan A; empty.lan TXT
		spf.dev.example TXT; spf.dev.example A; 10.1.0.9 PTR; ca.lan CAA; sip.lan NAPTR
		raw.lan TYPE65280; self.lan A; ip-10-4-0-7.pool.lan A; ip-10-4-1-7.pool.lan A; 10.4.0.9 PTR
		n8.seq.lan A; n99.seq.lan A; 10.5.1.1 PTR`,
	},
	{
		"filters", `
server=PUBLIC
server=CORP
strict-order
server=/corp.example/CORP
domain-needed
bogus-priv
stop-dns-rebind
rebind-localhost-ok
rebind-domain-ok=/ok.example/
bogus-nxdomain=192.88.99.64/30
alias=192.88.99.128,192.88.99.192,255.255.255.192
filter-AAAA
filter-rr=MX
max-ttl=60
host-record=six.lan,fd00::6
selfmx
`, `www.example A; plain A; plain TXT; 10.0.0.1 PTR; 192.88.99.1 PTR; private.example A
		private.corp.example A; private.ok.example A; loopback.example A; bogus.example A
		moved.example A; www.example AAAA; www.example MX; six.lan AAAA; six.lan MX`,
	},
	{
		"catch-all", `
address=/#/10.0.0.1
server=PUBLIC
server=/consul/CONSUL
server=/open.example/#
`, `www.example A; www.example AAAA; plain A; a.open.example A; web.service.consul A`,
	},
	{"no-upstream", "address=/dev.example/10.0.0.1\n", "dev.example A; dev.example AAAA; nas.lan A"},
	{"allow-list", "address=/#/\nserver=/corp.example/CORP\n", "www.example A; a.corp.example A"},
}

var dnsmasqIncludes = map[string]string{
	"hosts":              "10.2.0.1 one alias.example\n10.2.0.1 again\n10.2.1.2 two # comment\n",
	"loop":               "conf-file=DIR/loop\naddress=/loop.example/10.6.0.1\n",
	"conf.d/a.conf":      "address=/read.example/10.6.0.2\n",
	"conf.d/a.old.conf":  "address=/old.example/10.6.0.3\n",
	"conf.d/.a.conf":     "address=/hidden.example/10.6.0.4\n",
	"conf.d/a.unrelated": "address=/other.example/10.6.0.5\n",
}

func TestDnsmasqConf_SameResponsesAsDnsmasq(t *testing.T) {
	testutil.Long(t)
	root := newDNSSite(t)
	for _, c := range dnsmasqCases {
		t.Run(c.name, func(t *testing.T) {
			s := &dnsSite{t: t, root: root.root, env: root.env, dir: t.TempDir()}
			conf := filepath.Join(s.dir, "main.conf")
			s.agent = newAgent(t, "", "agent", "-dev", "-dnsmasq-conf", conf)
			s.agent.Env = append(s.agent.Env, "BERTH_DNS_CONFIG_RESOLV_CONF=") // the file has no-resolv
			fill := strings.NewReplacer("PUBLIC", numberedUpstream(t, 1), "CORP", numberedUpstream(t, 2),
				"CONSUL", fmt.Sprint("127.0.0.1#", s.dns), "DIR", s.dir).Replace
			testutil.NoError(t, os.Mkdir(filepath.Join(s.dir, "conf.d"), 0o700))
			for name, text := range dnsmasqIncludes {
				writeFile(t, filepath.Join(s.dir, name), fill(text))
			}
			writeFile(t, conf, "no-resolv\nno-hosts\n"+fill(c.conf))
			s.start()
			s.waitLeader()
			s.register("web", 1)
			testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
				return s.resolves("web.service.consul", dns.TypeA)
			})
			peer := s.dnsmasq("-C", conf)
			for _, query := range strings.FieldsFunc(c.queries, func(r rune) bool { return r == ';' || r == '\n' }) {
				if got, want := responseText(t, s.dns, query), responseText(t, peer, query); got != want {
					t.Errorf("%s:\nberth:   %s\ndnsmasq: %s", strings.TrimSpace(query), got, want)
				}
			}
		})
	}
}

// numberedUpstream answers nearly all names with data that has its number, and returns ip#port.
func numberedUpstream(t *testing.T, n int) string {
	special := map[string]string{
		"private": "10.9.9.9", "loopback": "127.0.0.9", "bogus": "192.88.99.65", "moved": "192.88.99.130",
	}
	u := dnstest.NewUpstream(t)
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		q, m := r.Question[0], new(dns.Msg).SetReply(r)
		m.RecursionAvailable = true
		name := strings.ToLower(q.Name)
		data := map[uint16]string{
			dns.TypeA: "A 192.88.99.%d", dns.TypeAAAA: "AAAA 2001:2::%d", dns.TypeMX: "MX %d mx.example.",
			dns.TypePTR: "PTR host%d.example.", dns.TypeTXT: "TXT %d", dns.TypeANY: "TXT %d",
		}[q.Qtype]
		data = strings.ReplaceAll(data, "%d", fmt.Sprint(n))
		if ip := special[name[:strings.Index(name, ".")]]; ip != "" && q.Qtype == dns.TypeA {
			data = "A " + ip
		}
		if strings.HasSuffix(name, "nx.example.") {
			m.Rcode = dns.RcodeNameError
		} else if rr, err := dns.NewRR(q.Name + " 7200 " + data); err == nil && data != "" {
			m.Answer = append(m.Answer, rr)
		}
		_ = w.WriteMsg(m)
		return true
	})
	return strings.Replace(u.Addr, ":", "#", 1)
}

// responseText asks for "NAME TYPE", and returns the rcode and the sorted ANSWER section. The TTLs
// of upstreams are rounded to minutes, because they count down.
func responseText(t *testing.T, port int, query string) string {
	t.Helper()
	f := strings.Fields(query)
	qtype, known := dns.StringToType[f[1]]
	if !known {
		_, err := fmt.Sscanf(f[1], "TYPE%d", &qtype)
		testutil.NoError(t, err)
	}
	if reverse, err := dns.ReverseAddr(f[0]); err == nil {
		f[0] = reverse
	}
	m, err := exchange("udp", fmt.Sprint("127.0.0.1:", port), f[0], qtype)
	testutil.NoError(t, err)
	var records []string
	for _, rr := range m.Answer {
		if h := rr.Header(); h.Ttl > 55 {
			h.Ttl = (h.Ttl + 59) / 60 * 60
		}
		records = append(records, strings.ReplaceAll(rr.String(), "\t", " "))
	}
	slices.Sort(records)
	return dns.RcodeToString[m.Rcode] + " " + strings.Join(records, ", ")
}

func TestDnsmasqConf_KnowsEveryOption(t *testing.T) {
	testutil.Long(t)
	s := newDNSSite(t)
	cmd := exec.Command(filepath.Join(s.root, "usr/sbin/dnsmasq"), "--help")
	cmd.Env = s.env
	help, err := cmd.Output()
	testutil.NoError(t, err)
	options := regexp.MustCompile(`(?m)^(?:-\w,|   ) --([\w-]+)`).FindAllStringSubmatch(string(help), -1)
	if len(options) < 150 {
		t.Fatalf("only %d options in:\n%s", len(options), help)
	}
	for some := range slices.Chunk(options, 40) { // berth reports no more than 50 problems
		text := ""
		for _, option := range some {
			text += option[1] + "\n"
		}
		conf := writeFile(t, filepath.Join(s.dir, "conf"), text)
		out, _ := exec.Command(berthBin(t), "validate", "-dnsmasq-conf", conf).CombinedOutput()
		if len(out) == 0 || strings.Contains(string(out), "unknown directive") {
			t.Errorf("berth validate:\n%s", out)
		}
	}
}

func TestDnsmasqConf_ListensAndReloads(t *testing.T) {
	testutil.Long(t)
	dir, port := t.TempDir(), testutil.FreePort(t)
	conf, hosts := filepath.Join(dir, "main.conf"), filepath.Join(dir, "hosts")
	a := newAgent(t, "", "agent", "-dev", "-dnsmasq-conf", conf)
	common := fmt.Sprintf("no-resolv\nport=%d\nlisten-address=127.0.0.1\naddn-hosts=%s\n"+
		"server=/consul/127.0.0.1#%d\n", port, hosts, a.dns)
	writeFile(t, conf, common+"address=/a.test/10.0.0.1\n")
	a.start()
	a.waitLeader()
	expect := func(query, want string) {
		t.Helper()
		testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
			for _, port := range []int{port, a.dns} {
				if got := responseText(t, port, query); !strings.HasSuffix(got, want) {
					return fmt.Errorf("%s at port %d: got %s, want %s", query, port, got, want)
				}
			}
			return nil
		})
	}
	expect("a.test A", "10.0.0.1")
	expect("e2e.node.consul A", "127.0.0.1")

	writeFile(t, hosts, "10.0.0.9 late.test\n")
	expect("late.test A", "10.0.0.9")

	writeFile(t, conf, common+"address=/a.test/10.0.0.2\n")
	out, err := a.berth("reload")
	if err != nil || !strings.Contains(out, "dnsmasq_conf") {
		t.Fatalf("reload: %v: %s", err, out)
	}
	expect("a.test A", "10.0.0.2")

	writeFile(t, conf, common+"address=/a.test/10.0.0.3\ndhcp-range=10.0.0.5,10.0.0.9\n")
	out, err = a.berth("reload")
	if err == nil || !strings.Contains(out, "main.conf:7: dhcp-range: berth does neither") {
		t.Fatalf("reload with DHCP: %v: %s", err, out)
	}
	expect("a.test A", "10.0.0.2")
}
