package hostdns

import (
	"cmp"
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

	"berth/internal/problems"
)

// The examinations of Docker and its containers.

func (d *doctor) docker(ctx context.Context) {
	if !d.h.exists("/etc/docker") && !d.f.docker0.IsValid() {
		return
	}
	if _, err := os.ReadFile(d.h.path(daemonJSON)); errors.Is(err, fs.ErrPermission) {
		d.note("sudo berth host doctor", "no container was examined: %v", err)
		return
	}
	servers, options, err := d.h.dockerServers()
	if err != nil {
		d.add(bad, "repair the file, dockerd will not start with it", "%s: %v", daemonJSON, err)
		return
	}
	berth := func(text string) bool {
		ip, err := netip.ParseAddr(text)
		return err == nil && d.h.berthAt(d.list, ip)
	}
	expected := slices.ContainsFunc(servers, berth)
	switch n := len(servers); {
	case n == 0 && slices.Contains(d.f.stub.servers, OwnAddr):
		d.add(fine, "", "containers find berth in %s", resolvConf)
	case n == 0:
		fix := reinstall + " --docker"
		if d.r == nil {
			fix = "berth host install"
		}
		d.note(fix, "containers do not ask berth on the default bridge: %s has no dns", daemonJSON)
	case !expected:
		// Other servers than the installed one are a choice, or a difference from the record.
		installed := d.r != nil && d.r.changes(daemonJSON) && slices.Equal(servers, d.h.installedDockerServers(d.r))
		d.out = append(d.out, finding{
			level: warn, text: "containers ask " + strings.Join(servers, ", ") + ", where berth does not answer",
			fix:  reinstall + " --docker; or let berth listen there (addresses.dns)",
			kind: problems.KindContainerDNS, note: !installed || !d.f.docker0.IsValid(),
		})
	case n > 1:
		d.add(warn, "leave only berth's address in dns of "+daemonJSON, "containers ask %s: musl asks all at once, and a \"no such name\" may win", strings.Join(servers, ", "))
	default:
		d.engineRestarted(servers[0])
	}
	d.containers(ctx, expected)
	for _, o := range options {
		if strings.HasPrefix(o, "ndots:") && o != "ndots:0" && (expected || d.view == asText) {
			d.add(warn, "take it out of dns-opts in "+daemonJSON,
				"dns-opts %s lets a catalog service shadow a container of the same name outside Compose projects", o)
		}
	}
}

func (d *doctor) bridges(ctx context.Context) {
	if at, ok := d.h.containerDNS(); ok && d.h.berthAt(d.list, at.Addr()) {
		d.out = append(d.out, d.h.examineBridges(ctx, at, d.o.Domain).all()...)
	}
}

const restartDocker = "systemctl restart docker; that stops the running containers, unless live-restore is on"

// dockerPIDFile is written when dockerd starts. Unlike its process, every user may look at it.
const dockerPIDFile = "/run/docker.pid"

// DockerAwaitsRestart reports whether dockerd has run since before the installation made berth the
// resolver of containers. It reads that setting only when it starts.
func (h *Host) DockerAwaitsRestart() bool {
	r, err := h.loadRecord()
	if err != nil || !r.changes(daemonJSON) {
		return false
	}
	pid, err := os.Stat(h.path(dockerPIDFile))
	return err == nil && pid.ModTime().Before(h.dockerConfigured(r))
}

// dockerConfigured is the latest time at which daemon.json can have got berth's address. r may be nil.
func (h *Host) dockerConfigured(r *record) (at time.Time) {
	st, err := os.Stat(h.path(daemonJSON))
	if err == nil {
		at = st.ModTime()
	}
	if r == nil {
		return at
	}
	if written := cmp.Or(r.DockerUpdated, r.Installed); err != nil || written.Before(at) { // later edits concern other keys
		at = written
	}
	return at
}

func (d *doctor) dockerRestart() {
	if d.h.DockerAwaitsRestart() {
		d.awaitsRestart()
	}
}

func (d *doctor) awaitsRestart() {
	d.out = append(d.out, finding{level: warn, fix: restartDocker, kind: problems.KindDockerRestart,
		text: "dockerd has not restarted since " + daemonJSON + " names berth, and reads that only when it starts"})
}

// engineRestarted goes by the process, for a dockerd with another pid file than dockerRestart knows.
func (d *doctor) engineRestarted(server string) {
	if d.h.DockerAwaitsRestart() {
		return
	}
	names := daemonJSON + " names berth at " + server
	for _, process := range d.h.dockerds() {
		switch age, ok := process.age(); {
		case !ok:
			continue
		case age > time.Since(d.h.dockerConfigured(d.r)):
			d.awaitsRestart()
		default:
			d.add(fine, "", "%s, and dockerd has started since", names)
		}
		return
	}
	if d.h.uid() != 0 { // only root sees which dockerd is this host's
		d.add(fine, "", "%s", names)
		return
	}
	d.note("systemctl restart docker, unless you did since the installation",
		"%s, but no dockerd was seen that has read it", names)
}

// containers reports which server each running container has, and whether berth answers it.
// expected: daemon.json names berth.
func (d *doctor) containers(ctx context.Context, expected bool) {
	if d.r == nil && !expected {
		return
	}
	e, err := d.h.inspectEngine(ctx)
	if err != nil && d.h.uid() != 0 {
		d.note("sudo berth host doctor", "no container was examined: this user cannot reach Docker")
		return
	}
	if err != nil {
		d.note("start dockerd", "no container was examined: %v", err)
		return
	}
	if why := e.bypassWarning(); why != "" && expected {
		f := finding{level: warn, note: true, kind: problems.KindContainerDNS, text: why, fix: "give each of them --dns"}
		if cutOff := e.cutOff(); len(cutOff) > 0 {
			f.level, f.note, f.text = bad, false, why+", so these have no DNS: "+containerNames(cutOff)
			f.fix += "; or " + reinstall + ", then restart Docker"
		}
		d.out = append(d.out, f)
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
		f.text += ": " + containerNames(groups[f])
		d.out = append(d.out, f)
	}
}

var unobserved = finding{level: warn, note: true, text: "the DNS of these containers cannot be observed",
	fix: "that needs root; look up a service inside one"}

// examine returns the zero finding for a container that need not ask berth and does not.
func (d *doctor) examine(ctx context.Context, e engine, c container, expected bool) finding {
	servers := d.h.serversOf(c)
	if len(servers) == 0 {
		return d.examineEmbedded(ctx, e, c, expected)
	}
	first := servers[0]
	if !d.h.isBerthFor(d.list, first) {
		if !expected || len(c.HostConfig.DNS) > 0 || first.ip == OwnAddr { // the loss of that is a finding of its own
			return finding{}
		}
		return stillAsk(first.ip.String())
	}
	answered := false
	query := func() {
		a, err := ask(ctx, "udp", netip.AddrPortFrom(first.ip, d.h.port()), localName(d.o.Domain))
		answered = err == nil && a.rcode != dnsmessage.RCodeRefused
	}
	if first.viaHost {
		query()
	} else if d.h.inNetnsOf(c, query) != nil {
		return unobserved
	}
	if answered {
		return finding{level: fine, text: "containers ask berth at " + first.ip.String()}
	}
	return unanswered(e, c, "berth at "+first.ip.String())
}

// examineEmbedded queries Docker's own resolver, which before version 26 does not name its upstreams.
func (d *doctor) examineEmbedded(ctx context.Context, e engine, c container, expected bool) finding {
	name := localName(d.o.Domain)
	var a answer // the zero value, if none comes
	if d.h.inNetnsOf(c, func() { a, _ = ask(ctx, "udp", netip.AddrPortFrom(embeddedDNS, 53), name) }) != nil {
		return unobserved
	}
	if a.found() {
		return finding{level: fine, text: "containers ask berth through Docker's resolver"}
	}
	if !expected {
		return finding{}
	}
	if onHost, _ := ask(ctx, "udp", d.o.Address, name); !onHost.found() { // then the fault is not the container's
		return finding{}
	}
	if a.rcode == dnsmessage.RCodeNameError || d.h.DockerAwaitsRestart() {
		return stillAsk("another resolver")
	}
	return unanswered(e, c, "berth")
}

// inNetnsOf runs f in a container's network namespace.
func (h *Host) inNetnsOf(c container, f func()) error {
	return inNetns(h.path(fmt.Sprintf("/proc/%d/ns/net", c.State.Pid)), f)
}

func stillAsk(server string) finding {
	return finding{level: warn, kind: problems.KindDockerRestart, text: "these containers still ask " + server,
		fix: "once dockerd has restarted, restart those that kept running"}
}

func unanswered(e engine, c container, server string) finding {
	f := finding{level: bad, kind: problems.KindFirewallDNS, text: server + " does not answer these containers",
		fix: "check that the firewall, and dns_config.allow_from if it is set, admit their queries"}
	if e.attached(c, network.bypassesHost) {
		f.kind, f.fix = problems.KindContainerDNS, "give each of them --dns; or "+reinstall+", then restart Docker"
	}
	return f
}
