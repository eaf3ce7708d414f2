package install

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
)

// dockerIfReachable plans daemon.json unless that would cut off the containers of macvlan, ipvlan or IPv6-only
// networks: its "dns" applies to all networks. Without "dns", Docker's embedded resolver asks the host's loopback
// server from the host's namespace, so that only the default bridge goes without berth.
func (p *plan) dockerIfReachable() error {
	e, err := probe.InspectEngine(context.Background(), p.h)
	configured, _, _ := probe.DockerServers(p.h) // docker reports that error
	earlier := p.f.old.Change(hostdns.DaemonJSON).Pointers
	ours := len(earlier) > 0 && slices.Equal(configured, record.InstalledDockerServers(p.h, p.f.old))
	if ours {
		configured = nil
		_ = json.Unmarshal(earlier[0].Before, &configured) // it is empty if there were none
	}
	// The other containers lose something if "dns" goes. That takes the user's choice, and a gain for the IPv6-only ones.
	hasIPv6 := slices.ContainsFunc(configured, func(server string) bool { return strings.Contains(server, ":") })
	if cannotGain := len(configured) > 0 && !hasIPv6; cannotGain || p.o.unattended {
		e = e.WithoutIPv6Only()
	}
	why, cutOff := e.BypassWarning(), e.CutOff()
	unknown := err != nil && !errors.Is(err, probe.ErrNoDockerCLI)
	if unknown {
		why = "Docker cannot be asked for macvlan and ipvlan containers, which would lose DNS (" +
			err.Error() + ")"
	}
	cameLater := ours && len(cutOff) > 0
	if !cameLater && (why == "" || ours || p.namesBerth(configured)) { // nothing gets worse where berth is named already
		return p.docker()
	}
	outcome := why + ", so " + hostdns.DaemonJSON + " stays as it is"
	if cameLater {
		outcome = why + ", so berth's address leaves " + hostdns.DaemonJSON
	}
	if !p.o.dockerRequested && p.o.listsOwnAddr() && len(configured) == 0 {
		p.o.Docker = false
		p.note(outcome + "; containers find berth in " + hostdns.ResolvConfPath)
		if p.o.Mode == hostdns.Resolved {
			p.note("containers with musl, such as Alpine's, get all names only with --dns " + p.o.Bridge.String())
		}
		return nil
	}
	// Without another server in resolv.conf, the default bridge would fall back to 8.8.8.8.
	if !p.o.dockerRequested && (p.o.Fallback || p.o.Mode == hostdns.Resolved || len(configured) > 0) {
		p.o.Docker = false
		without := "containers on the default bridge"
		if len(configured) > 0 {
			without = "containers"
		}
		p.note(outcome, without+" keep their servers, and ask berth only with --dns "+p.o.Bridge.String())
		if unknown {
			p.note("to include them, install while dockerd runs, or with --docker")
		}
		return nil
	}
	if unknown && !p.o.dockerRequested {
		return fmt.Errorf("%s: start dockerd, or use --docker if there are none", why)
	}
	if len(cutOff) > 0 {
		return fmt.Errorf("%s, so %s would lose DNS: give each a server of its own "+
			"(--dns, or dns: in Compose)", why, probe.ContainerNames(cutOff))
	}
	p.note(why + ": give each new one --dns")
	return p.docker()
}
