// Package resolvconf parses resolv.conf.
package resolvconf

import (
	"cmp"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/text/textfile"
)

// ValidDomain tells whether s can stand in a configuration file as a domain.
func ValidDomain(s string) bool {
	if s == "" || len(s) > 253 {
		return false
	}
	for label := range strings.SplitSeq(s, ".") {
		if label == "" || len(label) > 63 || strings.Trim(strings.ToLower(label), "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" {
			return false
		}
	}
	return true
}

// File is the configuration of the resolver in libc: the content of a resolv.conf, see resolv.conf(5).
type File struct {
	Servers  []netip.Addr
	Search   []string
	Options  []string
	Other    []string // lines with other keywords, such as sortlist
	Comment  string   // the first comment line
	Comments []string // all comment lines, as they were written
}

// Parse reads a resolv.conf. Like libc, it ignores lines with errors. A comment may follow a setting.
func Parse(data []byte) File {
	var s File
	for line := range strings.Lines(string(textfile.Plain(data))) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		if line[0] == '#' || line[0] == ';' {
			s.Comment = cmp.Or(s.Comment, strings.TrimSpace(line[1:]))
			s.Comments = append(s.Comments, line)
			continue
		}
		settings := line
		if i := strings.IndexAny(line, "#;"); i >= 0 {
			settings = line[:i]
		}
		f := strings.Fields(settings)
		switch f[0] {
		case "nameserver":
			if len(f) > 1 {
				if ip, err := netip.ParseAddr(f[1]); err == nil {
					s.Servers = append(s.Servers, ip.Unmap())
				}
			}
		case "search", "domain": // the last one counts
			s.Search = f[1:]
		case "options":
			s.Options = append(s.Options, f[1:]...)
		default:
			s.Other = append(s.Other, line)
		}
	}
	return s
}

// Read reads a resolv.conf. One that is missing or unreadable has no settings.
func Read(path string) File {
	data, _ := os.ReadFile(path)
	return Parse(data)
}

// Option is the value of an option such as ndots:1. ok tells whether the option is set.
func (s File) Option(name string) (value string, ok bool) {
	for _, o := range s.Options {
		key, v, _ := strings.Cut(o, ":")
		if key == name {
			value, ok = v, true
		}
	}
	return value, ok
}

// Domains is the search list without the "." that stands for an empty one.
func (s File) Domains() []string {
	return slices.DeleteFunc(slices.Clone(s.Search), func(d string) bool {
		return !ValidDomain(strings.TrimSuffix(d, "."))
	})
}

// MaxServers is how many nameserver lines glibc reads.
const MaxServers = 3

// Text makes a resolv.conf with these comments and settings.
func (s File) Text() []byte {
	lines := slices.Clone(s.Comments)
	for _, ip := range s.Servers {
		lines = append(lines, "nameserver "+ip.String())
	}
	if len(s.Search) > 0 {
		lines = append(lines, "search "+strings.Join(s.Search, " "))
	}
	if len(s.Options) > 0 {
		lines = append(lines, "options "+strings.Join(s.Options, " "))
	}
	return []byte(strings.Join(append(lines, s.Other...), "\n") + "\n")
}
