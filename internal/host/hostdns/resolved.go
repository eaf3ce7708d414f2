package hostdns

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/text/textfile"
)

const (
	resolvedDropIn  = "/etc/systemd/resolved.conf.d/berth.conf"
	trustAnchorFile = "/etc/dnssec-trust-anchors.d/berth.negative"

	searchLastComment = "# --search last: global domains come first, so those of links are repeated.\n"
)

// systemdLines returns the lines, without comments, of systemd's configuration files that match
// the patterns, except berth's. A file in /etc hides one of the same name in /run and /usr/lib.
func (h *Host) systemdLines(patterns ...string) (lines []string) {
	for _, pattern := range patterns {
		files := map[string]string{}
		for _, dir := range []string{"/usr/lib/", "/usr/local/lib/", "/run/", "/etc/"} {
			found, _ := filepath.Glob(h.path(dir + pattern))
			for _, file := range found {
				files[filepath.Base(file)] = file
			}
		}
		delete(files, filepath.Base(resolvedDropIn))
		delete(files, filepath.Base(trustAnchorFile))
		for _, name := range slices.Sorted(maps.Keys(files)) {
			data, _ := os.ReadFile(files[name]) // resolved skips an unreadable file too
			for line := range strings.Lines(string(textfile.Plain(data))) {
				if line = strings.TrimSpace(line); line != "" && line[0] != '#' && line[0] != ';' {
					lines = append(lines, line)
				}
			}
		}
	}
	return lines
}

// resolvedSetting returns the administrator's values of a list in resolved.conf.
func (h *Host) resolvedSetting(key string) (values []string) {
	for _, line := range h.systemdLines("systemd/resolved.conf", "systemd/resolved.conf.d/*.conf") {
		if k, v, _ := strings.Cut(line, "="); strings.TrimSpace(k) == key {
			if v == "" {
				values = nil
			}
			values = append(values, strings.Fields(v)...)
		}
	}
	return values
}

// globalUpstreams returns the administrator's global servers, whose place berth takes, and then those of all. It leaves
// the latter out if all names are routed to the global servers with Domains=~., as for a Pi-hole.
func (h *Host) globalUpstreams(all stub) stub {
	var global stub
	for _, text := range h.resolvedSetting("DNS") {
		text, _, _ = strings.Cut(text, "#") // the name for TLS
		if ip, err := netip.ParseAddr(text); err == nil {
			global.servers = append(global.servers, ip)
		}
	}
	if len(global.servers) > 0 && slices.Contains(h.resolvedSetting("Domains"), "~.") {
		return global
	}
	for _, ip := range all.servers {
		if !slices.Contains(global.servers, ip) {
			global.servers = append(global.servers, ip)
		}
	}
	return global
}

// searchedRoutes send a catalog name with a search domain behind it to berth, which denies it. resolved would ask the link
// that has the domain, where a wildcard may answer. With a link of its own berth forwards to resolved, so it must get no
// name that the site may have.
func (o *Options) searchedRoutes(present stub) (routes []string) {
	zones := []string{o.Domain}
	if o.Link {
		zones = []string{"service." + o.Domain, "node." + o.Domain, searchDomain(o.Domain)}
	}
	for _, domain := range withoutOwn(present.domains(), o.Domain) {
		for _, zone := range zones {
			if name := zone + "." + strings.TrimSuffix(domain, "."); validDomain(name) {
				routes = append(routes, "~"+name)
			}
		}
	}
	return routes
}

// negativeTrustAnchors exempts berth's domain, which the signed root denies, from validation.
// resolved drops its built-in anchors as soon as a file has one (dnssec-trust-anchors.d(5)), so
// the first such file must repeat them.
func (h *Host) negativeTrustAnchors(domain string) string {
	text := "# Written by `berth host install`.\n" + domain + "\n"
	if len(h.systemdLines("dnssec-trust-anchors.d/*.negative")) > 0 {
		return text
	}
	builtIn := []string{
		"corp", "home", "home.arpa", "internal", "intranet", "lan", "local", "private", "test",
		"ipv4only.arpa", "resolver.arpa", "170.0.0.192.in-addr.arpa", "171.0.0.192.in-addr.arpa",
		"d.f.ip6.arpa", "10.in-addr.arpa", "168.192.in-addr.arpa",
	}
	for i := 16; i < 32; i++ {
		builtIn = append(builtIn, fmt.Sprintf("%d.172.in-addr.arpa", i))
	}
	return text + "# The built-in list, which this file replaces:\n" + strings.Join(builtIn, "\n") + "\n"
}

// outdatedDropIn says what a new installation would correct in mode resolved, or "".
func (h *Host) outdatedDropIn(r *record) string {
	dropIn, _ := os.ReadFile(h.path(resolvedDropIn)) // other modes have none
	if strings.Contains(string(dropIn), "\nDNSSEC=no\n") {
		return "an earlier release set DNSSEC=no for the whole host in " + resolvedDropIn
	}
	search, own := readStub(h.path(resolvedReal)).domains(), searchDomain(r.Domain)
	if !slices.Contains(search, own) {
		own = formerSearchDomain(r.Domain)
	}
	after := search[slices.Index(search, own)+1:]
	if strings.Contains(string(dropIn), searchLastComment) && len(after) > 0 {
		return "despite --search last, " + own + " is now searched before " + strings.Join(after, ", ")
	}
	return ""
}
