package install

import (
	"strings"

	"berth/internal/host/hostdns"
)

// Hooks pass on the servers that a program learns but does not write into resolv.conf.

// saveUpstreams is a shell function that takes the servers. Hooks run as root, so it opens no file in the agent's directory,
// where a name may be a link, and only renames one to there.
const saveUpstreams = `berth_save_upstreams() (
	[ $# -gt 0 ] || exit 0
	umask 022
	mkdir -p ` + hostdns.CopyDir + `
	tmp="` + hostdns.UpstreamsCopy + `.$$"
	for file in ` + hostdns.UpstreamsCopy + " " + hostdns.UpstreamsFile + `; do
		{
			echo "# The resolvers that berth forwards to."
			printf 'nameserver %s\n' "$@"
		} >"$tmp" && mv -fT "$tmp" "$file"
	done
)
`

// dhclientHook keeps dhclient from writing resolv.conf, so that no lookup fails at a renewal.
const dhclientHook = "# Written by `berth host install`: resolv.conf asks berth, and berth asks the servers from DHCP.\n" +
	saveUpstreams + `make_resolv_conf() {
	berth_save_upstreams $new_domain_name_servers $new_dhcp6_name_servers
}
`

const hookHead = "#!/bin/sh\n" + hostdns.Marker + "\n" + saveUpstreams

// openresolvHook takes the list that openresolv gives its subscribers. Where it keeps its records depends on its version.
const openresolvHook = hookHead + "berth_save_upstreams $NAMESERVERS\nexit 0\n"

// resolvconfHook is for Debian's resolvconf. It also makes berth's own record again, since a boot deletes all records.
func resolvconfHook(own string) string {
	return hookHead + `cd /run/resolvconf/interface || exit 0
[ -s ` + hostdns.ResolvconfRecord + ` ] || printf '` + strings.ReplaceAll(own, "\n", `\n`) + `' >` + hostdns.ResolvconfRecord + `
berth_save_upstreams $(awk 'FILENAME !~ /^\.\/lo\./ && $1 == "nameserver" && !seen[$2]++ {print $2}' ./*)
exit 0
`
}
