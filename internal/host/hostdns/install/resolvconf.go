package install

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/resolvconf"
)

// writeResolvConf plans berth's own resolv.conf.
func (p *plan) writeResolvConf() error {
	if p.upstreams.Kind == hostfile.Plain {
		if err := p.checkNotBehind(); err != nil {
			return err
		}
	}
	if err := p.hookDhcpcd(); err != nil {
		return err
	}
	return p.write(hostdns.ResolvConfPath, render(p.f.Conf, p.o)+p.superseded(), hostfile.ModeFile)
}

// formerComment starts the line with the servers that berth has replaced. A VPN client saves resolv.conf and later puts it
// back, and then only that line tells the watcher which upstreams belong to the file.
const formerComment = "# Former servers:"

func formerServers(s resolvconf.File) (servers []netip.Addr) {
	for _, line := range s.Comments {
		list, ok := strings.CutPrefix(line, formerComment)
		for text := range strings.FieldsSeq(list) {
			if ip, err := netip.ParseAddr(text); ok && err == nil {
				servers = append(servers, ip)
			}
		}
	}
	return servers
}

// othersComments returns the comments without berth's.
func othersComments(s resolvconf.File) []string {
	return slices.DeleteFunc(slices.Clone(s.Comments), func(line string) bool {
		return strings.HasPrefix(line, hostdns.Marker) || strings.HasPrefix(line, formerComment) || strings.HasPrefix(line, supersedesComment)
	})
}

// trailer has the comments of a watched file. Some writers clean up only where they find their own comment. Comments at the
// top would make Tailscale and openresolv take the file for another program's.
func trailer(s resolvconf.File, o Options) (lines []string) {
	if o.unit == nil {
		return nil
	}
	if len(s.Servers) > 0 {
		lines = append(lines, formerComment+" "+probe.JoinAddrs(s.Servers))
	}
	return append(lines, othersComments(s)...)
}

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
	for _, line := range slices.Concat(s.Other, trailer(s, o)) {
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
func upstreamsText(s resolvconf.File, o Options) []byte {
	var b strings.Builder
	b.WriteString("# The resolvers that berth forwards to; saved by `berth host install`.\n")
	for i, ip := range s.Servers {
		own := ip == o.Address.Addr() || ip == hostdns.OwnAddr && o.unit != nil // without a unit, that is an outer host's berth
		if !own && !slices.Contains(s.Servers[:i], ip) {
			fmt.Fprintf(&b, "nameserver %s\n", ip)
		}
	}
	return []byte(b.String())
}
