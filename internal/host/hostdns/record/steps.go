package record

import (
	"slices"
	"strings"

	"berth/internal/host/hostdns"
)

// Step names something that an installation does besides writing files. Root takes the command lines from the table
// below, and never from a record.
type Step string

// The names are stored in records.
const (
	ReloadSystemd        Step = "reload-systemd"
	RestartResolved      Step = "restart-resolved"
	ReloadNetworkManager Step = "reload-networkmanager"
	AddResolvconfRecord  Step = "add-resolvconf-record" // Stdin is the record
	UpdateResolvconf     Step = "update-resolvconf"
	ValidateDaemonJSON   Step = "validate-daemon-json" // Args is the path
	StartStandby         Step = "start-standby"
	StartWatcher         Step = "start-watcher"
	// LeaveDocker0 removes berth's address from docker0, where the standby's unit puts it for an earlier release.
	LeaveDocker0 Step = "leave-docker0"

	AddLink       Step = "add-link" // Args are the type of the interface
	AddressLink   Step = "address-link"
	RaiseLinkPeer Step = "raise-link-peer"
	RaiseLink     Step = "raise-link"
	LinkNoTLS     Step = "link-no-tls"
	LinkNoDNSSEC  Step = "link-no-dnssec"
	LinkNoLLMNR   Step = "link-no-llmnr"
	LinkDomains   Step = "link-domains" // Args are the domains
	LinkServer    Step = "link-server"  // Args is berth's address
)

// commandLines are what a step runs at an installation, and at an uninstall after the files are restored.
type commandLines struct {
	do, undo string
	hasArgs  bool
}

func bothWays(line string) commandLines { return commandLines{do: line, undo: line} }

const link = hostdns.LinkName

var steps = map[Step]commandLines{
	ReloadSystemd:        bothWays("systemctl daemon-reload"),
	RestartResolved:      bothWays("systemctl restart systemd-resolved"),
	ReloadNetworkManager: bothWays("systemctl reload NetworkManager"),
	AddResolvconfRecord:  {do: "resolvconf -a " + hostdns.ResolvconfRecord, undo: "resolvconf -d " + hostdns.ResolvconfRecord},
	UpdateResolvconf:     bothWays("resolvconf -u"),
	ValidateDaemonJSON:   {do: "dockerd --validate --config-file", hasArgs: true},
	StartStandby:         {do: "systemctl restart " + hostdns.StandbyName, undo: "systemctl stop " + hostdns.StandbyName},
	StartWatcher:         {do: "systemctl restart " + hostdns.WatchName, undo: "systemctl stop " + hostdns.WatchName},
	LeaveDocker0:         bothWays("ip address flush to " + hostdns.OwnAddr.String() + "/32 label docker0"),

	AddLink:       {do: "ip link add " + link + " type", undo: "ip link del " + link, hasArgs: true},
	AddressLink:   {do: "ip addr replace " + hostdns.LinkAddr.String() + "/32 dev " + link + " scope global"},
	RaiseLinkPeer: {do: "ip link set " + hostdns.LinkPeer + " up"},
	RaiseLink:     {do: "ip link set " + link + " up"},
	LinkNoTLS:     {do: "resolvectl dnsovertls " + link + " no"},
	LinkNoDNSSEC:  {do: "resolvectl dnssec " + link + " no"},
	LinkNoLLMNR:   {do: "resolvectl llmnr " + link + " no"},
	LinkDomains:   {do: "resolvectl domain " + link, hasArgs: true},
	LinkServer:    {do: "resolvectl dns " + link, hasArgs: true},
}

// Do returns the command line of the change's step. It is empty for a file, and for a step that is unknown.
func (c Change) Do() []string {
	argv := strings.Fields(steps[c.Step].do)
	if steps[c.Step].hasArgs {
		argv = append(argv, c.Args...)
	}
	return argv
}

// Undo returns the command line that undoes the change's step, which may be empty.
func (c Change) Undo() []string { return strings.Fields(steps[c.Step].undo) }

// recognizeStep gives a command of a release up to 0.4.0 its step. Any other command gets none, and is never run.
func (c *Change) recognizeStep() {
	for step, lines := range steps {
		start := strings.Fields(lines.do)
		if c.Step == "" && len(c.LegacyDo) >= len(start) && slices.Equal(c.LegacyDo[:len(start)], start) {
			c.Step, c.Args = step, c.LegacyDo[len(start):]
		}
	}
}
