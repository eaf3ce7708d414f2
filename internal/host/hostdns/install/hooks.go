package install

import (
	"strings"

	"berth/internal/host/hostdns"
)

// dhclientHook keeps dhclient from writing resolv.conf, and writes the servers that it learns into the upstreams file.
const dhclientHook = `# Written by ` + "`berth host install`" + `: resolv.conf asks berth, and berth asks the servers from DHCP.
make_resolv_conf() {
	[ -n "$new_domain_name_servers$new_dhcp6_name_servers" ] || return 0
	berth_tmp="` + hostdns.UpstreamsFile + `.$$"
	{
		echo "# The resolvers that berth forwards to; from dhclient on $interface."
		for berth_server in $new_domain_name_servers $new_dhcp6_name_servers; do
			echo "nameserver $berth_server"
		done
	} >"$berth_tmp" && mv -f "$berth_tmp" ` + hostdns.UpstreamsFile + `
	cp ` + hostdns.UpstreamsFile + " " + hostdns.UpstreamsCopy + `
}
`

// resolvconfHook is a script that resolvconf runs whenever a record changes. It writes the servers of all other records into
// the upstreams file. It also makes berth's own record again, if there is one, since a boot deletes all records.
func resolvconfHook(record string) string {
	keep := ""
	if record != "" {
		file := `"$dir/` + hostdns.ResolvconfRecord + `"`
		keep = "\t[ -s " + file + " ] || printf '" + strings.ReplaceAll(record, "\n", `\n`) + "' >" + file + "\n"
	}
	return `#!/bin/sh
# Written by ` + "`berth host install`" + `.
for dir in /run/resolvconf/interface /run/resolvconf/interfaces; do
	[ -d "$dir" ] || continue
` + keep + `	tmp="` + hostdns.UpstreamsFile + `.$$"
	{
		echo "# The resolvers that berth forwards to; from resolvconf."
		for record in "$dir"/*; do
			case "$record" in */lo.*) continue ;; esac
			[ -f "$record" ] && sed -n 's/^[[:space:]]*nameserver[[:space:]]\{1,\}/nameserver /p' "$record"
		done | awk '!seen[$0]++'
	} >"$tmp"
	if grep -q '^nameserver' "$tmp"; then
		mv -f "$tmp" ` + hostdns.UpstreamsFile + `
		cp ` + hostdns.UpstreamsFile + " " + hostdns.UpstreamsCopy + `
	else
		rm -f "$tmp"
	fi
done
exit 0
`
}
