package hostinit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/cmd/berth/internal/hostinit/internal/datamove"
	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/daemon/options"
	"berth/internal/config/newinstall"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/host/sidecar"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/recovery"
	"berth/internal/problems"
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
	if dirs := disk.InMemory(h.dataDir, h.confDir); len(dirs) > 0 {
		h.say("Warning: this host's data will not outlast a boot, which empties what is in memory: %s. The host would come back "+
			"outside its cluster, without ACLs or encryption. %s", strings.Join(dirs, ", "), problems.InMemoryRemedy)
	}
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
		h.show(ctx, p)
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

func (h *host) show(ctx context.Context, p *plan) {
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
	case supervisor.Masked(ctx, h.machine.programs):
		h.say("  say how to start the agent, since %s is masked", supervisor.Unit)
	default:
		h.say("  say how to start the agent, since there is no systemd unit %s", supervisor.Unit)
	}
}

func (h *host) sayHowToStart(ctx context.Context, then string) {
	if exists(sidecar.Socket) {
		h.say("The agent's container is stopped. Start it with\n\n  docker compose up -d\n\n%s", then)
		return
	}
	verb := "Start"
	if h.running {
		verb = "Restart"
	}
	if supervisor.Masked(ctx, h.machine.programs) {
		h.say("%s is masked. %s the agent with\n\n  systemctl unmask berth && systemctl %s berth\n\n%s",
			supervisor.Unit, verb, strings.ToLower(verb), then)
		return
	}
	h.say("This host has no systemd unit %s. %s the agent with\n\n  berth agent -config-dir %s\n\n%s",
		supervisor.Unit, verb, h.confDir, then)
}

const leaveLimit = 25 * time.Second

// transaction applies a plan, and remembers the way back.
type transaction struct {
	host *host
	*plan
	move      *datamove.Change // the plan's data, or one that moves nothing
	undo      []func() error   // of the configuration
	restarted bool
	certified bool
}

func (t *transaction) run(ctx context.Context) error {
	t.move = cmp.Or(t.data, new(datamove.Change))
	if err := t.writeFiles(); err != nil {
		return err
	}
	if err := t.stageFiles(ctx); err != nil {
		return err
	}
	if t.founds { // tell the agent that its data directory is empty on purpose
		// The file comes and goes between two agents: the former one would use it up, and the new one would take its removal
		// for the success of this command.
		t.move.Patterns = append(slices.Clone(t.move.Patterns), enroll.NewClusterFile)
		t.move.Add(enroll.NewClusterFile, nil)
	}
	if t.keepsSecrets() { // a killed run could not say so afterwards, and the next one knows nothing of that directory
		t.host.say("Moving this host's former data to %s", filepath.Join(t.host.dataDir, t.move.Aside()))
	}
	change := func(root hostfs.Root) error { return t.move.Apply(root, t.host.owner) }
	switch {
	case t.host.service == nil && t.host.needsNoRestart(t.plan):
		return t.host.await(ctx, t.plan)
	case t.host.service == nil && t.host.running:
		root, err := hostfs.OpenRoot(t.host.dataDir)
		if err != nil {
			return err
		}
		return errors.Join(change(root), root.Close()) // it is harmless
	case t.host.service == nil:
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return datamove.WhenUnused(ctx, t.host.dataDir, change)
	}
	t.host.step("Restarting %s", t.host.service)
	t.restarted = true
	if err := datamove.Around(ctx, t.host.service, "restart", t.host.dataDir, change); err != nil {
		return err
	}
	return t.host.await(ctx, t.plan)
}

// keepsSecrets reports whether the run leaves a directory with former files of which the user must know.
func (t *transaction) keepsSecrets() bool {
	if t.move.Prefix == recovery.KeptPrefix {
		return t.host.hasStarted()
	}
	return slices.Contains(t.move.Patterns, datamove.RaftDir) && t.host.hasRaft() && t.host.hadSecrets()
}

func (t *transaction) writeFiles() error {
	isNew := t.host.isNew()
	if err := t.mkdir(t.host.dataDir, t.host.owner.UID, 0o700); err != nil {
		return err
	}
	if err := t.mkdir(t.host.confDir, 0, 0o750); err != nil {
		return err
	}
	if err := t.makeBackupDir(); err != nil {
		return err
	}
	if isNew {
		if err := t.write(newinstall.FileName, newinstall.Defaults, ""); err != nil {
			return err
		}
	}
	if err := t.write(FileName, string(t.plan.file), string(t.host.file)); err != nil {
		return err
	}
	if t.host.inData {
		return nil
	}
	if socket := filepath.Join(t.host.dataDir, enroll.CLISocket); t.host.dataDir != DataDir {
		link := filepath.Join(t.host.confDir, filepath.Base(SocketLink))
		if err := hostfs.Symlink(socket, link); err == nil {
			t.undo = append(t.undo, func() error { return hostfs.Remove(link) })
		} else if !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return t.checkOverrides()
}

// checkOverrides finds files that sort after that of init and take its settings back.
func (t *transaction) checkOverrides() error {
	src := t.host.sources
	src.Dirs = []string{t.host.confDir}
	actual, err := options.Load(src)
	if err != nil {
		return err
	}
	reload, restart := t.plan.cfg.Changed(actual)
	keys := slices.DeleteFunc(slices.Concat(reload, restart), func(key string) bool {
		return !slices.Contains(decisive, key)
	})
	if len(keys) > 0 {
		_, source := actual.UserSetting(keys[0])
		return fmt.Errorf("%s is read after %s and overrides %v: remove that from it, or rename it",
			cmp.Or(source, actual.Files[len(actual.Files)-1]), FileName, keys)
	}
	return nil
}

var decisive = []string{
	"server", "bootstrap", "bootstrap_expect", "encrypt", "datacenter", "primary_datacenter", "advertise_addr",
	"acl.enabled", "acl.default_policy", "acl.dry_run", "acl.root_cli",
}

func (t *transaction) mkdir(dir string, uid int, mode os.FileMode) error {
	made, err := t.host.owner.Mkdir(dir, uid, mode)
	if made {
		t.undo = append(t.undo, func() error {
			_ = hostfs.Remove(dir) // unless an agent has used it
			return nil
		})
	}
	return err
}

// write replaces a configuration file. before is "" if there is none.
func (t *transaction) write(name, text, before string) error {
	if text == before {
		return nil
	}
	path := filepath.Join(t.host.confDir, name)
	if err := t.host.owner.WriteConfig(path, text); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	t.host.say("Wrote %s", path)
	t.undo = append(t.undo, func() error {
		if before == "" {
			return hostfs.Remove(path)
		}
		return t.host.owner.WriteConfig(path, before)
	})
	return nil
}

// rollBack puts the host back as it was found, and returns cause with what has become of that.
func (t *transaction) rollBack(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		cause = errors.New("interrupted")
	} else if t.restarted {
		cause = fmt.Errorf("%w%s", cause, t.host.service.Log(ctx))
	}
	ctx = context.WithoutCancel(ctx)
	t.host.step("Undoing the changes")
	var errs []error
	for _, undo := range slices.Backward(t.undo) {
		errs = append(errs, undo())
	}
	errs = append(errs, t.restoreAgent(ctx))
	if t.certified && t.uncertify != nil { // last, because the agent needs its certificate to leave
		if err := t.uncertify(ctx); err != nil {
			t.host.say("Warning: the cluster still lists this host's unused certificate. The next join replaces it.")
		}
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("%w\nNot all changes could be undone: %w", cause, err)
	}
	return fmt.Errorf("%w\nAll changes were undone", cause)
}

// restoreAgent follows the return of the former configuration.
func (t *transaction) restoreAgent(ctx context.Context) error {
	limit := time.Second
	// Without a leave, the cluster would wait for this host for days, or count it for its quorum. But an agent that still
	// has the former files would leave the former cluster.
	if t.restarted && t.enters && t.move.Begun() && t.host.agent.Leave(ctx) {
		limit = leaveLimit
	}
	if t.move.Begun() {
		stopping, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err := datamove.WhenUnused(stopping, t.host.dataDir, t.move.Undo)
		if err != nil && !(t.restarted && errors.Is(err, datamove.ErrInUse)) {
			return err
		}
	}
	if !t.restarted {
		return nil
	}
	if !exists(t.host.dataDir) {
		return t.host.service.Do(ctx, "stop")
	}
	verb := "stop"
	if t.host.running {
		verb = "restart"
	}
	err := datamove.Around(ctx, t.host.service, verb, t.host.dataDir, t.move.Undo)
	if err == nil && !t.host.running && t.host.starting {
		_ = t.host.service.Do(ctx, "start") // it has failed before too
	}
	return err
}

// stageFiles gets the host's certificate, and adds its files and those of plan.stage to the change of the data directory.
func (t *transaction) stageFiles(ctx context.Context) error {
	if t.certify == nil && t.stage == nil {
		return nil
	}
	files, err := hostfs.Stage(t.host.confDir, func(dir string) error {
		if err := t.saveCredentials(ctx, dir); err != nil || t.stage == nil {
			return err
		}
		return t.stage(dir)
	})
	for name, content := range files {
		t.move.Add(name, content)
	}
	return err
}

func (t *transaction) saveCredentials(ctx context.Context, dir string) error {
	if t.certify == nil {
		return nil
	}
	credentials, err := t.certify(ctx)
	if err != nil {
		return fmt.Errorf("get a certificate: %w", err)
	}
	t.certified = true
	return credentials.Save(dir)
}
