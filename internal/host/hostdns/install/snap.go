package install

import (
	"context"
	"errors"
	"fmt"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
)

// snapDocker leaves the snap's daemon.json to the administrator. snapd keeps a copy for each revision, so a revert would bring
// back a setting that an uninstall has removed.
func (p *plan) snapDocker() error {
	configured, _, err := probe.DockerServers(p.h)
	if err != nil {
		return fmt.Errorf("%s: %w", probe.SnapDaemonJSON, err)
	}
	if p.namesBerth(configured) {
		return nil
	}
	byHand := fmt.Sprintf(`set "dns": ["%s"] in %s, and run snap restart docker. `+
		"Undo that before you uninstall. %s", p.o.Bridge, probe.SnapDaemonJSON, probe.RestartEffect(context.Background(), p.h))
	if p.o.dockerRequested {
		return errors.New("berth does not configure Docker's snap: install for the host alone, then " + byHand)
	}
	p.o.Docker = false
	if len(configured) > 0 {
		p.note("Docker is a snap with DNS servers of its own. For containers to ask berth, " + byHand)
	} else if !p.o.listsOwnAddr() {
		p.note("Docker is a snap. For containers on the default bridge to ask berth too, " + byHand)
	} else if p.o.Mode == hostdns.Resolved {
		p.note("Docker is a snap. For containers with musl, such as Alpine's, to get short names too, " + byHand)
	}
	return nil
}

// warnOfSnap follows an uninstall, and reports whether the administrator's setting still sends containers to berth.
func warnOfSnap(h *hostdns.Host) bool {
	if at, _ := probe.ContainerDNS(h); at.Addr() != hostdns.OwnAddr || !probe.DockerIsSnap(h) {
		return false
	}
	h.Printf("Warning: remove %s from \"dns\" in %s, or containers will have no DNS.\n", hostdns.OwnAddr, probe.SnapDaemonJSON)
	return true
}
