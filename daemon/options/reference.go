package options

// Reference is docs/reference/config.md.
func Reference() string { return table().Reference(introduction) }

const introduction = `# Configuration

Configure an agent with ` + "`-dev`" + `, files, environment variables and flags. They apply in this order, and ` + "`-hcl`" + ` last.
Later values replace earlier ones; lists are appended and maps merged. A list that you set replaces its default.
` + "`berth validate FILE...`" + ` checks files.
` + "`berth reload`" + ` or SIGHUP applies the keys marked reloadable, or nothing if a file has an error. Other keys need a restart.
After a reload, ` + "`berth status`" + ` names those that wait for one.

Durations look like ` + "`10s`, `5m`, `12h`, `1d` or `2w`" + `.
Addresses may be go-sockaddr templates such as ` + "`{{ GetInterfaceIP \"eth0\" }}`" + `.
Defaults are in YAML, and a blank one is false, 0 or empty. Where the default is *unset*, omitting the key has an effect
of its own, which the description gives.

Some keys have a second default for a **new installation**. The package and ` + "`berth init`" + ` write those values to
/etc/berth/00-defaults.yaml, which your other files override. An upgrade never changes that file, so an older
installation keeps the defaults that it began with. An agent without the file has the first value.

## Files

` + "`-config-file`" + ` and ` + "`-config-dir`" + ` are read in command-line order; a directory's *.yaml, *.yml, *.json and *.hcl files
alphabetically, except hidden ones. The extension gives the format, or else the content does. ` + "`-config-format`" + ` sets it
for all files, and reads a directory's files whatever their extension. It skips backups, such as *.bak, *.old, *~ and
*.dpkg-old, and files without settings, with a warning.

- An unreadable file or an unknown key stops the start.
- JSON may have comments (#, //, /* */) and trailing commas. Byte order marks, UTF-16 and CR line ends are accepted.
  Outside strings, a curly quote is an error, and in YAML also a no-break space.
- In HCL, repeated sections merge, repeated service, check or watches blocks form a list, and repeated lists are joined.
  Of other repeated keys, and of services or checks with one ID, the last wins, with a warning. YAML refuses repeated keys.
- Consul's files work. For a limit or interval that it cannot use, such as 0 or -1, berth warns and uses another value.
  As in Consul, ` + "`acl_datacenter`" + ` enables ACLs unless ` + "`acl.enabled`" + ` is set. They stay off, with a warning, on a server
  that has other servers but no encryption, no tokens and no default deny.

## The advertised address

Without ` + "`advertise_addr`" + ` and ` + "`bind_addr`" + `, an agent keeps its previous address. If that is gone, it takes the new address
of the same interface. Failing that, it takes the first kind that the host has: private IPv4, 100.64.0.0/10 as
Tailscale has it, public IPv4, unique local IPv6, global IPv6. Several addresses of that kind stop the start.
Container bridges and temporary IPv6 addresses do not count. An agent never moves by itself from IPv4 to IPv6, or to a
VPN interface (wg*, tun*, tap*, tailscale*, zt*, nebula*).

## Environment variables

A key's variable is ` + "`BERTH_`" + ` and the key in upper case, with underscores for dots: ` + "`BERTH_PORTS_HTTP`" + ` sets ` + "`ports.http`" + `.
Lists are comma-separated, maps are ` + "`key=value`" + ` pairs, and empty variables are ignored. ` + "`BERTH_LOCAL_CONFIG`" + ` or
` + "`CONSUL_LOCAL_CONFIG`" + ` may hold a whole document.
`
