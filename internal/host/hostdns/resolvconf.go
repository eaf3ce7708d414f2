package hostdns

import (
	"bufio"
	"bytes"
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/text/textfile"
)

// stub is the configuration of the resolver in libc: the content of a resolv.conf, see resolv.conf(5).
type stub struct {
	servers []netip.Addr
	search  []string
	options []string
	other   []string // lines with other keywords, such as sortlist
	comment string   // the first comment line
}

// parseStub reads a resolv.conf. Like libc, it ignores lines with errors.
func parseStub(data []byte) stub {
	var s stub
	sc := bufio.NewScanner(bytes.NewReader(textfile.Plain(data)))
	for sc.Scan() {
		line := strings.TrimSpace(sc.Text())
		if line == "" {
			continue
		}
		if line[0] == '#' || line[0] == ';' {
			s.comment = cmp.Or(s.comment, strings.TrimSpace(line[1:]))
			continue
		}
		f := strings.Fields(line)
		switch f[0] {
		case "nameserver":
			if len(f) > 1 {
				if ip, err := netip.ParseAddr(f[1]); err == nil {
					s.servers = append(s.servers, ip.Unmap())
				}
			}
		case "search", "domain": // the last one counts
			s.search = f[1:]
		case "options":
			s.options = append(s.options, f[1:]...)
		default:
			s.other = append(s.other, line)
		}
	}
	return s
}

// readStub reads a resolv.conf. One that is missing or unreadable has no settings.
func readStub(path string) stub {
	data, _ := os.ReadFile(path)
	return parseStub(data)
}

// option is the value of an option such as ndots:1. ok tells whether the option is set.
func (s stub) option(name string) (value string, ok bool) {
	for _, o := range s.options {
		key, v, _ := strings.Cut(o, ":")
		if key == name {
			value, ok = v, true
		}
	}
	return value, ok
}

// domains is the search list without the "." that stands for an empty one.
func (s stub) domains() []string {
	return slices.DeleteFunc(slices.Clone(s.search), func(d string) bool {
		return !validDomain(strings.TrimSuffix(d, "."))
	})
}

// maxServers is how many nameserver lines glibc reads.
const maxServers = 3

// render makes a resolv.conf that asks berth, and keeps the other settings.
func (s stub) render(o Options) string {
	var b strings.Builder
	b.WriteString("# Written by `berth host install`. `berth host uninstall` puts the former file back.\n")
	fmt.Fprintf(&b, "nameserver %s\n", o.Address.Addr())
	if o.Fallback {
		n := 1
		for _, ip := range s.servers {
			if ip != o.Address.Addr() && n < maxServers {
				fmt.Fprintf(&b, "nameserver %s\n", ip)
				n++
			}
		}
	}
	if o.listsOwnAddr() {
		fmt.Fprintf(&b, "nameserver %s\n", OwnAddr)
	}
	if list := o.searchList(s.search); len(list) > 0 {
		fmt.Fprintf(&b, "search %s\n", strings.Join(list, " "))
	}
	if options := s.optionsFor(o); len(options) > 0 {
		fmt.Fprintf(&b, "options %s\n", strings.Join(options, " "))
	}
	for _, line := range s.other {
		b.WriteString(line + "\n")
	}
	return b.String()
}

// optionsFor leaves the options alone where a standby answers for the agent. Otherwise a silent agent must cost little time.
func (s stub) optionsFor(o Options) []string {
	if o.unit != nil && !o.Fallback {
		return s.options
	}
	options := []string{"timeout:2", "attempts:2"}
	for _, opt := range s.options {
		key, _, _ := strings.Cut(opt, ":")
		// rotate would send every second question past berth.
		if key != "timeout" && key != "attempts" && key != "rotate" && !slices.Contains(options, opt) {
			options = append(options, opt)
		}
	}
	return options
}

// text makes a resolv.conf with just these settings.
func (s stub) text() []byte {
	var lines []string
	for _, ip := range s.servers {
		lines = append(lines, "nameserver "+ip.String())
	}
	if len(s.search) > 0 {
		lines = append(lines, "search "+strings.Join(s.search, " "))
	}
	if len(s.options) > 0 {
		lines = append(lines, "options "+strings.Join(s.options, " "))
	}
	return []byte(strings.Join(append(lines, s.other...), "\n") + "\n")
}

// upstreams makes a resolv.conf with the servers only, without berth's own address.
func (s stub) upstreams(own netip.Addr) []byte {
	var b strings.Builder
	b.WriteString("# The resolvers that berth forwards to; saved by `berth host install`.\n")
	for _, ip := range s.servers {
		if ip != own {
			fmt.Fprintf(&b, "nameserver %s\n", ip)
		}
	}
	return []byte(b.String())
}
