package hostinit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/datamove"
	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/join/recovery"
	"berth/internal/text/plain"
	"berth/store"
)

// RecoverOptions are the choices of the user for Recover.
type RecoverOptions struct {
	Options
	File    string // a backup; "": whatever is left
	DataDir string // of a running agent that does not read ConfigDir; else ""
	Replace bool   // File may be of another cluster than the data of this server
}

// Recovered says how a recovery has ended.
type Recovered struct {
	Result
	Step    recovery.Step
	Admin   *client.Client  // at the admin socket, if Running
	Former  []recovery.Host // with the step Found, those of the lost cluster
	DataDir string
	NewID   bool // other datacenters have pinned another cluster ID

	mark string // the file that says that it has not ended
}

var errNotRunning = errors.New("the agent does not run: start it, or name a backup with `berth recover FILE`")

// recoverer is a run of Recover.
type recoverer struct {
	host    *host
	replace bool
	former  []recovery.Host  // with the step Found, the other hosts of the lost cluster
	backup  *recovery.Backup // nil: none
}

// Recover brings this host's cluster back with what is left of it.
func Recover(ctx context.Context, o RecoverOptions) (Recovered, error) {
	h, release, err := openToRecover(ctx, o)
	if err != nil {
		return Recovered{}, err
	}
	defer release()
	r := &recoverer{host: h, replace: o.Replace}
	plan, err := r.decide(ctx, o.File)
	out := Recovered{Step: plan.Step, Admin: h.agent.Admin, DataDir: h.dataDir, mark: datadir.Recovering.In(h.dataDir).Path}
	leads := errors.Is(err, recovery.ErrHasLeader) && h.agent.HasLeader(ctx)
	if leads && h.cfg != nil { // a killed run may have left these
		_ = hostfs.RemoveAll(filepath.Join(h.confDir, hostfs.StageDir))
		_ = hostfs.Remove(datadir.RecoveryBegun.In(h.dataDir).Path)
	}
	switch {
	case leads && exists(out.mark):
		h.say("The recovery that was interrupted here has succeeded.")
		r.noteKept()
	case leads:
		r.export(ctx) // a run that was killed before its first move has left the mark of an export too
		return out, err
	case err != nil:
		return out, err
	default:
		if err := r.carryOutRecovery(ctx, plan, &out); err != nil {
			return out, err
		}
	}
	r.export(ctx)
	if out.Running = h.service != nil || h.running; out.Running {
		out.Agent = h.agent.CLI
	}
	return out, nil
}

func (r *recoverer) export(ctx context.Context) {
	if r.host.cfg != nil { // with -data-dir nothing is moved aside
		_ = r.host.exporter().Finish(ctx) // it has warned, and the cluster works
	}
}

// End follows the last output of a recovery. Until then, another run only repeats that output.
func (r Recovered) End() { _ = hostfs.Remove(r.mark) } // else the next run does

// HasAgent reports whether an agent runs with a data directory.
func HasAgent(dataDir string) bool { return dataDir != "" && datamove.InUse(datadir.Current(dataDir)) }

func openToRecover(ctx context.Context, o RecoverOptions) (h *host, release func(), err error) {
	if o.DataDir == "" {
		o.mayReplaceData = true
		return open(ctx, o.Options)
	}
	h = &host{Options: o.Options, dataDir: datadir.Current(o.DataDir), running: true}
	h.agent = localagent.In(h.dataDir)
	if err := hostfs.RefuseFullDisk(h.dataDir); err != nil {
		return nil, nil, err
	}
	if h.status, err = h.agent.Status(ctx); err != nil {
		return nil, nil, fmt.Errorf("no agent responds in %s: start it, and run this command as root or as its user: %w", h.dataDir, err)
	}
	return h, func() {}, nil
}

// decide watches the cluster until it is clear what is left.
func (r *recoverer) decide(ctx context.Context, file string) (recovery.Plan, error) {
	if file != "" {
		return r.decideBackup(ctx, file)
	}
	if err := r.startServer(ctx); err != nil {
		return recovery.Plan{}, err
	}
	plan, err := r.look(ctx)
	if file := r.newestBackup(); file != "" && (errors.Is(err, recovery.ErrNoData) || plan.Step == recovery.Found) {
		r.host.say("No server has the data, but this host has the backup %s.", file)
		return r.decideBackup(ctx, file)
	}
	return plan, err
}

func (r *recoverer) look(ctx context.Context) (recovery.Plan, error) {
	if r.isUnused() {
		return recovery.Decide(recovery.Survey{})
	}
	r.host.say("Looking at what is left. That takes 10 s, in case a server only restarts.")
	return recovery.Watch(ctx, func() (recovery.Survey, error) { return r.survey(ctx) }, recovery.Decide)
}

// startServer starts a stopped agent whose files may be the cluster's last. Only it can tell how far its log reaches.
func (r *recoverer) startServer(ctx context.Context) error {
	if r.host.running || r.host.credentials != nil && !r.host.hasRaft() {
		return nil
	}
	if r.host.service == nil {
		return errNotRunning
	}
	r.host.say("Starting %s", r.host.service)
	if r.host.service.Do(ctx, "start") != nil {
		return r.cannotStart(ctx)
	}
	if err := r.host.readState(ctx); err != nil || r.host.running {
		return err
	}
	return r.cannotStart(ctx)
}

func (r *recoverer) cannotStart(ctx context.Context) error {
	return fmt.Errorf("the agent does not start.%s\nIf its data is lost, run: berth recover %s",
		r.host.service.Log(ctx), plain.Operand(cmp.Or(r.newestBackup(), "FILE")))
}

// survey asks the agent, or else looks with this host's certificate.
func (r *recoverer) survey(ctx context.Context) (s recovery.Survey, err error) {
	for end := time.Now().Add(startupLimit); r.host.running; { // the agent may be starting again for an earlier run
		err = r.host.agent.Admin.Get(ctx, recovery.PathSurvey, nil, &s)
		responded := err == nil || errors.As(err, new(*client.StatusError))
		if responded || time.Now().After(end) || backoff.Sleep(ctx, localagent.PollEvery) != nil {
			return s, localagent.Refusal(err)
		}
	}
	if r.host.credentials == nil {
		return s, errNotRunning
	}
	s, _, err = store.Visit(ctx, r.host.cfg.Store, r.host.credentials, nil)
	return s, err
}

// carryOutRecovery shows the plan, asks, and returns when this host leads.
func (r *recoverer) carryOutRecovery(ctx context.Context, shown recovery.Plan, out *Recovered) error {
	var p *plan
	if shown.Step == recovery.Restore || shown.Step == recovery.Found {
		var err error
		if p, err = r.planServer(); err != nil {
			return err
		}
	}
	r.host.say("")
	for _, line := range shown.Lines {
		r.host.say("%s", line)
	}
	if r.backup != nil && !r.host.running && r.host.status.Voter && r.inBackup() {
		r.host.say("This server is stopped, and its own data may be newer. To keep that, run `berth recover` without a file.")
	}
	if r.isForeign() {
		r.host.say("The backup is of another cluster than this host: %s.", r.bothClusters())
	}
	if p != nil && p.data.Next != nil {
		r.host.exporter().Announce(ctx, *p.data.Next, "the recovered cluster")
	}
	if err := r.host.Agree(); err != nil {
		return err
	}
	if p == nil {
		return r.takeStep(ctx, shown.Step)
	}
	if err := r.unchanged(ctx, shown.Step); err != nil {
		return err
	}
	if r.backup != nil {
		out.NewID = r.backup.Cluster == ""
		return r.becomeServer(ctx, p, r.backup)
	}
	archive, err := r.readRemains(ctx)
	if err != nil {
		return err
	}
	out.Former = r.former
	return r.becomeServer(ctx, p, recovery.Founding(r.host.status.Cluster, archive))
}

// unchanged looks once more, since the question may have waited for long.
func (r *recoverer) unchanged(ctx context.Context, step recovery.Step) error {
	look, decide := r.survey, recovery.Decide
	if r.backup != nil {
		look, decide = r.surveyWithBackup, r.backup.Decide
	}
	s, err := look(ctx)
	if err != nil {
		return err
	}
	now, err := decide(s)
	if err == nil && now.Step != step {
		err = errors.New("the cluster has changed meanwhile: run the command again")
	}
	return err
}

// takeStep has the agent recover, for which it starts again by itself.
func (r *recoverer) takeStep(ctx context.Context, step recovery.Step) error {
	if err := r.mark(datadir.Recovering); err != nil {
		return err
	}
	// The agent may stop before its response is out, so only a refusal counts.
	if err := r.host.agent.Admin.Call(ctx, http.MethodPost, recovery.PathStep, nil, step, nil); errors.As(err, new(*client.StatusError)) {
		return errors.Join(localagent.Refusal(err), hostfs.Remove(datadir.Recovering.In(r.host.dataDir).Path))
	}
	for end := time.Now().Add(readyLimit); ; {
		s, err := r.host.agent.Status(ctx)
		done := s.InPrimary
		if step == recovery.Continue { // until the agent starts again, a leader would be one of the old servers
			done = s.History != r.host.status.History || s.Peers == 0
		}
		if err == nil && !s.Starting && done && s.HasLeader && s.Registered && (s.RootCLI || !r.host.status.RootCLI) {
			if step == recovery.Continue {
				r.noteKept()
			}
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("the agent has no leader after %v: see its log, and run this command again", readyLimit)
		}
		if backoff.Sleep(ctx, localagent.PollEvery) != nil {
			return errors.New("interrupted. The agent goes on with the recovery: run this command again to see the result")
		}
	}
}

// noteKept names every directory of former files, since a killed run may have moved the log into an earlier one.
func (r *recoverer) noteKept() {
	dirs, _ := fs.Glob(os.DirFS(r.host.dataDir), recovery.KeptPrefix+"*") // the pattern is valid
	for _, dir := range dirs {
		r.host.say("This host's former files are in %s. They contain secrets: delete them once all is well.", filepath.Join(r.host.dataDir, dir))
	}
}

func (r *recoverer) mark(file *datadir.Spec) error {
	root, err := hostfs.OpenRoot(r.host.dataDir)
	if err != nil {
		return err
	}
	return cmp.Or(hostfs.Self.Create(root, file.Name, nil), root.Close())
}
