package hostdns

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"
)

// engineRestarted reports whether dockerd can have read the daemon.json that names berth.
func (d *doctor) engineRestarted(server string) {
	const restart = "systemctl restart docker, unless you did since the installation"
	names := daemonJSON + " names berth at " + server
	st, err := os.Stat(d.h.path(daemonJSON))
	for _, process := range d.h.dockerds() {
		age, ok := process.age()
		switch {
		case !ok || err != nil:
			continue
		case age > time.Since(st.ModTime()):
			d.add(warn, restart, "%s, but dockerd has not restarted since that file changed", names)
		default:
			d.add(fine, "", "%s, and dockerd has started since", names)
		}
		return
	}
	if d.h.uid() != 0 && !d.h.DockerAwaitsRestart() { // only root sees which dockerd is this host's
		d.add(fine, "", "%s", names)
		return
	}
	d.add(warn, restart, "%s, but no dockerd was seen that has read it", names)
}

// containers reports which server each running container has, and whether berth answers it.
// expected: daemon.json names berth.
func (d *doctor) containers(ctx context.Context, expected bool) {
	if d.r == nil && !expected {
		return
	}
	e, err := d.h.inspectEngine(ctx)
	if err != nil && d.h.uid() != 0 {
		d.add(warn, "sudo berth host doctor", "no container was examined: this user cannot reach Docker")
		return
	}
	if err != nil {
		d.add(warn, "start dockerd", "no container was examined: %v", err)
		return
	}
	if why := e.bypassWarning(); why != "" && expected {
		d.add(warn, "give each of them --dns; or "+reinstall, "%s", why)
	}
	running := e.running()
	findings := inParallel(running, func(c container) finding { return d.examine(ctx, e, c, expected) })
	groups := map[finding][]container{}
	for i, f := range findings {
		groups[f] = append(groups[f], running[i])
	}
	delete(groups, finding{})
	byText := func(a, b finding) int { return strings.Compare(a.text, b.text) }
	for _, f := range slices.SortedFunc(maps.Keys(groups), byText) {
		d.add(f.level, f.fix, "%s: %s", f.text, containerNames(groups[f]))
	}
}

// examine returns the zero finding for a container that need not ask berth and does not.
func (d *doctor) examine(ctx context.Context, e engine, c container, expected bool) finding {
	unseen := finding{warn, "the DNS of these containers cannot be observed",
		"that needs root, and Docker 26 on user-defined networks; look up a service inside one"}
	servers := d.h.serversOf(c)
	if len(servers) == 0 {
		return unseen
	}
	first := servers[0]
	if !d.h.isBerthFor(d.list, first) {
		if !expected || len(c.HostConfig.DNS) > 0 {
			return finding{}
		}
		return finding{warn, "these containers still ask " + first.ip.String(),
			"restart dockerd, then create them again"}
	}
	answered := false
	query := func() {
		a, err := ask(ctx, "udp", netip.AddrPortFrom(first.ip, d.h.port()), localName(d.o.Domain))
		answered = err == nil && a.found()
	}
	if first.viaHost {
		query()
	} else if inNetns(d.h.path(fmt.Sprintf("/proc/%d/ns/net", c.State.Pid)), query) != nil {
		return unseen
	}
	failure := "berth at " + first.ip.String() + " does not answer these containers"
	switch {
	case answered:
		return finding{fine, "containers ask berth at " + first.ip.String(), ""}
	case e.attached(c, network.bypassesHost):
		return finding{bad, failure, "they use macvlan or ipvlan: give each --dns; or " + reinstall}
	}
	return finding{bad, failure, "allow port 53 from their bridge in the firewall and in allow_from"}
}
