package dnsmasq

import (
	"encoding/binary"
	"net/netip"
	"strings"
)

// Record types.
const (
	TypeA     = 1
	TypeCNAME = 5
	TypeAAAA  = 28
	typePTR   = 12
	typeMX    = 15
	typeTXT   = 16
	typeSRV   = 33
	typeNAPTR = 35
	typeANY   = 255
	typeCAA   = 257
)

var typeNumbers = map[string]uint16{
	"A": TypeA, "NS": 2, "CNAME": TypeCNAME, "SOA": 6, "NULL": 10, "PTR": typePTR, "HINFO": 13,
	"MX": typeMX, "TXT": typeTXT, "AAAA": TypeAAAA, "LOC": 29, "SRV": typeSRV, "NAPTR": typeNAPTR,
	"DNAME": 39, "DS": 43, "SSHFP": 44, "RRSIG": 46, "NSEC": 47, "DNSKEY": 48, "NSEC3": 50,
	"TLSA": 52, "SVCB": 64, "HTTPS": 65, "SPF": 99, "ANY": typeANY, "URI": 256, "CAA": typeCAA,
}

// Record is a local resource record of class IN.
type Record struct {
	Name   string // in lower case, without the final dot
	Type   uint16
	TTL    uint32
	Data   []byte // in wire format, not compressed
	Target string // of CNAME, MX and SRV; Data ends with it
}

func addressType(ip netip.Addr) uint16 {
	if ip.Is4() {
		return TypeA
	}
	return TypeAAAA
}

// appendName packs a name from parseName; "" is the root.
func appendName(data []byte, name string) []byte {
	if name != "" {
		for label := range strings.SplitSeq(name, ".") {
			data = appendString(data, label)
		}
	}
	return append(data, 0)
}

// appendString packs a text, as several strings if it has more than 255 bytes.
func appendString(data []byte, text string) []byte {
	for first := true; first || text != ""; first = false {
		n := min(len(text), 255)
		data = append(append(data, byte(n)), text[:n]...)
		text = text[n:]
	}
	return data
}

// appendNumbers packs each text as a number of 16 bits.
func appendNumbers(data []byte, texts ...string) ([]byte, error) {
	for _, text := range texts {
		n, err := parseNumber(text, maxUint16)
		if err != nil {
			return nil, err
		}
		data = binary.BigEndian.AppendUint16(data, uint16(n))
	}
	return data, nil
}
