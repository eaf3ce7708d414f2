package install

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/runner"
)

// docker makes berth the only resolver of containers. There is no second one, since musl asks all servers at once and
// believes the first answer, even "no such name".
func (p *plan) docker() error {
	bridge := p.o.Bridge
	if !bridge.IsValid() {
		return fmt.Errorf("there is no docker0 on this host: name the address at which containers reach berth with --docker-address")
	}
	before, err := hostfile.Read(p.h.Path(hostdns.DaemonJSON))
	if err != nil {
		return err
	}
	if before.Kind == hostfile.Symlink {
		return fmt.Errorf("%s is a link to %s; change that file, or make it a plain one", hostdns.DaemonJSON, before.Target)
	}
	doc, err := hostfile.ParseObject(before.Data)
	if err != nil {
		return fmt.Errorf("%s: %w; repair it first, dockerd would not start with it", hostdns.DaemonJSON, err)
	}
	if err := p.checkEngine(hostdns.DaemonJSON); err != nil {
		return err
	}
	value, _ := json.Marshal([]string{bridge.String()})
	now := doc.Values["dns"]
	old, ours := now, false
	if earlier := p.f.old.Change(hostdns.DaemonJSON).Pointers; len(earlier) > 0 && hostfile.EqualJSON(now, earlier[0].After) {
		old, ours = earlier[0].Before, true
	}
	if hostfile.EqualJSON(old, value) {
		return nil
	}
	former, _, _ := probe.DockerServers(p.h)
	if len(former) > 0 && !ours && !p.namesBerth(former) {
		p.note("containers ask " + strings.Join(former, ", ") + " so far: to keep " +
			"what only those servers know or block, name them in the agent's recursors")
	}
	text := before.Data
	if p.dockerChanges = !hostfile.EqualJSON(now, value); p.dockerChanges {
		doc.Set("dns", value)
		text = doc.Bytes(before.Data)
	}
	if err := p.write(hostdns.DaemonJSON, string(text), hostfile.ModeFile); err != nil {
		return err
	}
	p.changes[len(p.changes)-1].Pointers = []hostfile.ChangedValue{{Pointer: "/dns", Before: old, After: value}}
	if !p.dockerChanges {
		return nil
	}
	if p.hasDockerValidate() {
		p.run(record.ValidateDaemonJSON, p.h.Path(hostdns.DaemonJSON))
	}
	p.dockerServers = former
	p.aside("dockerd reads " + hostdns.DaemonJSON + " at its next start")
	if p.o.unit == nil {
		p.note("containers that ask berth resolve names only while an agent runs: " +
			"run berth host uninstall before you stop it for good")
	}
	return nil
}

// namesBerth reports whether a list of servers is just one of berth's addresses for containers.
func (p *plan) namesBerth(servers []string) bool {
	return len(servers) == 1 && (servers[0] == p.o.Bridge.String() || servers[0] == p.f.Docker0.String())
}

// checkEngine says why the running dockerd would not use the servers in file.
func (p *plan) checkEngine(file string) error {
	if d, ok := probe.HostDockerd(p.h); ok && probe.OptionOf(d.Args, "--dns") != "" {
		return fmt.Errorf("dockerd runs with the option --dns, and would not start if %s had dns too: remove the option from its command line", file)
	}
	return nil
}

// hasDockerValidate tells whether dockerd can check its configuration, as it can from version 23.
func (p *plan) hasDockerValidate() bool {
	if !p.h.Runner().Has("dockerd") {
		return false
	}
	help, err := p.h.Runner().Run(context.Background(), "", "dockerd", "--help")
	return err == nil && strings.Contains(help, "--validate")
}

// dockerIsIdle reports whether the engine has no container, so that a restart disturbs nothing. Stopped containers count,
// because a restart starts those with a restart policy.
func dockerIsIdle(ctx context.Context, r runner.Runner) bool {
	ids, err := runner.Finish(ctx, r, "docker", probe.LocalEngine, "ps", "-aq")
	return err == nil && ids == ""
}

// RestartIdleDocker restarts an engine that has no container, and reports whether it has. It leaves one alone that
// docker.service does not run, since the unit would start a second engine.
func RestartIdleDocker(ctx context.Context, r runner.Runner) bool {
	if !dockerIsIdle(ctx, r) {
		return false
	}
	if _, err := runner.Finish(ctx, r, "systemctl", "is-active", "docker.service"); err != nil {
		return false
	}
	_, err := runner.Finish(ctx, r, "systemctl", "restart", "docker.service")
	return err == nil
}
