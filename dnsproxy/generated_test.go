package dnsproxy

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// recordShapes spell the data of each type. A digit is so many random bytes, s is a string, * any
// bytes, c a name that may be compressed, and n one that must not be.
var recordShapes = map[uint16]string{
	dns.TypeA: "4", dns.TypeAAAA: "88", dns.TypeNS: "c", dns.TypePTR: "c", dns.TypeMX: "2c", dns.TypeSOA: "cc44444",
	dns.TypeMINFO: "cc", dns.TypeHINFO: "ss", dns.TypeTXT: "sss", dns.TypeSRV: "6n", dns.TypeNAPTR: "4sssn",
	dns.TypeCAA: "1s*", dns.TypeURI: "4*", dns.TypeSVCB: "2n*", dns.TypeHTTPS: "2n*", dns.TypeTLSA: "3*",
	dns.TypeNULL: "*", dns.TypeLOC: "*", dns.TypeAPL: "*", 65280: "*",
}

// generator writes a response without berth's or the library's code for records.
type generator struct {
	*rand.Rand
	msg      []byte
	suffixes map[string]int
}

func (g *generator) bytes(n int) []byte {
	const odd = "\\\"\x00\xc0\x0c\xff .;@()0"
	b := make([]byte, n)
	for i := range b {
		if b[i] = byte(g.Uint32()); g.IntN(2) == 0 {
			b[i] = odd[g.IntN(len(odd))]
		}
	}
	return b
}

// newName returns a name below zone. dnsmasq cannot follow a CNAME with a dot or a zero in a label.
func (g *generator) newName(zone string) string {
	const letters = "abcXYZ019-_ \\\xe4"
	label := fmt.Append(nil, len(g.msg))
	for range g.IntN(8) {
		label = append(label, letters[g.IntN(len(letters))])
	}
	return string(append([]byte{byte(len(label))}, label...)) + zone
}

func (g *generator) name(name string, compress bool) {
	for ; name != "\x00"; name = name[1+name[0]:] {
		if at, ok := g.suffixes[name]; ok && compress {
			g.msg = wire.Put16(g.msg, 0xc000|uint16(at))
			return
		}
		g.suffixes[name] = len(g.msg)
		g.msg = append(g.msg, name[:1+name[0]]...)
	}
	g.msg = append(g.msg, 0)
}

// record appends a record to the section whose count is at that offset, and returns the last name in its data.
func (g *generator) record(count int, owner string, rtype uint16, shape string) (target string) {
	g.msg[count+1]++
	g.name(owner, g.IntN(8) > 0)
	g.msg = wire.Put16(wire.Put32(wire.Put16(wire.Put16(g.msg, rtype), dns.ClassINET), 300), 0)
	start := len(g.msg)
	for _, part := range shape {
		switch part {
		case 'c', 'n':
			target = g.newName([]string{"\x04test\x00", "\x03cdn\x07Example\x00"}[g.IntN(2)])
			g.name(target, part == 'c' && g.IntN(8) > 0)
		case 's':
			n := g.IntN(20)
			g.msg = append(append(g.msg, byte(n)), g.bytes(n)...)
		case '*':
			g.msg = append(g.msg, g.bytes(g.IntN(40))...)
		default:
			g.msg = append(g.msg, g.bytes(int(part-'0'))...)
		}
	}
	wire.Put16(g.msg[:start-2], uint16(len(g.msg)-start))
	return target
}

// response is a chain of aliases, and then records of the type or a denial.
func (g *generator) response(name string, qtype uint16) []byte {
	const answer, authority, additional = 6, 8, 10
	packed, _ := wire.PackName(name)
	owner := string(packed)
	g.msg, g.suffixes = dnstest.Packet(0x8180, [4]uint16{1}), map[string]int{}
	g.name(owner, false)
	g.msg = wire.Put16(wire.Put16(g.msg, qtype), dns.ClassINET)
	for range []int{0, 0, 1, 2, 17, 40}[g.IntN(6)] {
		owner = g.record(answer, owner, dns.TypeCNAME, "c")
	}
	n, target := g.IntN(5), ""
	for range n {
		target = g.record(answer, owner, qtype, recordShapes[qtype])
	}
	if n == 0 {
		g.msg[3] |= byte(g.IntN(2) * dns.RcodeNameError)
		g.record(authority, "\x04test\x00", dns.TypeSOA, recordShapes[dns.TypeSOA])
	} else if (qtype == dns.TypeSRV || qtype == dns.TypeMX) && len(g.msg) < 400 { // without room it is dropped, without TC
		g.record(additional, target, dns.TypeA, "4")
	}
	return g.msg
}

// rawRecords lists the rcode and the records of msg, with their data as bytes. Addresses may be in any order.
func rawRecords(t *testing.T, msg []byte) (lines []string) {
	t.Helper()
	name := func(off int) (string, int) {
		text, end, err := dns.UnpackDomainName(msg, off)
		testutil.NoError(t, err)
		return text, end
	}
	_, off := name(wire.HeaderLen)
	off += 4
	for section := range 3 {
		for range wire.Get16(msg, 6+2*section) {
			owner, at := name(off)
			rtype, end := wire.Get16(msg, at), at+10+int(wire.Get16(msg, at+8))
			line, shape := fmt.Sprint(section, " ", owner, " ", rtype), recordShapes[rtype]
			if at += 10; rtype == dns.TypeMX {
				line, at = fmt.Sprintf("%s %x", line, msg[at:at+2]), at+2
			} else if rtype == dns.TypeCNAME {
				shape = "c"
			}
			for range strings.Count(shape, "c") {
				var target string
				target, at = name(at)
				line += " " + target
			}
			if off = end; rtype != dns.TypeOPT {
				lines = append(lines, fmt.Sprintf("%s %x", line, msg[at:end]))
			}
		}
	}
	slices.Sort(lines)
	return append(lines, dns.RcodeToString[int(msg[3]&0xf)])
}

// generatedUpstream returns an upstream with seeded responses, and the queries for them.
func generatedUpstream(t *testing.T) (*dnstest.Upstream, [][]byte) {
	g := generator{Rand: testutil.Rand(t)}
	var types []uint16
	for rtype := range recordShapes {
		types = append(types, rtype)
	}
	slices.Sort(types)
	var queries [][]byte
	var responses sync.Map
	for i := range 25 * len(types) {
		name, qtype := fmt.Sprintf("n%d.test.", i), types[i%len(types)]
		responses.Store(name, g.response(name, qtype))
		queries = append(queries, dnstest.Packet(0x0100, [4]uint16{1}, dnstest.Question(name, qtype, dns.ClassINET)))
	}
	u := dnstest.NewUpstream(t)
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		name := r.Question[0].Name
		found, ok := responses.Load(strings.ToLower(name))
		if !ok {
			return false
		}
		msg := slices.Clone(found.([]byte))
		wire.Put16(msg[:0], r.Id)
		question, limit := dnstest.Question(name, r.Question[0].Qtype, dns.ClassINET), dns.MinMsgSize
		if opt := r.IsEdns0(); opt != nil {
			limit = int(opt.UDPSize())
		}
		if copy(msg[wire.HeaderLen:], question); isUDP(w) && len(msg) > limit {
			msg = append(msg[:2:2], dnstest.Packet(0x8380, [4]uint16{1}, question)[2:]...)
		}
		_, _ = w.Write(msg)
		return true
	})
	return u, queries
}

// stub asks as libc does: over UDP, and after TC over TCP.
func stub(t *testing.T, addr string, query []byte) []string {
	t.Helper()
	reply := overUDP(t, addr, query, true)
	if wire.Get16(reply, 2)&wire.FlagTC != 0 {
		reply = overTCP(t, addr, query)
	}
	return rawRecords(t, reply)
}

func withoutFilter(c *Config) { c.Forward.StopRebind = forward.RebindOff }

func TestTwin_GeneratedResponses(t *testing.T) {
	testutil.Long(t)
	u, queries := generatedUpstream(t)
	s := start(t, sample(), upstreams(u), withoutFilter)
	for _, query := range queries {
		want := stub(t, u.Addr, query)
		for range 2 { // forwarded, then cached
			testutil.Equal(t, stub(t, s.Addrs()[0], query), want)
		}
	}
}

func TestTwin_GeneratedResponsesBesideDnsmasq(t *testing.T) {
	testutil.Long(t)
	u, queries := generatedUpstream(t)
	peer := startDnsmasq(t, u)
	s := start(t, sample(), upstreams(u), withoutFilter)
	for _, query := range queries {
		testutil.Equal(t, stub(t, s.Addrs()[0], query), stub(t, peer, query))
	}
}

// startDnsmasq runs the dnsmasq that `make fetch` has unpacked, and returns its address. It has no
// cache, which would answer a repetition over TCP with only some of the records.
func startDnsmasq(t *testing.T, u *dnstest.Upstream) string {
	const root = "../build/debroot/host-dnsmasq-base"
	libs, err := os.ReadFile(filepath.Join(root, ".libs"))
	if err != nil {
		t.Skipf("no dnsmasq, run `make fetch`: %v", err)
	}
	port := fmt.Sprint(testutil.FreePort(t))
	cmd := exec.CommandContext(t.Context(), filepath.Join(root, "usr/sbin/dnsmasq"), "--no-daemon", "--conf-file=/dev/null",
		"--no-resolv", "--no-hosts", "--cache-size=0", "--bind-interfaces", "--listen-address=127.0.0.1", "--port="+port,
		"--server="+strings.Replace(u.Addr, ":", "#", 1))
	cmd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+strings.TrimSpace(string(libs)))
	testutil.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	addr := net.JoinHostPort("127.0.0.1", port)
	testutil.Eventually(t, 30*time.Second, 10*time.Millisecond, func() error {
		_, err := dns.Exchange(dnstest.Message("ready.test", "A"), addr)
		return err
	})
	return addr
}
