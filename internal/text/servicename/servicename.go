// Package servicename maps the service name that a container asks for to the DNS label under
// which it is registered. Lookups use the same rules to find a service by either spelling.
package servicename

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"berth"
)

const (
	// IDNPrefix begins the label of an internationalized name (RFC 5890).
	IDNPrefix = "xn--"
	// AliasSuffix follows an Alias among an instance's DNS names.
	AliasSuffix = ".service"

	maxLabel = 63
)

// Fold returns a name or an ID as the catalog compares it. strings.EqualFold differs for some letters, such as İ and ſ.
func Fold(id string) string { return strings.ToLower(id) }

// Label returns the DNS label for name. Characters outside ASCII are kept as Punycode, so that
// names which differ only in those stay apart.
func Label(name string) string {
	if strings.ContainsFunc(name, international) {
		return punycode(name)
	}
	if label := ascii(name); label != "" {
		return label
	}
	return "unnamed"
}

// Alias returns the label that 0.1.0 gave to an internationalized name, and that clients may
// still use. It is "" for other names, and for those without an ASCII letter or digit.
func Alias(name string) string {
	if !strings.ContainsFunc(name, international) {
		return ""
	}
	return ascii(name)
}

// AliasOfLabel is Alias for a name in Punycode.
func AliasOfLabel(label string) string {
	name, _ := idna.Punycode.ToUnicode(label) // after an error it is label, which has no alias
	return Alias(name)
}

// Matches reports whether s was registered under another spelling of name.
func Matches(s *berth.ServiceInstance, name string) bool {
	return name != "" && strings.EqualFold(s.Meta[berth.MetaOrigName], name) ||
		s.HasDNSName(strings.ToLower(name)+AliasSuffix)
}

// Unambiguous returns entries if they all belong to one service, else nil.
func Unambiguous(entries []*berth.HealthEntry) []*berth.HealthEntry {
	for _, e := range entries {
		if e.Service.Name != entries[0].Service.Name {
			return nil
		}
	}
	return entries
}

// international leaves out punctuation and spaces, such as the curly quotes of pasted text.
func international(c rune) bool {
	return c > unicode.MaxASCII && c != utf8.RuneError &&
		unicode.In(c, unicode.Letter, unicode.Mark, unicode.Number, unicode.Symbol)
}

func labelRune(c rune) rune {
	if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' {
		return unicode.ToLower(c)
	}
	return '-'
}

func ascii(name string) string {
	label := strings.Map(labelRune, name)
	return strings.Trim(label[:min(len(label), maxLabel)], "-")
}

func punycode(name string) string {
	name = strings.Trim(strings.Map(func(c rune) rune {
		if international(c) {
			return unicode.ToLower(c)
		}
		return labelRune(c)
	}, name), "-")
	if utf8.RuneCountInString(name) <= maxLabel { // encoding takes quadratic time
		label, err := idna.Punycode.ToASCII(name)
		if err == nil && len(label) <= maxLabel {
			return label
		}
	}
	sum := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%s%x", IDNPrefix, sum[:10])
}
