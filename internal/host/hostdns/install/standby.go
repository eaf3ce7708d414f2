package install

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/backoff"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
)

var (
	ownPrefix = hostdns.OwnAddr.String() + "/32"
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

// UnitFor is supervisor for an installation at an address, over old, which may be nil.
func UnitFor(ctx context.Context, h *hostdns.Host, at netip.AddrPort, old *record.Record, f *probe.Facts) *probe.AgentUnit {
	// A host that is itself a container may have another host's berth as its upstream, also behind Docker's resolver.
	nested := slices.Contains(slices.Concat(f.Conf.Servers, record.SavedUpstreams(h).Servers), hostdns.OwnAddr) ||
		strings.Contains(string(f.Entry.Data)+string(old.Change(hostdns.ResolvConfPath).Before.Data), hostdns.OwnAddr.String()+"]")
	if at.Port() != h.DNSPort() || nested && !old.Wrote(hostdns.StandbyUnit) {
		return nil
	}
	return probe.Supervisor(ctx, h)
}

const standbyText = hostdns.Marker + `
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
func afterRollback(u *probe.AgentUnit, setting string) string {
	return "# An earlier release listens on docker0's addresses only.\n" + setting + `=-+/bin/sh -c '"` + u.Program +
		`" host standby -check >/dev/null 2>&1 || ip address replace ` + ownPrefix + " dev docker0 2>/dev/null'\n"
}

// standby plans the units. It comes before the changes that make the host depend on it.
func (p *plan) standby() error {
	u := p.o.unit
	if u == nil {
		return p.withoutUnit()
	}
	addrs := netip.AddrPortFrom(hostdns.OwnAddr, p.h.DNSPort()).String()
	if p.o.Mode != hostdns.Docker && p.o.Address.Addr() != hostdns.OwnAddr {
		addrs = p.o.Address.String() + " " + addrs
	}
	before := ""
	for _, argv := range addOwnAddr {
		before += "ExecStartPre=-+" + strings.Join(argv, " ") + "\n"
	}
	unit := fmt.Sprintf(standbyText, before, u.Program, addrs, afterRollback(u, "ExecStopPost"), u.User, u.Group)
	err := errors.Join(
		p.write(hostdns.StandbyUnit, unit+u.PathSettings(), hostfile.ModeFile),
		p.write(hostdns.WatchUnit, fmt.Sprintf(watchText, u.Program)+u.PathSettings(), hostfile.ModeFile),
		p.write(hostdns.StandbyWanted, hostdns.Marker+"\n[Unit]\nWants="+hostdns.StandbyName+" "+hostdns.WatchName+"\n", hostfile.ModeFile),
		p.write(hostdns.DockerDropIn, hostdns.Marker+"\n[Service]\n"+afterRollback(u, "ExecStartPost"), hostfile.ModeFile))
	p.run(record.LeaveDocker0)
	p.run(record.ReloadSystemd)
	p.run(record.StartStandby)
	p.run(record.StartWatcher)
	return err
}

// awaitStandby returns when the agent has found the standby.
func awaitStandby(ctx context.Context, h *hostdns.Host) error {
	_ = os.Remove(h.Path(hostdns.StandbyRules)) // if it stays, it is as good as a new one
	if _, err := h.Runner().Run(ctx, "", record.Change{Step: record.StartStandby}.Do()...); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*h.SettleTime())
	defer cancel()
	for !h.Exists(hostdns.StandbyRules) {
		if backoff.Sleep(ctx, pollEvery) != nil {
			return errors.New("the agent has not found " + hostdns.StandbyName + ": see `journalctl -u " + hostdns.StandbyName +
				"`, and restart an agent that has run since before an upgrade")
		}
	}
	return nil
}

// lendOwnAddr adds the address for the tests before the installation. giveBack removes it, unless that has succeeded.
func (p *plan) lendOwnAddr(ctx context.Context) (giveBack func(), err error) {
	h := p.h
	if p.o.unit == nil || p.o.DryRun || h.HasOwnAddr() {
		return func() {}, nil
	}
	giveBack = func() {
		if r, _ := record.Load(h); !r.Wrote(hostdns.StandbyUnit) {
			_ = h.RunAll(context.WithoutCancel(ctx), removeOwnAddr) // what is left does no harm, and a boot removes it
		}
	}
	if err := h.RunAll(context.WithoutCancel(ctx), addOwnAddr); err != nil { // it takes no time
		giveBack()
		return nil, fmt.Errorf("add the address %s: %w", hostdns.OwnAddr, err)
	}
	return giveBack, nil
}

// releaseOwnAddr follows an uninstall, and reports whether no container depends on berth any more. dockerd hands the address
// out until it restarts, so one without containers is restarted. Otherwise the address stays until the next boot: the agent
// still answers there, and no query leaves the host.
func releaseOwnAddr(ctx context.Context, h *hostdns.Host, r *record.Record) bool {
	if !r.Wrote(hostdns.StandbyUnit) {
		return false
	}
	switch {
	case len(probe.Dockerds(h)) == 0:
	case !r.Wrote(hostdns.DaemonJSON):
		if !dockerIsIdle(ctx, h.Runner()) {
			return false
		}
	case RestartIdleDocker(ctx, h.Runner()):
		h.Println("  restarted Docker, which had no containers")
	default:
		return false
	}
	_ = h.RunAll(ctx, removeOwnAddr) // what is left does no harm, and a boot removes it
	return true
}
