package install

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
)

// Hooks pass on the servers that a program learns but does not write into resolv.conf.

// saveUpstreams is a shell function that takes the servers. Hooks run as root, so it opens no file in the agent's directory,
// where a name may be a link, and only renames one to there. It writes nothing while the servers stay the same.
const saveUpstreams = `berth_save_upstreams() (
	[ $# -gt 0 ] || exit 0
	umask 022
	mkdir -p ` + hostdns.CopyDir + `
	[ -w ` + hostdns.CopyDir + ` ] || exit 0
	if [ -f ` + hostdns.UpstreamsFile + ` ] && [ ! ` + hostdns.UpstreamsCopy + " -nt " + hostdns.UpstreamsFile + ` ]; then
		[ "$(grep -s ^nameserver ` + hostdns.UpstreamsCopy + `)" != "$(printf 'nameserver %s\n' "$@")" ] || exit 0
	fi
	tmp="` + hostdns.UpstreamsCopy + `.$$"
	for file in ` + hostdns.UpstreamsCopy + " " + hostdns.UpstreamsFile + `; do
		{
			echo "# The resolvers that berth forwards to."
			printf 'nameserver %s\n' "$@"
		} >"$tmp" && mv -fT "$tmp" "$file"
	done
)
`

// dhcpHookHead has the functions with which a DHCP client leaves berth's resolv.conf alone, so that no lookup fails.
// berth_divert saves its input as one of hostdns.DivertedFiles, and the servers in it as the upstreams.
const dhcpHookHead = "# Written by `berth host install`: resolv.conf asks berth, and berth asks the servers from DHCP.\n" +
	saveUpstreams + `berth_has_resolv_conf() {
	grep -qsF '` + hostdns.Marker + "' " + hostdns.ResolvConfPath + " " + hostdns.TailscaleBackup + `
}
berth_divert() (
	umask 022
	mkdir -p "${1%/*}" && cat >"$1.$$" && mv -f "$1.$$" "$1" || exit
	berth_save_upstreams $(awk '$1 == "nameserver" && !seen[$2]++ {print $2}' "$1")
	exit 0
)
`

// dhcpcdHook lets dhcpcd assemble its file as always. dhcpcd writes a file only if comp_file finds a difference.
const dhcpcdHook = dhcpHookHead + `comp_file() {
	[ "$1" = ` + hostdns.ResolvConfPath + ` ] && berth_has_resolv_conf && berth_divert ` + hostdns.DhcpcdOwn + ` <"$2" && return
	[ -e "$1" ] && [ -e "$2" ] && [ "$(cksum <"$1")" = "$(cksum <"$2")" ]
}
`

// dhclientHook yields to a hook that always replaces make_resolv_conf, with which administrators refuse DHCP's settings.
const dhclientHook = dhcpHookHead + `if berth_has_resolv_conf && ! grep -qsR ^make_resolv_conf /etc/dhcp/dhclient-enter-hooks*; then
	make_resolv_conf() {
		{
			case " $new_domain_search " in
			*" $new_domain_name "* | *" $new_domain_name. "*) echo search $new_domain_search $new_dhcp6_domain_search ;;
			*) echo search $new_domain_name $new_domain_search ;;
			esac
			printf 'nameserver %s\n' $new_domain_name_servers $new_dhcp6_name_servers
		} | sed "/^search$/d; s/ [fF][eE]80:.*/&%$interface/" | berth_divert ` + hostdns.DhclientOwn + `
	}
fi
`

// serversOnlyHook is dhclientHook for an installation of a release up to 0.5.0, where edits of resolv.conf outlast a lease.
const serversOnlyHook = hostdns.Marker + "\n" + saveUpstreams + `make_resolv_conf() {
	berth_save_upstreams $new_domain_name_servers $new_dhcp6_name_servers
}
`

func (p *plan) hookDhclient() error {
	if !hostfile.IsDir(p.h.Path(filepath.Dir(hostdns.DhclientHookFile))) {
		return nil
	}
	text := dhclientHook
	if old := p.f.old.Change(hostdns.DhclientHookFile); old.Path != "" && !strings.Contains(string(old.After.Data), "berth_divert") {
		text = serversOnlyHook
	}
	return p.write(hostdns.DhclientHookFile, text, hostfile.ModeFile)
}

// hookDhcpcd plans the hook if dhcpcd is installed. On a read-only /usr, the watcher has to do.
func (p *plan) hookDhcpcd() error {
	for _, name := range hostdns.DhcpcdHookFiles {
		if dir := p.h.Path(filepath.Dir(name)); hostfile.IsDir(dir) && !errors.Is(unix.Access(dir, unix.W_OK), unix.EROFS) {
			return p.write(name, dhcpcdHook, hostfile.ModeFile)
		}
	}
	return nil
}

// udhcpcHook has the script write its file elsewhere, and diverts that when the script ends. So NO_DNS keeps working, and
// the hook yields to an administrator's RESOLV_CONF.
const udhcpcHook = dhcpHookHead + `if [ "$RESOLV_CONF" = ` + hostdns.ResolvConfPath + ` ] && berth_has_resolv_conf; then
	RESOLV_CONF=/run/berth-udhcpc.$$
	trap '[ ! -s "$RESOLV_CONF" ] || berth_divert ` + hostdns.UdhcpcOwn + ` <"$RESOLV_CONF"; rm -f "$RESOLV_CONF"' EXIT
fi
`

// hookUdhcpc plans the hook if udhcpc has a script like Alpine's, which sources a configuration file. A missing hook must not
// end that script, since the host would get no address.
func (p *plan) hookUdhcpc() error {
	script, _ := os.ReadFile(p.h.Path(hostdns.UdhcpcScript)) // most hosts have none
	if !strings.Contains(string(script), filepath.Base(hostdns.UdhcpcConf)) {
		return nil
	}
	return errors.Join(p.write(hostdns.UdhcpcHookFile, udhcpcHook, hostfile.ModeFile),
		p.extend(hostdns.UdhcpcConf, fmt.Sprintf("[ ! -r %s ] || . %[1]s\n", hostdns.UdhcpcHookFile)))
}

const hookHead = "#!/bin/sh\n" + hostdns.Marker + "\n" + saveUpstreams

// openresolvHook takes the list that openresolv gives its subscribers. Where it keeps its records depends on its version.
const openresolvHook = hookHead + "berth_save_upstreams $NAMESERVERS\nexit 0\n"

// resolvconfHook is for Debian's resolvconf. It also makes berth's own record again, since a boot deletes all records.
// Local resolvers and tailscaled forward to that record, so they are no upstreams.
func resolvconfHook(own string) string {
	return hookHead + "cd " + hostdns.ResolvconfRecords + ` || exit 0
[ -s ` + hostdns.ResolvconfRecord + ` ] || printf '` + strings.ReplaceAll(own, "\n", `\n`) + `' >` + hostdns.ResolvconfRecord + `
berth_save_upstreams $(awk 'FILENAME !~ /^\.\/(lo|tun-tailscale)\./ && $1 == "nameserver" && !seen[$2]++ {print $2}' ./*)
exit 0
`
}

// tailnetHook is resolvconfHook for a host with Tailscale, which is the only upstream while it has a record.
func tailnetHook(own string) string {
	return hookHead + "cd " + hostdns.ResolvconfRecords + ` || exit 0
printf '` + strings.ReplaceAll(own, "\n", `\n`) + `' >` + hostdns.ResolvconfRecord + `
set -- ` + hostdns.TailscaleRecord + `
[ -s "$1" ] || set -- $(` + hostdns.ListRecords + ` | grep -v '^lo\.') ` + hostdns.ResolvconfParts + "/base " + hostdns.ResolvconfTail + `
berth_save_upstreams $(grep -hsvwF ` + hostdns.OwnAddr.String() + ` "$@" | awk '$1 == "nameserver" && !seen[$2]++ {print $2}')
exit 0
`
}

// lastHook does to resolv.conf what berth's record does on a host without Tailscale: it removes the servers after berth, and
// adds the search domain, which tailscaled leaves out if the tailnet or an exit node overrides the host's settings.
func lastHook(o Options) string {
	text := "#!/bin/sh\n" + hostdns.Marker + "\nconf=/run/resolvconf/resolv.conf\n"
	if o.Search != hostdns.None {
		text += fmt.Sprintf("sed -i '/^search/{/ %[1]s/!s/$/ %[1]s/}' $conf\n", o.searchDomain())
		text += "grep -q ^search $conf || echo search " + o.searchDomain() + " >>$conf\n"
	}
	if !o.Fallback {
		text += fmt.Sprintf("sed -i -e '1,/^nameserver %s$/b' -e '/ %s$/b' -e '/^nameserver/d' $conf\n", o.Address.Addr(), hostdns.OwnAddr)
	}
	return text
}
