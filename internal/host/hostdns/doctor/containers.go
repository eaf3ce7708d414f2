package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/bridgeprobe"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/problems"
)

// The examinations of Docker and its containers.

func (d *doctor) docker(ctx context.Context) {
	if !d.h.Exists("/etc/docker") && !d.f.Docker0.IsValid() {
		return
	}
	file := probe.DaemonJSON(d.h)
	if file != hostdns.DaemonJSON && !probe.DockerIsSnap(d.h) {
		defer d.warningsAreNotes() // the file is the administrator's, and containers resolve names with what it has
	}
	if _, err := os.ReadFile(d.h.Path(file)); errors.Is(err, fs.ErrPermission) {
		d.note("sudo berth host doctor", "no container was examined: %v", err)
		return
	}
	servers, options, err := probe.DockerServers(d.h)
	if err != nil {
		d.add(hostdns.Bad, "repair the file, dockerd will not start with it", "%s: %v", file, err)
		return
	}
	berth := func(text string) bool {
		ip, err := netip.ParseAddr(text)
		return err == nil && probe.BerthAt(d.h, d.list, ip)
	}
	expected := slices.ContainsFunc(servers, berth)
	switch n := len(servers); {
	case n == 0 && slices.Contains(d.f.Conf.Servers, hostdns.OwnAddr):
		d.add(hostdns.Fine, "", "containers find berth in %s", hostdns.ResolvConfPath)
	case n == 0 && inheritsBerth(d.h, d.r):
		d.add(hostdns.Fine, "", "containers find berth among this host's servers")
	case n == 0:
		fix := reinstall + " --docker"
		if d.r == nil {
			fix = "berth host install"
		}
		d.note(fix, "containers do not ask berth on the default bridge: %s has no dns", file)
	case !expected:
		// Other servers than the installed one are a choice, or a difference from the record.
		installed := d.r != nil && d.r.Wrote(hostdns.DaemonJSON) && slices.Equal(servers, record.InstalledDockerServers(d.h, d.r))
		d.out = append(d.out, hostdns.Finding{
			Level: hostdns.Warn, Text: "containers ask " + strings.Join(servers, ", ") + ", where berth does not answer",
			Fix:  reinstall + " --docker; or let berth listen there (addresses.dns)",
			Kind: problems.KindContainerDNS, Note: !installed || !d.f.Docker0.IsValid(),
		})
	case n > 1:
		d.add(hostdns.Warn, "leave only berth's address in dns of "+file,
			"containers ask %s: musl asks all at once, and a \"no such name\" may win", strings.Join(servers, ", "))
	default:
		d.engineRestarted(ctx, servers[0])
	}
	d.containers(ctx, expected)
	for _, o := range options {
		if strings.HasPrefix(o, "ndots:") && o != "ndots:0" && (expected || d.view == asText) {
			d.add(hostdns.Warn, "take it out of dns-opts in "+file,
				"dns-opts %s lets a catalog service shadow a container of the same name outside Compose projects", o)
		}
	}
}

func (d *doctor) warningsAreNotes() {
	for i, f := range d.out {
		d.out[i].Note = f.Note || f.Level == hostdns.Warn
	}
}

func (d *doctor) bridges(ctx context.Context) {
	if at, ok := d.containerDNS(); ok && probe.BerthAt(d.h, d.list, at.Addr()) {
		d.out = append(d.out, bridgeprobe.Examine(ctx, d.h, at, d.o.Domain).All()...)
	}
}

// engineRestarted goes by the process, for a dockerd with another pid file than dockerRestart knows.
func (d *doctor) engineRestarted(ctx context.Context, server string) {
	if DockerAwaitsRestart(d.h) {
		return
	}
	names := probe.DaemonJSON(d.h) + " names berth at " + server
	byPIDFile := d.r.Wrote(hostdns.DaemonJSON) && !probe.DockerStarted(d.h).IsZero()
	for _, process := range probe.Dockerds(d.h) {
		switch age, ok := process.Age(); {
		case !ok:
			continue
		case !byPIDFile && probe.StartedBefore(d.h, time.Now().Add(-age), dockerConfigured(d.h, d.r)):
			d.notRestarted(ctx)
		default:
			d.add(hostdns.Fine, "", "%s, and dockerd has started since", names)
		}
		return
	}
	if d.h.EUID() != 0 { // only root sees which dockerd is this host's
		d.add(hostdns.Fine, "", "%s", names)
		return
	}
	d.note(probe.RestartDocker(d.h)+", unless you did since the installation",
		"%s, but no dockerd was seen that has read it", names)
}

// containers reports which server each running container has, and whether berth answers it.
// expected: daemon.json names berth.
func (d *doctor) containers(ctx context.Context, expected bool) {
	if d.r == nil && !expected {
		return
	}
	e, err := probe.InspectEngine(ctx, d.h)
	if err != nil && d.h.EUID() != 0 {
		d.note("sudo berth host doctor", "no container was examined: this user cannot reach Docker")
		return
	}
	if err != nil {
		d.note("start dockerd", "no container was examined: %v", err)
		return
	}
	if why := e.BypassWarning(); why != "" && expected {
		f := hostdns.Finding{Level: hostdns.Warn, Note: true, Kind: problems.KindContainerDNS, Text: why, Fix: "give each of them --dns"}
		if cutOff := slices.DeleteFunc(e.CutOff(), e.LacksIPv4); len(cutOff) > 0 { // those get a query each
			f.Level, f.Note, f.Text = hostdns.Bad, false, why+", so these have no DNS: "+probe.ContainerNames(cutOff)
			f.Fix += "; or " + reinstall + ", which says what a restart of Docker would stop"
		}
		d.out = append(d.out, f)
	}
	running := slices.DeleteFunc(e.Running(), probe.Container.IsAgent)
	findings := hostdns.InParallel(running, func(c probe.Container) hostdns.Finding { return d.examine(ctx, e, c, expected) })
	groups := map[hostdns.Finding][]probe.Container{}
	for i, f := range findings {
		groups[f] = append(groups[f], running[i])
	}
	delete(groups, hostdns.Finding{})
	byText := func(a, b hostdns.Finding) int { return strings.Compare(a.Text, b.Text) }
	for _, f := range slices.SortedFunc(maps.Keys(groups), byText) {
		f.Text += ": " + probe.ContainerNames(groups[f])
		d.out = append(d.out, f)
	}
}

var unobserved = hostdns.Finding{Level: hostdns.Warn, Note: true, Text: "the DNS of these containers cannot be observed",
	Fix: "that needs root; look up a service inside one"}

// examine returns the zero finding for a container that need not ask berth and does not.
func (d *doctor) examine(ctx context.Context, e probe.Engine, c probe.Container, expected bool) hostdns.Finding {
	servers := probe.ServersOf(d.h, c)
	if len(servers) == 0 {
		return d.examineEmbedded(ctx, e, c, expected)
	}
	first := servers[0]
	if d.forwardsToBerth(first) {
		return hostdns.Finding{Level: hostdns.Fine, Text: "containers reach berth through " + first.IP.String()}
	}
	if !probe.IsBerthFor(d.h, d.list, first) {
		if !expected || len(c.HostConfig.DNS) > 0 || first.IP == hostdns.OwnAddr { // the loss of that is a finding of its own
			return hostdns.Finding{}
		}
		return d.stillAsk(first.IP.String())
	}
	answered := false
	query := func() {
		a, err := probe.Ask(ctx, "udp", netip.AddrPortFrom(first.IP, d.h.DNSPort()), hostdns.LocalName(d.o.Domain))
		answered = err == nil && a.RCode != dnsmessage.RCodeRefused
	}
	if first.ViaHost {
		query()
	} else if inNetnsOf(d.h, c, query) != nil {
		return unobserved
	}
	if answered {
		return hostdns.Finding{Level: hostdns.Fine, Text: "containers ask berth at " + first.IP.String()}
	}
	return unanswered(e, c, "berth at "+first.IP.String())
}

// examineEmbedded queries Docker's own resolver, which before version 26 does not name its upstreams.
func (d *doctor) examineEmbedded(ctx context.Context, e probe.Engine, c probe.Container, expected bool) hostdns.Finding {
	name := hostdns.LocalName(d.o.Domain)
	var a probe.Answer // the zero value, if none comes
	if inNetnsOf(d.h, c, func() { a, _ = probe.Ask(ctx, "udp", netip.AddrPortFrom(hostdns.EmbeddedDNS, 53), name) }) != nil {
		return unobserved
	}
	if a.Found() {
		return hostdns.Finding{Level: hostdns.Fine, Text: "containers ask berth through Docker's resolver"}
	}
	if !expected {
		return hostdns.Finding{}
	}
	if onHost, _ := probe.Ask(ctx, "udp", d.o.Address, name); !onHost.Found() { // then the fault is not the container's
		return hostdns.Finding{}
	}
	if a.RCode == dnsmessage.RCodeNameError || DockerAwaitsRestart(d.h) {
		return d.stillAsk("another resolver")
	}
	return unanswered(e, c, "berth")
}

// inNetnsOf runs f in a container's network namespace.
func inNetnsOf(h *hostdns.Host, c probe.Container, f func()) error {
	return bridgeprobe.InNetns(h.Path(fmt.Sprintf("/proc/%d/ns/net", c.State.Pid)), f)
}

func unanswered(e probe.Engine, c probe.Container, server string) hostdns.Finding {
	f := hostdns.Finding{Level: hostdns.Bad, Kind: problems.KindFirewallDNS, Text: server + " does not answer these containers",
		Fix: "check that the firewall, and dns_config.allow_from if it is set, admit their queries"}
	if e.LacksIPv4(c) {
		f.Kind, f.Text = problems.KindContainerDNS, "berth's address is IPv4, so these containers on IPv6-only networks have no DNS"
		f.Fix = "give each of them an IPv4 network too, or --dns with an IPv6 server; or, if daemon.json had no dns before berth, " +
			"have " + reinstall + " take it out, and then restart Docker"
	}
	if e.Attached(c, probe.Network.BypassesHost) {
		f.Kind, f.Fix = problems.KindContainerDNS, "give each of them --dns; or "+reinstall+", which says what a restart of Docker would stop"
	}
	return f
}
