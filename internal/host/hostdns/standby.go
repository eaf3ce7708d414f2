package hostdns

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/host/sidecar"
	"berth/internal/problems"
)

// Under systemd an installation has a second unit, which forwards while the agent does not answer, and an address of its own.
const (
	// StandbySocket is where the agent and the standby exchange the DNS sockets.
	StandbySocket = "/run/berth-standby/socket"

	standbyName = "berth-standby.service"
	standbyUnit = "/etc/systemd/system/" + standbyName
	// standbyWanted enables the unit. Unlike the link of `systemctl enable` it is a file, which every release can undo.
	standbyWanted = "/etc/systemd/system/sysinit.target.d/berth.conf"
	dockerDropIn  = "/etc/systemd/system/docker.service.d/berth.conf"
)

// standbyRules is the file that the agent saves whenever it has found a standby.
var standbyRules = filepath.Join(filepath.Dir(stateFile), datadir.Standby.Name)

// OwnAddr is where containers query berth. It is on the loopback interface, but outside 127/8, which is a container's own.
// No engine takes a link-local range for its bridges.
var OwnAddr = netip.MustParseAddr("169.254.53.1")

var (
	ownPrefix = OwnAddr.String() + "/32"
	// addOwnAddr has a route too, so that no query follows the default route should the address be removed.
	addOwnAddr = [][]string{
		{"ip", "route", "replace", "unreachable", ownPrefix},
		{"ip", "address", "replace", ownPrefix, "dev", "lo", "scope", "host"},
	}
	removeOwnAddr = [][]string{
		{"ip", "address", "del", ownPrefix, "dev", "lo"},
		{"ip", "route", "del", "unreachable", ownPrefix},
	}
)

// agentUnit is how systemd runs the agent.
type agentUnit struct{ program, user, group string }

// execPath finds the program in the property ExecStart, if a unit can have its path between quotes.
var execPath = regexp.MustCompile(`^\{ path=(/[^"'\\$%;]*) ;`)

// supervisor returns the running unit of an agent that can have a standby, or nil. A sidecar's runs as root.
func (h *Host) supervisor(ctx context.Context) *agentUnit {
	if !h.exists("/run/systemd/system") || !h.runner().Has("ip") || !h.mayAddAddress() {
		return nil
	}
	if sidecar.Runs(h.path(sidecar.Socket)) {
		return &agentUnit{sidecar.Program, "root", "root"}
	}
	out, _ := h.runner().Run(ctx, "", "systemctl", "show", "--property=ActiveState,ExecStart,User,Group", "berth.service")
	properties := map[string]string{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		properties[name] = value
	}
	path := execPath.FindStringSubmatch(properties["ExecStart"])
	if path == nil || filepath.Base(path[1]) != "berth" || properties["ActiveState"] != "active" {
		return nil
	}
	if _, err := h.runner().Run(ctx, "", path[1], "host", "standby", "-check"); err != nil {
		return nil
	}
	return &agentUnit{path[1], properties["User"], properties["Group"]}
}

// mayAddAddress reports whether systemd has CAP_NET_ADMIN, which it may lack in a container.
func (h *Host) mayAddAddress() bool {
	status, _ := os.ReadFile(h.path("/proc/1/status")) // if it is hidden, the attempt tells
	_, rest, _ := strings.Cut(string(status), "CapBnd:")
	var bounding uint64
	_, err := fmt.Sscanf(rest, "%x", &bounding)
	return err != nil || bounding&(1<<unix.CAP_NET_ADMIN) != 0
}

// unitFor is supervisor for an installation at an address, over old, which may be nil.
func (h *Host) unitFor(ctx context.Context, at netip.AddrPort, old *record, f *hostFacts) *agentUnit {
	// A host that is itself a container may have another host's berth as its upstream, also behind Docker's resolver.
	nested := slices.Contains(slices.Concat(f.stub.servers, h.savedUpstreams().servers), OwnAddr) ||
		strings.Contains(string(f.entry.Data)+string(old.change(resolvConf).Before.Data), OwnAddr.String()+"]")
	if at.Port() != h.port() || nested && !old.changes(standbyUnit) {
		return nil
	}
	return h.supervisor(ctx)
}

const standbyText = marker + `
[Unit]
Description=berth: forwards DNS while the agent does not answer
Documentation=man:berth(1)
# Programs look up names long before the agent starts, and after it has stopped.
DefaultDependencies=no
RequiresMountsFor=/var/lib/berth
Before=nss-lookup.target berth.service docker.service shutdown.target
Conflicts=shutdown.target
StartLimitIntervalSec=0

[Service]
%[1]sExecStart="%[2]s" host standby %[3]s
%[4]sWatchdogSec=20
Restart=always
RestartSec=1
# That is the status of an earlier release, which does not know the command.
SuccessExitStatus=1
RestartPreventExitStatus=1
User=%[5]s
Group=%[6]s
RuntimeDirectory=berth-standby
RuntimeDirectoryMode=0700
LimitNOFILE=65536
AmbientCapabilities=CAP_NET_BIND_SERVICE
CapabilityBoundingSet=CAP_NET_BIND_SERVICE
NoNewPrivileges=yes
ProtectSystem=strict
ProtectHome=yes
PrivateDevices=yes
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
`

// afterRollback is a setting that serves containers when an earlier release has been installed again.
func (u *agentUnit) afterRollback(setting string) string {
	return "# An earlier release listens on docker0's addresses only.\n" + setting + `=-+/bin/sh -c '"` + u.program +
		`" host standby -check >/dev/null 2>&1 || ip address replace ` + ownPrefix + " dev docker0 2>/dev/null'\n"
}

// standby plans the unit. It comes before the changes that make the host depend on it.
func (p *plan) standby() error {
	u := p.o.unit
	if u == nil {
		return nil
	}
	if u.program == sidecar.Program && !p.h.exists(u.program) {
		return errors.New("the agent runs in a container, so the standby needs a copy of this program: put it at " + u.program)
	}
	addrs := netip.AddrPortFrom(OwnAddr, p.h.port()).String()
	if p.o.Mode != Docker && p.o.Address.Addr() != OwnAddr {
		addrs = p.o.Address.String() + " " + addrs
	}
	before := ""
	for _, argv := range addOwnAddr {
		before += "ExecStartPre=-+" + strings.Join(argv, " ") + "\n"
	}
	unit := fmt.Sprintf(standbyText, before, u.program, addrs, u.afterRollback("ExecStopPost"), u.user, u.group)
	err := errors.Join(
		p.write(standbyUnit, unit, modeFile),
		p.write(standbyWanted, marker+"\n[Unit]\nWants="+standbyName+"\n", modeFile),
		p.write(dockerDropIn, marker+"\n[Service]\n"+u.afterRollback("ExecStartPost"), modeFile))
	reload := []string{"systemctl", "daemon-reload"}
	p.run(leaveDocker0, leaveDocker0, "")
	p.run(reload, reload, "")
	p.run(startStandby, []string{"systemctl", "stop", standbyName}, "")
	return err
}

var (
	startStandby = []string{"systemctl", "restart", standbyName}
	// leaveDocker0 undoes what afterRollback may have done. It is in the record for an earlier release's uninstall.
	leaveDocker0 = []string{"ip", "address", "flush", "to", ownPrefix, "label", "docker0"}
)

// startStandby returns when the agent has found the standby.
func (h *Host) startStandby(ctx context.Context) error {
	_ = os.Remove(h.path(standbyRules)) // if it stays, it is as good as a new one
	if _, err := h.runner().Run(ctx, "", startStandby...); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*h.settle())
	defer cancel()
	for !h.exists(standbyRules) {
		if backoff.Sleep(ctx, pollEvery) != nil {
			return errors.New("the agent has not found " + standbyName + ": see `journalctl -u " + standbyName +
				"`, and restart an agent that has run since before an upgrade")
		}
	}
	return nil
}

// standbyRuns reports whether the installation has a standby, and that is active: only then does its directory exist.
func (h *Host) standbyRuns(r *record) bool {
	return r.changes(standbyUnit) && h.exists(filepath.Dir(StandbySocket))
}

func (d *doctor) standby(ctx context.Context) {
	switch {
	case d.r == nil:
	case !d.r.changes(standbyUnit):
		if d.h.unitFor(ctx, d.o.Address, d.r, d.f) != nil {
			d.add(warn, reinstall, "the installation has no standby, so containers resolve nothing while the agent is down")
		}
	case !d.h.hasOwnAddr():
		d.out = append(d.out, finding{level: bad, kind: problems.KindContainerDNS, fix: "systemctl restart " + standbyName,
			text: "the loopback interface has lost " + OwnAddr.String() + ", at which containers query berth"})
	case !d.h.standbyRuns(d.r):
		d.add(bad, "systemctl restart "+standbyName, "%s is not running, so nothing would resolve without the agent", standbyName)
	default:
		d.add(fine, "", "%s answers while the agent does not", standbyName)
	}
}

func (h *Host) hasOwnAddr() bool { return slices.Contains(h.addrs(), Address{"lo", OwnAddr}) }

// standIn returns ip, or docker0's address for an OwnAddr that has not been added: a query to that would leave the host.
func (h *Host) standIn(ip netip.Addr) netip.Addr {
	if ip != OwnAddr || h.hasOwnAddr() {
		return ip
	}
	return h.docker0()
}

func (h *Host) runAll(ctx context.Context, commands [][]string) error {
	var errs []error
	for _, argv := range commands {
		_, err := h.runner().Run(ctx, "", argv...)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// lendOwnAddr adds the address for the tests before the installation. giveBack removes it, unless that has succeeded.
func (p *plan) lendOwnAddr(ctx context.Context) (giveBack func(), err error) {
	h := p.h
	if p.o.unit == nil || p.o.DryRun || h.hasOwnAddr() {
		return func() {}, nil
	}
	giveBack = func() {
		if r, _ := h.loadRecord(); !r.changes(standbyUnit) {
			_ = h.runAll(context.WithoutCancel(ctx), removeOwnAddr) // what is left does no harm, and a boot removes it
		}
	}
	if err := h.runAll(ctx, addOwnAddr); err != nil {
		giveBack()
		return nil, fmt.Errorf("add the address %s: %w", OwnAddr, err)
	}
	return giveBack, nil
}

// releaseOwnAddr follows an uninstall, and reports whether no container depends on berth any more. dockerd hands the address
// out until it restarts, so one without containers is restarted. Otherwise the address stays until the next boot: the agent
// still answers there, and no query leaves the host.
func (h *Host) releaseOwnAddr(ctx context.Context, r *record) bool {
	if !r.changes(standbyUnit) {
		return false
	}
	if len(h.dockerds()) > 0 {
		if ids, err := h.runner().Run(ctx, "", "docker", localEngine, "ps", "-aq"); err != nil || ids != "" {
			return false
		}
		if r.changes(daemonJSON) {
			if h.runAll(ctx, [][]string{{"systemctl", "try-restart", "docker.service"}}) != nil {
				return false
			}
			_, _ = fmt.Fprintln(h.Out, "  restarted Docker, which had no containers")
		}
	}
	_ = h.runAll(ctx, removeOwnAddr) // what is left does no harm, and a boot removes it
	return true
}
