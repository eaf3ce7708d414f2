package hostinit

import (
	"context"
	"path/filepath"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/cmd/berth/internal/hostinit/internal/datamove"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/cmd/berth/internal/hostinit/newinstall"
	"berth/daemon/options"
	"berth/internal/datadir"
	"berth/internal/host/sidecar"
	"berth/internal/join/hostcert"
)

// plan is what a run changes, and what the agent is to be afterwards.
type plan struct {
	file    conffile.Text
	cfg     *options.Config  // with file
	data    *datamove.Change // nil: none
	cluster string           // ID that the agent must have; "": any
	history string           // the same, with the part that a recovery changes
	enters  bool             // the host is new to that cluster, and leaves it after a failure
	founds  bool             // the host's server starts a new cluster

	federation *federation // nil: the host has not asked for a further datacenter

	// certify is nil without host certificates. It changes the cluster, so it runs after all checks.
	certify   func(context.Context) (*hostcert.Credentials, error)
	uncertify func(context.Context) error // takes that change back; may be nil

	stage func(dir string) error // writes further files for the data directory; may be nil
}

// inForce reports whether the agent already runs as planned.
func (h *host) inForce(p *plan) bool { return p.file == h.file && h.needsNoRestart(p) }

// needsNoRestart reports whether the agent runs as planned, except for its backups, which a reload can turn on.
func (h *host) needsNoRestart(p *plan) bool {
	s, sameFile := h.status, p.file.Without("backup") == h.file.Without("backup")
	return h.running && sameFile && p.data == nil && !p.founds && s.Encrypted && s.RootCLI &&
		s.Server == p.cfg.Store.Server && s.Addr == p.cfg.Addrs.Advertise.String()
}

// carryOut shows the plan or applies it.
func (h *host) carryOut(ctx context.Context, p *plan) (Result, error) {
	running := Result{Running: true, Agent: h.agent.CLI}
	switch {
	case h.inForce(p) && h.DryRun:
		h.say("Dry run: there is nothing to change.")
		return Result{}, nil
	case h.inForce(p):
		h.say("There is nothing to change.")
		return running, h.await(ctx, p)
	case h.service == nil && h.running && p.data != nil && !p.data.Harmless:
		return Result{}, errNoUnit
	case h.DryRun:
		h.show(p)
		return Result{}, nil
	case ctx.Err() != nil:
		return Result{}, ctx.Err()
	}
	t := &transaction{host: h, plan: p}
	if err := t.run(ctx); err != nil {
		return Result{}, t.rollBack(ctx, err)
	}
	if kept := t.move.Keep(h.dataDir); kept != "" && h.hadSecrets() && t.move.Next == nil {
		h.say("This host was a berth server before, and its old data is now in %s. "+
			"That directory may contain keys and tokens: delete it unless you need those.", kept)
	}
	switch {
	case h.service != nil:
		return running, nil
	case !h.needsNoRestart(p):
		return Result{}, nil
	}
	if err := h.await(ctx, p); err != nil {
		return Result{}, err
	}
	if _, err := running.Agent.Agent().Reload(ctx); err != nil {
		h.say("Backups begin at the agent's next start, because its reload has failed: %v", err)
	}
	return running, nil
}

// hadSecrets is false for the unused lone server that the package starts, of which a new user does not know.
func (h *host) hadSecrets() bool {
	return h.file != "" || h.credentials != nil || h.status.Encrypted || h.cfg.Store.EncryptKey != "" ||
		h.cfg.ACL.Mode() != berth.ACLOff || len(h.status.UserData) > 0
}

func (h *host) show(p *plan) {
	h.say("Dry run: nothing is changed. Without -dry-run this command would")
	if h.isNew() {
		h.say("  write %s", filepath.Join(h.confDir, newinstall.FileName))
	}
	if p.file != h.file {
		h.say("  write %s:\n%s", filepath.Join(h.confDir, FileName), p.file.Shown(h.file))
	}
	if p.certify != nil {
		h.say("  give this host a certificate, in %s", datadir.Credentials.In(h.dataDir).Path)
	}
	if p.enters && h.status.Server {
		h.say("  move this server's raft log aside, in %s", h.dataDir)
	}
	switch {
	case h.service != nil:
		h.say("  restart %s, and wait until this host resolves the cluster's names", h.service)
	case h.needsNoRestart(p):
		h.say("  reload the agent")
	default:
		h.say("  say how to start the agent, since there is no systemd unit %s", supervisor.Unit)
	}
}

func (h *host) sayHowToStart(then string) {
	if exists(sidecar.Socket) {
		h.say("The agent's container is stopped. Start it with\n\n  docker compose up -d\n\n%s", then)
		return
	}
	verb := "Start"
	if h.running {
		verb = "Restart"
	}
	h.say("This host has no systemd unit %s. %s the agent with\n\n  berth agent -config-dir %s\n\n%s",
		supervisor.Unit, verb, h.confDir, then)
}
