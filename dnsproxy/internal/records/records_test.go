package records

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

const (
	name     = "\x03www\x04test\x00"
	question = name + "\x00\x01\x00\x01"
	end      = wire.HeaderLen + len(question)
)

// record is owned by the question's name. In the first one, the TTL is at 0x20 and the data at 0x26.
func record(rtype uint16, data string) string {
	r := Record{Type: rtype, Class: dns.ClassINET, TTL: 300, Data: data}
	return string(r.AppendBody([]byte("\xc0\x0c")))
}

func response(answers ...string) []byte {
	return dnstest.Packet(0x8180, [4]uint16{1, uint16(len(answers))}, question, strings.Join(answers, ""))
}

const malformed = "malformed"

var dataCases = []struct {
	rtype      uint16
	sent, want string
}{
	{dns.TypeCNAME, "\x01A\xc0\x10", "\x01A\x04test\x00"},
	{dns.TypeSOA, "\x01a\xc0\x10\x01b\xc0\x26rest", "\x01a\x04test\x00\x01b\x01a\x04test\x00rest"},
	{dns.TypeSRV, "123456\xc0\x0c", "123456" + name},
	{dns.TypeNAPTR, "1234\x02\xc0\x0c\x00\x01\\\xc0\x0c", "1234\x02\xc0\x0c\x00\x01\\" + name},
	{dns.TypeNAPTR, "1234\xff", "1234\xff"},
	{dns.TypeSVCB, "12\x00\xc0\x0c", "12\x00\xc0\x0c"},
	{dns.TypeSVCB, "12\x50", "12\x50"},
	{dns.TypeCAA, "\x00\x05issue\\065\"", "\x00\x05issue\\065\""},
	{dns.TypeTXT, "", ""},
	{65280, "\xc0\x0c", "\xc0\x0c"},
	{dns.TypeA, "12345", malformed},
	{dns.TypeCNAME, "", malformed},
	{dns.TypeCNAME, "\xc0\x00", malformed},
	{dns.TypeCNAME, "\xc0\x26", malformed},
	{dns.TypeCNAME, "\x01x\xc0\x26", malformed},
	{dns.TypeCNAME, "\xff\xff", malformed},
	{dns.TypeCNAME, strings.Repeat("\x01x", 125) + "\xc0\x10", malformed},
	{dns.TypeMX, "12\x05ab", malformed},
}

func TestParse_Data(t *testing.T) {
	for _, c := range dataCases {
		got := malformed
		if r := Parse(response(record(c.rtype, c.sent)), end); r != nil {
			got = r.Answer[0].Data
		}
		if got != c.want {
			t.Errorf("type %d with %q: got %q, want %q", c.rtype, c.sent, got, c.want)
		}
	}
}

func TestParse_Sections(t *testing.T) {
	const badVersion = "\x00\x00\x29\x04\xd0\x01\x00\x00\x00\x00\x00"
	a := record(dns.TypeA, "1234")
	for want, msg := range map[string][]byte{
		"1 0 1 16 true": dnstest.Packet(0x8180, [4]uint16{1, 1, 0, 2}, question, a, badVersion, a),
		"1 0 0 0 false": dnstest.Packet(0x8180, [4]uint16{1, 1, 0, 1}, question, a, a[:5]),
		"2 0 0 0 false": dnstest.Packet(0x8180, [4]uint16{1, 2, 9, 9}, question, a, a),
		"0 1 0 3 false": dnstest.Packet(0x8183, [4]uint16{1, 0, 1}, question, a, "trailing"),
		malformed:       dnstest.Packet(0x8180, [4]uint16{1, 1, 1}, question, a, a[:5]),
	} {
		got := malformed
		if r := Parse(msg, end); r != nil {
			got = fmt.Sprint(len(r.Answer), len(r.Authority), len(r.Additional), r.Rcode, r.EDNS)
		}
		testutil.Equal(t, got, want)
	}
}

func repack(list []Record) []byte {
	var p Packer
	p.Reset(name)
	for i := range list {
		p.Add(&list[i])
	}
	return dnstest.Packet(0x8180, [4]uint16{1, uint16(len(list))}, question, string(p.Body()))
}

func TestPacker_CompressesOnlyTheTypesOfRFC1035(t *testing.T) {
	sent := response(record(dns.TypeMX, "12"+name), record(dns.TypeSRV, "123456\xc0\x0c"))
	want := response(record(dns.TypeMX, "12\xc0\x0c"), record(dns.TypeSRV, "123456"+name))
	testutil.Equal(t, repack(Parse(sent, end).Answer), want)
}

func TestPacker_NamesBeyondThePointersReach(t *testing.T) {
	far := record(dns.TypeCNAME, "\x03far\x00")
	list := Parse(response(record(dns.TypeNULL, strings.Repeat("x", maxPointer)), far, far), end).Answer
	testutil.Equal(t, Parse(repack(list), end).Answer, list)
}

// What Parse takes survives packing, and has the names that the library finds.
func FuzzParse(f *testing.F) {
	for _, c := range dataCases {
		f.Add(response(record(c.rtype, c.sent), record(dns.TypePTR, "\x01b\x01A\xc0\x10")))
	}
	f.Fuzz(func(t *testing.T, msg []byte) {
		if len(msg) < end {
			return
		}
		msg = slices.Clip(slices.Clone(msg))
		copy(msg[4:], "\x00\x01")
		copy(msg[wire.HeaderLen:], question)
		r := Parse(msg, end)
		if r == nil {
			return
		}
		all := slices.Concat(r.Answer, r.Authority, r.Additional)
		again := Parse(repack(all), end)
		if again == nil || len(again.Answer) != len(all) {
			t.Fatalf("%x is packed as %x", msg, repack(all))
		}
		for i, got := range again.Answer {
			testutil.Equal(t, Lower(got.Owner), Lower(all[i].Owner))
			if layoutOf(got.Type).names == 0 || all[i].Target() != "" { // else it has no valid name, and may get one by chance
				got.Owner = all[i].Owner
				testutil.Equal(t, got, all[i])
			}
		}
		var m dns.Msg
		if m.Unpack(msg) != nil || len(m.Answer) != len(r.Answer) {
			return
		}
		for i, rr := range m.Answer {
			owner, _, err := dns.UnpackDomainName([]byte(r.Answer[i].Owner), 0)
			testutil.NoError(t, err)
			testutil.Equal(t, owner, rr.Header().Name)
		}
	})
}
