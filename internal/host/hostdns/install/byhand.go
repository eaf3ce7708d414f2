package install

import (
	"context"
	"fmt"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
)

// dockerByHand leaves an engine's configuration to the administrator, unless that is the usual daemon.json. Any other file
// belongs to a package: snapd, for one, keeps a copy for each revision, so a revert would bring back a setting that an
// uninstall has removed.
func (p *plan) dockerByHand(file string) error {
	configured, _, err := probe.DockerServers(p.h)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	if p.namesBerth(configured) {
		return nil
	}
	if err := p.checkEngine(file); err != nil {
		return err
	}
	ctx, snap := context.Background(), probe.DockerIsSnap(p.h)
	why := "dockerd reads " + file + ", which berth does not change"
	if snap {
		why = "Docker is a snap, whose settings berth does not change"
	}
	byHand := fmt.Sprintf(`set "dns": ["%s"] in %s, and run %s. Undo that before you uninstall. %s`,
		p.o.Bridge, file, probe.RestartDocker(p.h), probe.RestartEffect(ctx, p.h))
	e, _ := probe.InspectEngine(ctx, p.h) // an engine that is down has no networks to warn of
	if warning := e.BypassWarning(); warning != "" {
		byHand += " But " + warning + ", so first give each of them --dns."
	}
	if p.o.dockerRequested {
		return fmt.Errorf("%s: %s", why, strings.TrimRight(byHand, ". "))
	}
	p.o.Docker = false
	switch {
	case len(configured) > 0:
		p.note(why + ". Containers keep the DNS servers named there. For them to ask berth, " + byHand)
	case !p.o.listsOwnAddr():
		p.note(why + ". For containers on the default bridge to ask berth too, " + byHand)
	case p.o.Mode == hostdns.Resolved:
		p.note(why + ". For containers with musl, such as Alpine's, to get short names too, " + byHand)
	case !snap:
		p.note(why + ". Containers find berth in " + hostdns.ResolvConfPath + ". For berth to see which of them asks, " + byHand)
	}
	return nil
}

// warnOfSettingByHand follows an uninstall, and reports whether the administrator's setting still sends containers to berth.
func warnOfSettingByHand(h *hostdns.Host) bool {
	file := probe.DaemonJSON(h)
	at, _ := probe.ContainerDNS(h)
	isBerth := at.Addr() == hostdns.OwnAddr || (at.IsValid() && at.Addr() == h.Docker0())
	if !isBerth || file == hostdns.DaemonJSON {
		return false
	}
	h.Printf("Warning: remove %s from \"dns\" in %s, or containers will have no DNS.\n", at.Addr(), file)
	return true
}
