package proxylabels

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/idna"

	"berth/internal/text/plain"
)

var (
	// caddyLabel captures a label's site block, its directive and its subdirective. The numbers around those only sort
	// them and keep them apart.
	caddyLabel = regexp.MustCompile(`^(caddy(?:_\d+)?)(?:\.(?:\d+_)?([^.]+?)(?:_\d+)?(?:\.(?:\d+_)?(.+?)(?:_\d+)?)?)?$`)
	// caddyAddress captures the scheme, host, port and path of a site's address.
	caddyAddress   = regexp.MustCompile(`^(?:(https?)://)?([^:/]+)(?::(\d+))?(/.*)?$`)
	caddyTemplate  = regexp.MustCompile(`(?s)\{\{.*?\}\}`)
	caddyUpstreams = regexp.MustCompile(`\{\{\s*upstreams\b[^}]*?\s(\d+)`)
)

// caddyHandlers are the directives whose first argument says which requests the container gets.
var caddyHandlers = []string{"reverse_proxy", "php_fastcgi", "handle", "handle_path", "route"}

// caddySite has the labels of one site block.
type caddySite struct {
	addresses []string
	matchers  []string               // of its handlers: a path, @name or anyPath
	named     map[[2]string][]string // the arguments of each @name, by their kind, such as path or host
	tls       bool
	backend   int
}

func caddyRoutes(labels map[string]string, b *budget) (routes []Route) {
	sites := map[string]*caddySite{}
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		if m := caddyLabel.FindStringSubmatch(label); m != nil {
			if sites[m[1]] == nil {
				sites[m[1]] = &caddySite{named: map[[2]string][]string{}}
			}
			sites[m[1]].set(m[2], m[3], labels[label])
		}
	}
	for _, label := range slices.Sorted(maps.Keys(sites)) {
		site, from := sites[label], "label "+label
		if names, combinations := site.size(); !b.admit(from, names, combinations) {
			continue
		}
		for _, address := range site.addresses {
			m := caddyAddress.FindStringSubmatch(address)
			if m == nil {
				continue
			}
			r := Route{From: from, Scheme: cmp.Or(m[1], schemeHTTPS), Port: portNumber(m[3]),
				Backend: site.backend, proxies: []string{caddy}}
			if r.Port == 80 {
				r.Scheme = schemeHTTP
			}
			for r.Host, r.Paths = range site.hosts(caddyHost(m[2])) {
				if m[4] != "" {
					r.Paths = []string{m[4]}
				}
				routes = append(routes, r)
			}
		}
	}
	return routes
}

func (s *caddySite) set(directive, subdirective, value string) {
	if m := caddyUpstreams.FindStringSubmatch(value); m != nil {
		s.backend = cmp.Or(s.backend, portNumber(m[1]))
	}
	// Only the proxy can run a template. The braces that remain make its word no valid name.
	args := strings.FieldsFunc(caddyTemplate.ReplaceAllString(value, "{}"), func(c rune) bool {
		return strings.ContainsRune(" \t\r\n,\"`", c)
	})
	switch {
	case directive == "":
		s.addresses = args
	case directive == "tls":
		s.tls = true
	case directive[0] == '@':
		if subdirective == "" && len(args) > 0 {
			subdirective, args = args[0], args[1:]
		}
		if subdirective == "host" {
			args = plain.Each(args, caddyHost)
		}
		key := [2]string{directive, subdirective}
		s.named[key] = append(s.named[key], args...)
	case subdirective != "" || !slices.Contains(caddyHandlers, directive):
	case len(args) > 0 && (args[0][0] == '/' || args[0][0] == '@'):
		s.matchers = append(s.matchers, args[0])
	default:
		s.matchers = append(s.matchers, anyPath)
	}
}

// caddyHost returns a name as Caddy matches it: an international one in its xn-- form.
func caddyHost(name string) string {
	const maxBytes = 4 * 253 // of a valid name in UTF-8; encoding takes quadratic time
	name = canonical(name)
	if len(name) > maxBytes {
		return name
	}
	if ascii, err := idna.ToASCII(name); err == nil {
		return ascii
	}
	return name
}

// size returns upper bounds of the site's names, and of their combinations with paths.
func (s *caddySite) size() (names, combinations int) {
	for key, args := range s.named {
		if key[1] == "host" {
			names += len(args)
		}
	}
	for _, matcher := range s.matchers {
		hosts, paths := s.named[[2]string{matcher, "host"}], s.named[[2]string{matcher, "path"}]
		combinations = min(combinations+product(1+len(hosts), 1+len(paths)), maxCombinations)
	}
	return product(1+names, len(s.addresses)), product(1+combinations, len(s.addresses))
}

// hosts returns the names that the site serves at one of its addresses, each with its paths. Containers often share a
// wildcard site for its certificate, and each picks its own name with a host matcher.
func (s *caddySite) hosts(address string) map[string][]string {
	domain, wildcard := strings.CutPrefix(address, "*")
	hosts := map[string][]string{}
	if len(s.matchers) == 0 && !(wildcard && s.tls) {
		hosts[address] = []string{anyPath}
	}
	for _, matcher := range s.matchers {
		names, paths := s.named[[2]string{matcher, "host"}], s.named[[2]string{matcher, "path"}]
		if strings.HasPrefix(matcher, "/") {
			paths = []string{matcher}
		} else if len(paths) == 0 {
			paths = []string{anyPath}
		}
		if len(names) == 0 {
			names = []string{address}
		}
		for _, name := range names {
			if name == address || wildcard && strings.HasSuffix(name, domain) {
				hosts[name] = append(hosts[name], paths...)
			}
		}
	}
	return hosts
}
