package options

// Reference is docs/config.md.
func Reference() string { return table().Reference(introduction) }

const introduction = `# Configuration

An agent reads its options from ` + "`-dev`" + `, files, environment variables and flags, in this order. Later values replace earlier ones; lists are
appended, and maps are merged. Files are YAML, JSON or HCL, so Consul's files work; JSON may have comments (#, //, /* */) and trailing commas. ` + "`-config-file`" + ` names a
file. ` + "`-config-dir`" + ` names a folder; its files *.yaml, *.yml, *.json and *.hcl are read in alphabetical order.

- Files and directories are read in the order of the command line. -hcl comes after all flags. Hidden files of a directory are skipped.
- With -config-format, all files have that format, and a directory's files are read whatever their extension.
- Otherwise the extension gives the format. For a single file with another extension, and for inline configuration, the content does.
- A file that cannot be read stops the start: bad syntax, missing permissions, a dangling link.
- In HCL, repeated blocks of a section (acl, ports) merge, and repeated service, check or watches blocks form a list. Repeated lists are joined.
  Of any other repeated key in HCL or JSON, and of services or checks with one ID, the last counts, with a warning. In YAML a repeated key is an error.
- Byte order marks, UTF-16 and CR line ends are read. Outside strings, a no-break space is a space in JSON and HCL and an error in YAML;
  a curly quote is an error.
- Where Consul takes a limit or an interval that berth cannot use, such as 0 or -1, a warning names the value that is used instead.
- As in Consul, acl_datacenter also turns ACLs on, unless acl.enabled is set.
- If a file has an unknown key, the agent does not start. The message has the file, the line and the most similar key. Keys of Consul's service
  mesh and enterprise edition only give a warning.
- Write durations like ` + "`10s`" + `. Addresses may be go-sockaddr templates such as ` + "`{{ GetInterfaceIP \"eth0\" }}`" + `.
- In variables, separate the items of a list with commas, and write a map as ` + "`key=value`" + ` pairs. ` + "`BERTH_LOCAL_CONFIG`" + ` (or ` + "`CONSUL_LOCAL_CONFIG`" + `)
  may contain a whole document. An empty variable has no effect.
- If ` + "`ports.dns`" + ` is not set, DNS listens on port 8600 of client_addr. It also listens on port 53 of 127.0.0.1, ::1, docker0 and the advertise
  address, if [no other program has held it](dns.md#port-53) and the process may bind it. If ` + "`ports.dns`" + ` is set, DNS listens only on that port of client_addr. With ` + "`-dev`" + ` DNS
  listens only on port 8600.
- Without advertise_addr and bind_addr, an agent keeps the address that it had, also when the host gets more. If that is gone, it takes the new
  address of the same interface. Otherwise it takes the only address of the first kind that the host has: private IPv4, public IPv4, unique local
  IPv6, global IPv6. Container bridges and temporary IPv6 addresses do not count. An agent never moves by itself from IPv4 to IPv6, or from another
  interface to a VPN's (wg*, tun*, tap*, tailscale*, zt*, nebula*).
- ` + "`berth validate FILE...`" + ` checks files.
- The column ` + "`reload`" + ` says which options change with ` + "`berth reload`" + ` or SIGHUP. All others need a restart. If a file has an error, a reload changes
  nothing. ` + "`berth reload`" + ` lists the options that have changed, and those that need a restart.

To add an option, add a field with its tags to the ` + "`Config`" + ` of the part that uses it (internal/config/DESIGN.md lists the tags). Then run ` + "`go test ./daemon/options -update`" + `.
`
