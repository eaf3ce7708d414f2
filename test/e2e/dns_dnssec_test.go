//go:build e2e

package e2e

import (
	"crypto"
	"fmt"
	"maps"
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

// signedZone has records with their signatures, by name and type.
type signedZone struct {
	apex string
	ds   string // for the parent zone
	sets map[string]map[uint16][]dns.RR
}

func newSignedZone(t *testing.T, apex string, lines ...string) *signedZone {
	key := &dns.DNSKEY{Hdr: dns.RR_Header{Name: apex, Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET, Ttl: 300},
		Flags: dns.ZONE | dns.SEP, Protocol: 3, Algorithm: dns.ECDSAP256SHA256}
	private, err := key.Generate(256)
	testutil.NoError(t, err)
	z := &signedZone{apex: apex, ds: key.ToDS(dns.SHA256).String(), sets: map[string]map[uint16][]dns.RR{}}
	add := func(rr dns.RR) {
		h, now := rr.Header(), uint32(time.Now().Unix())
		signature := &dns.RRSIG{Hdr: dns.RR_Header{Ttl: h.Ttl}, KeyTag: key.KeyTag(), SignerName: apex, Algorithm: key.Algorithm,
			Inception: now - 3600, Expiration: now + 3600}
		testutil.NoError(t, signature.Sign(private.(crypto.Signer), []dns.RR{rr}))
		if z.sets[h.Name] == nil {
			z.sets[h.Name] = map[uint16][]dns.RR{}
		}
		z.sets[h.Name][h.Rrtype] = []dns.RR{rr, signature}
	}
	for _, line := range append(lines, key.String(), apex+" NS ns.test.", apex+" SOA ns.test. root.test. 1 300 300 300 300") {
		rr, err := dns.NewRR(line)
		testutil.NoError(t, err)
		add(rr)
	}
	// All other names are one label below the apex, so this is the canonical order.
	below := slices.DeleteFunc(slices.Sorted(maps.Keys(z.sets)), func(name string) bool { return name == apex })
	chain := slices.Concat([]string{apex}, below, []string{apex})
	for i, name := range chain[:len(chain)-1] {
		types := append(slices.Collect(maps.Keys(z.sets[name])), dns.TypeRRSIG, dns.TypeNSEC)
		slices.Sort(types)
		add(&dns.NSEC{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeNSEC, Class: dns.ClassINET, Ttl: 300},
			NextDomain: chain[i+1], TypeBitMap: types})
	}
	return z
}

func (z *signedZone) respond(m *dns.Msg, name string, qtype uint16) {
	if alias := z.sets[name][dns.TypeCNAME]; alias != nil && qtype != dns.TypeCNAME {
		m.Answer, name = slices.Clone(alias), alias[0].(*dns.CNAME).Target
	}
	if records := z.sets[name][qtype]; records != nil {
		m.Answer = append(m.Answer, records...)
		return
	}
	m.Ns = slices.Concat(z.sets[z.apex][dns.TypeSOA], z.sets[name][dns.TypeNSEC])
	if z.sets[name] == nil {
		m.Rcode = dns.RcodeNameError
		for _, set := range z.sets {
			m.Ns = append(m.Ns, set[dns.TypeNSEC]...)
		}
	}
}

// signedInternet starts a resolver with a signed root, com and example.com. anchor is dnsmasq's line for that root.
func signedInternet(t *testing.T) (address, anchor string) {
	example := newSignedZone(t, "example.com.", "www.example.com. A 192.0.2.1", "wiki.example.com. A 192.0.2.1",
		"blog.example.com. CNAME www.example.com.")
	com := newSignedZone(t, "com.", example.ds, "example.com. NS ns.test.")
	root := newSignedZone(t, ".", com.ds, "com. NS ns.test.")
	u := dnstest.NewUpstream(t)
	u.Behave(func(w dns.ResponseWriter, query *dns.Msg) bool {
		m, name, qtype := new(dns.Msg).SetReply(query), strings.ToLower(query.Question[0].Name), query.Question[0].Qtype
		m.RecursionAvailable, m.Compress = true, true
		for _, z := range []*signedZone{example, com, root} {
			parentHasIt := name == z.apex && qtype == dns.TypeDS && z != root
			if dns.IsSubDomain(z.apex, name) && !parentHasIt {
				z.respond(m, name, qtype)
				break
			}
		}
		_ = w.WriteMsg(m.SetEdns0(1232, true))
		return true
	})
	return u.Addr, "trust-anchor=.," + strings.Join(strings.Fields(root.ds)[4:], ",")
}

// dnsmasqProgram is a dnsmasq with the environment that it needs.
type dnsmasqProgram struct {
	path string
	env  []string
}

func (d dnsmasqProgram) run(args ...string) (string, error) {
	cmd := exec.Command(d.path, args...)
	cmd.Env = d.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// wantAddresses starts dnsmasq with a file, and compares the address or else the response code of each name.
func (d dnsmasqProgram) wantAddresses(t *testing.T, file string, want map[string]string) {
	t.Helper()
	port := fmt.Sprint(testutil.FreePort(t))
	p := startProcess(t, d.env, d.path, "-d", "-C", file, "-z", "-R", "-h", "-a", "127.0.0.1", "-p", port, "--host-record=up,127.0.0.1")
	defer p.stop()
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		if _, err := exchange("udp", "127.0.0.1:"+port, "up", dns.TypeA); err != nil {
			return fmt.Errorf("%w: %s", err, p.Log.String())
		}
		return nil
	})
	for _, name := range slices.Sorted(maps.Keys(want)) {
		m, err := exchange("udp", "127.0.0.1:"+port, name, dns.TypeA)
		testutil.NoError(t, err)
		got := dns.RcodeToString[m.Rcode]
		for _, rr := range m.Answer {
			if a, ok := rr.(*dns.A); ok {
				got = a.A.String()
			}
		}
		if got != want[name] {
			t.Errorf("%s is %s, want %s", name, got, want[name])
		}
	}
}

// TestDNS_RecipesWithDNSSEC pastes the written and the printed recipe into a dnsmasq that validates.
func TestDNS_RecipesWithDNSSEC(t *testing.T) {
	testutil.Long(t)
	upstream, rootAnchor := signedInternet(t)
	a := startAgent(t, "", "-dev", "-config", fmt.Sprintf("{recursors: [%q], dns_config: {local_zones: [apps.internal]}}", upstream))
	berth := func(command string) string {
		out, err := a.berth(strings.Fields(command)...)
		if err != nil {
			t.Fatalf("berth %s: %v\n%s", command, err, out)
		}
		return out
	}
	berth("domain add example.com")
	berth("domain add apps.internal")
	berth("services register -name web -address 10.0.0.7 -hosts shop.example.com,blog.example.com,wiki.example.com,web.apps.internal")
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error { return a.resolves("shop.example.com", dns.TypeA) })

	at := fmt.Sprint("127.0.0.1#", a.dns)
	written := regexp.MustCompile("(?s)```\n(.*?)```").FindStringSubmatch(testutil.ReadPage(t, "../..", "docs/domain.md#forward-to-berth"))
	printed := regexp.MustCompile(`dnsmasq.*:\n((?:    .*\n)+)`).FindStringSubmatch(
		berth(fmt.Sprint("host install --mode print --address 127.0.0.1:", a.dns)))
	validating := fmt.Sprintf("dnssec\n%s\nserver=%s\n", rootAnchor, strings.Replace(upstream, ":", "#", 1))
	recipes := map[string]string{
		"written": validating + strings.NewReplacer("10.0.0.1", at, "10.0.0.2", at).Replace(written[1]),
		"printed": validating + printed[1],
	}
	t.Run("Debian", func(t *testing.T) {
		s := newDNSSite(t)
		dnsmasqProgram{filepath.Join(s.root, "usr/sbin/dnsmasq"), s.env}.follow(t, recipes)
	})
	t.Run("other versions", func(t *testing.T) {
		paths := filepath.SplitList(os.Getenv("BERTH_TEST_DNSMASQ"))
		if len(paths) == 0 {
			t.Skip("name a dnsmasq of version 2.92 or later in BERTH_TEST_DNSMASQ")
		}
		for _, path := range paths {
			dnsmasqProgram{path, os.Environ()}.follow(t, recipes)
		}
	})
}

// follow tries each recipe as it is, and then with the lines that it has for later versions. The names in consul
// and apps.internal must resolve without those lines.
func (d dnsmasqProgram) follow(t *testing.T, recipes map[string]string) {
	about, err := d.run("--version")
	testutil.NoError(t, err)
	var minor int
	_, err = fmt.Sscanf(about, "Dnsmasq version 2.%d", &minor)
	testutil.NoError(t, err)
	for name, recipe := range recipes {
		t.Run(fmt.Sprintf("2.%d %s", minor, name), func(t *testing.T) {
			pasted := writeFile(t, filepath.Join(t.TempDir(), "pasted.conf"), recipe)
			edited := writeFile(t, filepath.Join(t.TempDir(), "edited.conf"), strings.ReplaceAll(recipe, "#trust-anchor", "trust-anchor"))
			want := map[string]string{
				"web.service.consul": "10.0.0.7", "none.service.consul": "NXDOMAIN", "web.apps.internal": "10.0.0.7",
				"shop.example.com": "10.0.0.7", "blog.example.com": "10.0.0.7", "wiki.example.com": "10.0.0.7",
				"www.example.com": "192.0.2.1", "none.example.com": "NXDOMAIN",
			}
			if minor < 92 {
				d.wantAddresses(t, pasted, want)
				if out, _ := d.run("--test", "-C", edited); !strings.Contains(out, "bad trust anchor") {
					t.Errorf("this version takes the line too: %s", out)
				}
				return
			}
			d.wantAddresses(t, edited, want)
			if minor > 92 { // 2.92 itself takes berth's unsigned denial of a DS record for an unsigned zone
				want["shop.example.com"], want["blog.example.com"] = "SERVFAIL", "SERVFAIL"
			}
			d.wantAddresses(t, pasted, want)
		})
	}
}
