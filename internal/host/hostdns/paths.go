package hostdns

import (
	"path/filepath"
	"time"

	"berth/internal/datadir"
)

// DockerPIDFile is written when dockerd starts. Unlike its process, every user may look at it.
const DockerPIDFile = "/run/docker.pid"

const (
	// GrantFile lists the addresses that a running install gives to the agent, which must answer
	// there before there is a record. A file needs no ACL token, and only root can write it.
	GrantFile = "/var/lib/berth/host-dns.grant"
	// GrantLife ends the grant of an install that was killed.
	GrantLife = 10 * time.Minute
	// AgentPort is open in every agent that leaves port 53 to others.
	AgentPort = 8600
)

// Paths, below Host.Root.
const (
	ResolvConfPath = "/etc/resolv.conf"
	RecordFile     = "/var/lib/berth/host-dns.json"
	UpstreamsFile  = "/var/lib/berth/host-upstreams.conf"
	DaemonJSON     = "/etc/docker/daemon.json"
	ResolvedStub   = "/run/systemd/resolve/stub-resolv.conf"
	ResolvedReal   = "/run/systemd/resolve/resolv.conf"
	ManagerReal    = "/run/NetworkManager/no-stub-resolv.conf"
)

// resolved has one DNSOverTLS setting for all global servers, and berth speaks no TLS. A link has its own servers and
// setting, so with one for berth the others stay as they are.
const (
	LinkName   = "berth0"
	LinkPeer   = "veth" + LinkName + "p"
	LinkUnit   = "/etc/systemd/system/berth-link.service"
	LinkDropIn = "/etc/systemd/system/systemd-resolved.service.d/berth.conf"
)

// RoutesLink is the link on which the watcher routes the user's names, where berth is resolved's global server.
// On a Docker host, network managers have to leave names with that beginning alone.
const RoutesLink = "veth-berth"

const (
	DhclientHookFile = "/etc/dhcp/dhclient-enter-hooks.d/zz-berth"
	ManagerDropIn    = "/etc/NetworkManager/conf.d/zz-berth.conf"
)

// On Alpine, the script of BusyBox's udhcpc sources UdhcpcConf, which an installation makes source the hook.
const (
	UdhcpcScript   = "/usr/share/udhcpc/default.script"
	UdhcpcConf     = "/etc/udhcpc/udhcpc.conf"
	UdhcpcHookFile = "/etc/udhcpc/berth.sh"
)

// DhcpcdHookFiles are in the directories that distributions have for dhcpcd's hooks, and come before 20-resolv.conf.
var DhcpcdHookFiles = []string{
	"/usr/lib/dhcpcd/dhcpcd-hooks/19-berth", "/lib/dhcpcd/dhcpcd-hooks/19-berth",
	"/usr/libexec/dhcpcd-hooks/19-berth", "/libexec/dhcpcd-hooks/19-berth",
}

const (
	DhcpcdOwn   = "/run/dhcpcd/berth-resolv.conf" // Debian's dhcpcd.service may write to no other directory of /run
	DhclientOwn = "/run/berth-dhclient/resolv.conf"
	UdhcpcOwn   = "/run/berth-udhcpc/resolv.conf"
	ManagerOwn  = "/run/NetworkManager/resolv.conf"
)

// DivertedFiles have what network managers would write to resolv.conf without berth.
var DivertedFiles = []string{DhcpcdOwn, DhclientOwn, UdhcpcOwn, ManagerOwn}

// Two programs are called resolvconf. Debian's keeps a record for each interface and runs the scripts in UpdateDir.
// openresolv reads OpenresolvConf and runs the scripts in /lib/resolvconf.
const (
	ResolvconfRecord   = "lo.berth"
	UpdateDir          = "/etc/resolvconf/update.d"
	ListRecords        = "/lib/resolvconf/list-records" // tells Debian's from openresolv; other packages make UpdateDir too
	ResolvconfDefaults = "/etc/default/resolvconf"      // Debian's
	OpenresolvConf     = "/etc/resolvconf.conf"
	OpenresolvHook     = "/lib/resolvconf/berth"
	ResolvconfParts    = "/etc/resolvconf/resolv.conf.d" // Debian's, like the following
	ResolvconfHead     = ResolvconfParts + "/head"
	ResolvconfTail     = ResolvconfParts + "/tail"
	ResolvconfLastHook = "/etc/resolvconf/update-libc.d/zz-berth"
	ResolvconfRecords  = "/run/resolvconf/interface"

	OpenresolvKeepsServers = "resolv_conf_local_only=NO\n"
)

const (
	ResolvedDropIn  = "/etc/systemd/resolved.conf.d/berth.conf"
	TrustAnchorFile = "/etc/dnssec-trust-anchors.d/berth.negative"

	SearchLastComment = "# --search last: global domains come first, so those of links are repeated.\n"
)

// Under systemd an installation has a second unit, which forwards while the agent does not answer, and an address of its own.
const (
	// StandbySocket is where the agent and the standby exchange the DNS sockets.
	StandbySocket = "/run/berth-standby/socket"

	StandbyName = "berth-standby.service"
	StandbyUnit = "/etc/systemd/system/" + StandbyName
	// StandbyWanted enables the unit. Unlike the link of `systemctl enable` it is a file, which every release can undo.
	StandbyWanted = "/etc/systemd/system/sysinit.target.d/berth.conf"
	DockerDropIn  = "/etc/systemd/system/docker.service.d/berth.conf"
)

// A third unit runs as root, and repairs what other programs change. StandbyWanted enables it too.
const (
	WatchName = "berth-watch.service"
	WatchUnit = "/etc/systemd/system/" + WatchName
	// WatchDir exists while that unit is active.
	WatchDir = "/run/berth-watch"
)

// StandbyRules is the file that the agent saves whenever it has found a standby.
var StandbyRules = filepath.Join(filepath.Dir(RecordFile), datadir.Standby.Name)

// The record and the upstreams are in the agent's data directory, where earlier releases and the mounts of containers expect
// them. But several repairs move or empty that directory, and only root and the agent may enter it. So both have a copy.
const (
	CopyDir       = "/var/lib/berth-host-dns"
	StateCopy     = CopyDir + "/host-dns.json"
	UpstreamsCopy = CopyDir + "/host-upstreams.conf"
	// MovedState finds the record of an earlier release, which made no copy, in a directory such as berth.lost.
	MovedState = "/var/lib/berth?*/host-dns.json"
)

// Marker is in each file that install writes, except daemon.json.
const Marker = "# Written by `berth host install`."
