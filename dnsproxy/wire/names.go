package wire

import "strings"

// PackName packs a dotted name in lower case; "" and "." are the root. There is no escaping.
func PackName(s string) ([]byte, bool) {
	s = strings.TrimSuffix(s, ".")
	if s == "" {
		return []byte{0}, true
	}
	return AppendName(make([]byte, 0, len(s)+2), strings.ToLower(s))
}

// AppendName appends a dotted name in wire format. It is false if a label is empty, has more than 63 bytes, or has a space
// or control byte, or if the name has more than 255 bytes.
func AppendName(b []byte, s string) ([]byte, bool) {
	start := len(b)
	for s = strings.TrimSuffix(s, "."); s != ""; {
		var label string
		label, s, _ = strings.Cut(s, ".")
		if len(label) == 0 || len(label) > 63 {
			return b[:start], false
		}
		for i := range len(label) {
			if c := label[i]; c <= ' ' || c == 0x7f {
				return b[:start], false
			}
		}
		b = append(b, byte(len(label)))
		b = append(b, label...)
	}
	b = append(b, 0)
	if len(b)-start > maxName {
		return b[:start], false
	}
	return b, true
}

// NameText is a wire name as dotted text. Special bytes become \DDD, so that a name cannot forge a log line.
func NameText(name []byte) string {
	if len(name) <= 1 {
		return "."
	}
	var sb strings.Builder
	for i := 0; i < len(name) && name[i] != 0; {
		n := int(name[i])
		if i+1+n > len(name) {
			break
		}
		for _, c := range name[i+1 : i+1+n] {
			if c <= ' ' || c >= 0x7f || c == '.' || c == '\\' || c == '"' {
				sb.WriteByte('\\')
				sb.WriteByte('0' + c/100)
				sb.WriteByte('0' + c/10%10)
				sb.WriteByte('0' + c%10)
				continue
			}
			sb.WriteByte(c)
		}
		sb.WriteByte('.')
		i += 1 + n
	}
	return sb.String()
}

// EqualFold compares names without regard to letter case.
func EqualFold(a, b []byte) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if lowerTable[a[i]] != lowerTable[b[i]] {
			return false
		}
	}
	return true
}

// lowerTable maps ASCII letters to lower case.
var lowerTable = func() (t [256]byte) {
	for i := range t {
		t[i] = byte(i)
	}
	for c := 'A'; c <= 'Z'; c++ {
		t[c] = byte(c) + 'a' - 'A'
	}
	return t
}()

// Suffix tells whether name is in zone or is the zone, and where in name the zone begins.
func Suffix(name, zone []byte) (int, bool) {
	at := len(name) - len(zone)
	if at < 0 || string(name[at:]) != string(zone) {
		return 0, false
	}
	for i := 0; i <= at; {
		if i == at {
			return at, true
		}
		i += 1 + int(name[i])
	}
	return 0, false
}

// SplitName is the labels of a wire name, without the root.
func SplitName(name []byte) []string {
	out, text := make([]string, 0, 4), string(name)
	for i := 0; i < len(name) && name[i] != 0; i += 1 + int(name[i]) {
		out = append(out, text[i+1:i+1+int(name[i])])
	}
	return out
}
