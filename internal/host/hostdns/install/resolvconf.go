package install

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/resolvconf"
)

// render makes a resolv.conf that asks berth, and keeps the other settings.
func render(s resolvconf.File, o Options) string {
	var b strings.Builder
	b.WriteString("# Written by `berth host install`. `berth host uninstall` puts the former file back.\n")
	fmt.Fprintf(&b, "nameserver %s\n", o.Address.Addr())
	if o.Fallback {
		n := 1
		for _, ip := range s.Servers {
			if ip != o.Address.Addr() && n < resolvconf.MaxServers {
				fmt.Fprintf(&b, "nameserver %s\n", ip)
				n++
			}
		}
	}
	if o.listsOwnAddr() {
		fmt.Fprintf(&b, "nameserver %s\n", hostdns.OwnAddr)
	}
	if list := o.searchList(s.Search); len(list) > 0 {
		fmt.Fprintf(&b, "search %s\n", strings.Join(list, " "))
	}
	if options := optionsFor(s, o); len(options) > 0 {
		fmt.Fprintf(&b, "options %s\n", strings.Join(options, " "))
	}
	for _, line := range s.Other {
		b.WriteString(line + "\n")
	}
	return b.String()
}

// optionsFor leaves the options alone where a standby answers for the agent. Otherwise a silent agent must cost little time.
func optionsFor(s resolvconf.File, o Options) []string {
	if o.unit != nil && !o.Fallback {
		return s.Options
	}
	options := []string{"timeout:2", "attempts:2"}
	for _, opt := range s.Options {
		key, _, _ := strings.Cut(opt, ":")
		// rotate would send every second question past berth.
		if key != "timeout" && key != "attempts" && key != "rotate" && !slices.Contains(options, opt) {
			options = append(options, opt)
		}
	}
	return options
}

// upstreamsText makes a resolv.conf with the servers only, without berth's own address.
func upstreamsText(s resolvconf.File, own netip.Addr) []byte {
	var b strings.Builder
	b.WriteString("# The resolvers that berth forwards to; saved by `berth host install`.\n")
	for _, ip := range s.Servers {
		if ip != own {
			fmt.Fprintf(&b, "nameserver %s\n", ip)
		}
	}
	return []byte(b.String())
}
