package install

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
)

// plan is what an installation will change.
type plan struct {
	h         *hostdns.Host
	o         Options
	f         *facts
	changes   []record.Change
	upstreams hostfile.Entry // for UpstreamsFile; without a Kind that file is not written
	notes     []note         // for the user
	baseline  []resolution   // what the host resolved before the changes

	handedOver    []netip.AddrPort // for the record
	hadOwnAddr    bool             // before this command
	dockerChanges bool             // daemon.json gets another server
	dockerServers []string         // in daemon.json, before the changes
}

// newPlan decides what the mode changes. It changes nothing yet.
func newPlan(h *hostdns.Host, o Options, f *facts) (*plan, error) {
	p := &plan{h: h, o: o, f: f, hadOwnAddr: h.HasOwnAddr()}
	err := errors.Join(p.keepTLS(), p.standby())
	if err != nil {
		return nil, err
	}
	if err := p.resolver(); err != nil {
		return p, err
	}
	switch file := probe.DaemonJSON(h); {
	case !o.Docker:
		p.noteContainers()
	case file != hostdns.DaemonJSON:
		err = p.dockerByHand(file)
	default:
		err = p.dockerIfReachable()
	}
	if err != nil && o.Mode != hostdns.Docker {
		err = fmt.Errorf("%w; --no-docker leaves containers as they are", err)
	}
	return p, err
}

// resolver plans what leads the host's own queries to berth, and the upstreams.
func (p *plan) resolver() error {
	if p.f.old != nil { // unless the mode has upstreams too
		p.upstreams = hostfile.Entry{Kind: hostfile.Absent}
	}
	if err := p.behindTailscale(); err != nil {
		return err
	}
	switch p.o.Mode {
	case hostdns.ResolvConfFile:
		return p.plainFile()
	case hostdns.Resolved:
		return p.systemdResolved()
	case hostdns.NetworkManager:
		return p.networkManager()
	case hostdns.ResolvConf:
		return p.resolvconf()
	}
	return nil
}

// noteContainers says which servers containers ask, since this plan does not point them at berth.
func (p *plan) noteContainers() {
	if !p.f.Docker0.IsValid() && !p.h.Exists("/etc/docker") || p.o.listsOwnAddr() {
		return
	}
	if servers, _, err := probe.DockerServers(p.h); err == nil && len(servers) > 0 {
		return
	}
	text := "containers do not ask berth on the default bridge"
	if p.o.Mode != hostdns.Resolved && p.o.Address.Addr().IsLoopback() && !p.o.Fallback {
		text += "; those, and docker build, ask 8.8.8.8"
	}
	if !p.o.NoDocker {
		text += ": there is no docker0; start the engine before you install, or name the address at which containers reach berth with --docker-address"
	}
	p.note(text, "containers on other networks, such as Compose's, use this host's resolver")
}

// write plans a new content of a file, unless the file has it already. mode is for a new file.
func (p *plan) write(name, text string, mode fs.FileMode) error {
	before, err := withoutInstallation(p.h, p.f.old, name)
	if err != nil {
		return err
	}
	if name == hostdns.ResolvConfPath {
		before = p.f.Entry // from which the text was made
	}
	after := hostfile.Entry{Kind: hostfile.Plain, Data: []byte(text), Mode: mode, UID: p.h.EUID()}
	if before.Kind == hostfile.Plain {
		after.Mode, after.UID, after.GID = before.Mode, before.UID, before.GID
	}
	if after.Same(before) {
		return nil
	}
	p.changes = append(p.changes, record.Change{Path: name, Before: before, After: after, SHA256: hostfile.Hash(after.Data)})
	return nil
}

// run plans a step, which uninstall undoes.
func (p *plan) run(step record.Step, args ...string) {
	p.changes = append(p.changes, record.Change{Step: step, Args: args})
}

// keepUpstreams plans the upstreams file: a link to live, which another program updates, or else a copy of the present
// servers. Those of an earlier installation stay while nobody has named others, since DHCP may have updated them.
func (p *plan) keepUpstreams(live string, present resolvconf.File) {
	if live != "" && p.h.Exists(live) {
		p.upstreams = hostfile.Entry{Kind: hostfile.Symlink, Target: live}
		return
	}
	p.upstreams = hostfile.Entry{Kind: hostfile.Plain, Mode: hostfile.ModeFile, Data: upstreamsText(present, p.o), UID: p.h.EUID()}
	if !p.f.sameServers || p.o.Mode == hostdns.Resolved || len(record.SavedUpstreams(p.h).Servers) == 0 {
		return
	}
	if saved, err := record.UpstreamsEntry(p.h); err == nil {
		p.upstreams = saved
	}
}

// plainFile writes resolv.conf itself.
func (p *plan) plainFile() error {
	live := ""
	for _, ip := range p.f.Conf.Servers {
		switch { // a local resolver: the servers that it asks are in another file
		case ip == hostdns.StubListener:
			live = hostdns.ResolvedReal
		case ip.IsLoopback() && p.h.Exists(hostdns.ManagerReal):
			live = hostdns.ManagerReal
		}
	}
	p.keepUpstreams(live, p.f.Conf)
	if err := p.writeResolvConf(); err != nil {
		return err
	}
	if live != "" {
		return nil
	}
	return errors.Join(p.hookDhclient(), p.hookUdhcpc())
}

const managerDropIn = hostdns.Marker + "\n# berth follows " + hostdns.ManagerOwn + ".\n[main]\nrc-manager=unmanaged\n"

// networkManager makes NetworkManager leave resolv.conf alone, and writes that file.
func (p *plan) networkManager() error {
	if err := p.write(hostdns.ManagerDropIn, managerDropIn, hostfile.ModeFile); err != nil {
		return err
	}
	p.run(record.ReloadNetworkManager)
	live := hostdns.ManagerReal
	if p.f.old.Wrote(hostdns.WatchUnit) && p.f.old.Mode == p.o.Mode && !generatedBy(p.o.Mode, p.f.Conf) {
		live = "" // another program has written the file since
	}
	p.keepUpstreams(live, p.f.Conf)
	return p.writeResolvConf()
}
