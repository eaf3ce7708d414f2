package probe

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/resolvconf"
	"berth/internal/text/textfile"
)

// systemdLines returns the lines, without comments, of systemd's configuration files that match
// the patterns, except berth's. A file in /etc hides one of the same name in /run and /usr/lib.
func systemdLines(h *hostdns.Host, patterns ...string) (lines []string) {
	for _, pattern := range patterns {
		files := map[string]string{}
		for _, dir := range []string{"/usr/lib/", "/usr/local/lib/", "/run/", "/etc/"} {
			found, _ := filepath.Glob(h.Path(dir + pattern))
			for _, file := range found {
				files[filepath.Base(file)] = file
			}
		}
		delete(files, filepath.Base(hostdns.ResolvedDropIn))
		delete(files, filepath.Base(hostdns.TrustAnchorFile))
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

// ResolvedSetting returns the administrator's values of a list in resolved.conf.
func ResolvedSetting(h *hostdns.Host, key string) (values []string) {
	for _, line := range systemdLines(h, "systemd/resolved.conf", "systemd/resolved.conf.d/*.conf") {
		if k, v, _ := strings.Cut(line, "="); strings.TrimSpace(k) == key {
			if v == "" {
				values = nil
			}
			values = append(values, strings.Fields(v)...)
		}
	}
	return values
}

// GlobalUpstreams returns the administrator's global servers, whose place berth takes, and then those of all. It leaves
// the latter out if all names are routed to the global servers with Domains=~., as for a Pi-hole.
func GlobalUpstreams(h *hostdns.Host, all resolvconf.File) resolvconf.File {
	var global resolvconf.File
	for _, text := range ResolvedSetting(h, "DNS") {
		text, _, _ = strings.Cut(text, "#") // the name for TLS
		if ip, err := netip.ParseAddr(text); err == nil {
			global.Servers = append(global.Servers, ip)
		}
	}
	if len(global.Servers) > 0 && slices.Contains(ResolvedSetting(h, "Domains"), "~.") {
		return global
	}
	for _, ip := range all.Servers {
		if !slices.Contains(global.Servers, ip) {
			global.Servers = append(global.Servers, ip)
		}
	}
	return global
}

// NegativeTrustAnchors exempts berth's domain, which the signed root denies, from validation.
// resolved drops its built-in anchors as soon as a file has one (dnssec-trust-anchors.d(5)), so
// the first such file must repeat them.
func NegativeTrustAnchors(h *hostdns.Host, domain string) string {
	text := "# Written by `berth host install`.\n" + domain + "\n"
	if len(systemdLines(h, "dnssec-trust-anchors.d/*.negative")) > 0 {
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

// DNSOverTLS returns the setting by which systemd-resolved encrypts this host's queries, or "".
func DNSOverTLS(ctx context.Context, h *hostdns.Host) string {
	if !h.Exists(hostdns.ResolvedReal) {
		return ""
	}
	if setting := configuredDNSOverTLS(h); setting != "" {
		return setting
	}
	// networkd, NetworkManager and VPN clients set it for single links: "Link 2 (eth0): yes".
	out, _ := h.Runner().Run(ctx, "", "resolvectl", "dnsovertls")
	for line := range strings.Lines(out) {
		if scope, value, _ := strings.Cut(strings.TrimSpace(line), ": "); encrypts(value) {
			return fmt.Sprintf("DNSOverTLS=%s for %s", value, scope)
		}
	}
	return ""
}

func configuredDNSOverTLS(h *hostdns.Host) string {
	if values := ResolvedSetting(h, "DNSOverTLS"); len(values) > 0 && encrypts(values[len(values)-1]) {
		return "DNSOverTLS=" + values[len(values)-1]
	}
	return ""
}

func encrypts(value string) bool {
	return slices.Contains([]string{"opportunistic", "yes", "y", "true", "t", "on", "1"}, strings.ToLower(value))
}
