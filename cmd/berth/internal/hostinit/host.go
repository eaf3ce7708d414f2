// Package hostinit makes this host the first server of a cluster, or a member of one. It looks at
// the host and checks all that it can, then changes configuration, data and service, and undoes
// those changes if the agent does not come up.
package hostinit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/cmd/berth/internal/hostinit/internal/datamove"
	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/cmd/berth/internal/hostinit/internal/portcheck"
	"berth/cmd/berth/internal/hostinit/internal/salvage"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/daemon/options"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/datadir/backupfile"
	"berth/internal/datadir/lastaddr"
	"berth/internal/host/platform"
	"berth/internal/host/runner"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/store"
)

// The directories of the package.
const (
	ConfigDir = "/etc/berth"
	DataDir   = platform.SystemDataDir
)

// SocketLink leads commands to the agent's socket if data_dir is not the package's.
const SocketLink = ConfigDir + "/." + enroll.CLISocket

const startupLimit = 30 * time.Second // for an agent that is starting when init begins

var errNoUnit = errors.New("the agent is running, and no systemd unit berth.service can restart it: stop it, and run this command again")

// Options are the choices of the user.
type Options struct {
	Out        io.Writer
	Details    io.Writer // gets the steps that matter only after a failure; nil: Out
	Advertise  string    // IP address or interface; "": chosen
	Server     bool      // join as a server
	Datacenter string    // "": that of the token, or of the configuration
	DryRun     bool
	Agree      func() error // asks whether to go on, after a loss was shown; nil goes on with a join

	machine        *machine // nil: thisMachine
	mayReplaceData bool     // so an agent that cannot start with it counts as stopped
}

// machine is what a run reaches outside the data directory. Tests replace it, so that they need no root.
type machine struct {
	configDir, backupDir string
	programs             runner.Runner
	findService          func(context.Context, runner.Runner) supervisor.Service
	agentIn              func(dataDir string) localagent.Agent
	checkPorts           func(portcheck.Checker, context.Context, jointoken.Token, enroll.Cluster, *options.Config) error
	loopback             bool // other hosts reach its loopback addresses
}

var thisMachine = &machine{
	configDir: ConfigDir, backupDir: backupfile.DefaultDir, programs: runner.System{Limit: runner.JobLimit},
	findService: supervisor.Find, agentIn: localagent.In, checkPorts: portcheck.Checker.Check,
}

// Result says where a run without an error has ended.
type Result struct {
	Running bool           // false after a dry run, and while the user has to start the agent
	Agent   *client.Client // with the token of root's commands, if Running
	Invites bool           // the host is the first of its datacenter, so the others need a join token
	Rules   string         // the firewall commands that admit other agents, for the caller to print
}

// host is this machine as it was found.
type host struct {
	Options
	settings
	service supervisor.Service // nil: nothing here can start the agent

	dataDir     string // resolved
	owner       hostfs.Owner
	credentials *hostcert.Credentials // nil: none

	agent    localagent.Agent
	running  bool
	starting bool // unless running: the service goes on trying
	status   enroll.Status
}

func (h *host) say(format string, args ...any) { _, _ = fmt.Fprintf(h.Out, format+"\n", args...) }

// step is say for a detail.
func (h *host) step(format string, args ...any) {
	_, _ = fmt.Fprintf(cmp.Or(h.Details, h.Out), format+"\n", args...)
}

// open looks at a host whose agent reads ConfigDir. release lets the next init begin.
func open(ctx context.Context, o Options) (h *host, release func(), err error) {
	o.machine = cmp.Or(o.machine, thisMachine)
	if o.machine == thisMachine && os.Geteuid() != 0 {
		return nil, nil, errors.New("this reads and changes " + ConfigDir + ", and needs root: use sudo")
	}
	h = &host{Options: o, settings: settings{confDir: o.machine.configDir}}
	if h.service = o.machine.findService(ctx, o.machine.programs); h.service != nil {
		h.sources.Environ = h.service.Environ(ctx)
	}
	release = func() {}
	switch dir, err := os.Open(h.confDir); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, nil, err
	case syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == syscall.EWOULDBLOCK:
		_ = dir.Close()
		return nil, nil, errors.New("another `berth init` is running on this host: wait for its end")
	default:
		h.sources.Dirs = []string{h.confDir}
		release = func() { _ = dir.Close() }
	}
	if err = h.readConfig(); err == nil {
		err = h.readState(ctx)
	}
	if err != nil {
		release()
		return nil, nil, err
	}
	return h, release, nil
}

func (h *host) readConfig() (err error) {
	if err := h.readSources(); err != nil {
		return err
	}
	if h.dataDir, err = datadir.Resolve(h.cfg.Node.DataDir, h.cfg.Store.Server); err != nil {
		return err
	}
	h.owner = hostfs.FindOwner(h.dataDir, h.confDir)
	h.agent = h.machine.agentIn(h.dataDir)
	h.credentials, _ = hostcert.Load(h.dataDir, slog.New(slog.DiscardHandler)) // corrupt ones count as lost: a join replaces them
	if h.inData {
		h.confDir = filepath.Join(h.dataDir, enroll.SettingsDir)
	}
	text, err := os.ReadFile(filepath.Join(h.confDir, FileName))
	if h.file = conffile.Text(text); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// readState asks the agent, or else reads its data.
func (h *host) readState(ctx context.Context) (err error) {
	if h.mayReplaceData {
		if err := hostfs.RefuseFullDisk(h.dataDir); err != nil {
			return err
		}
	}
	for end := time.Now().Add(startupLimit); ; {
		h.status, err = h.agent.Status(ctx)
		if h.running = err == nil && !h.status.Starting; h.running {
			return nil
		}
		if client.HasStatus(err, http.StatusNotFound) {
			return localagent.ErrOlder
		}
		// The service ends a restart whose command was killed. The agent is looked for second, since it may come up meanwhile.
		late := time.Now().After(end)
		h.starting = h.service != nil && h.service.Changing(ctx)
		if (!h.starting || late || h.service.KeepsFailing(ctx)) && !h.hasAgent(ctx) {
			break
		}
		if late {
			return fmt.Errorf("the agent runs, but does not respond at %s: restart or stop it first",
				filepath.Join(h.dataDir, enroll.AdminSocket))
		}
		if err := backoff.Sleep(ctx, localagent.PollEvery); err != nil {
			return err
		}
	}
	c := h.cfg.Store
	c.DataDir = h.dataDir
	if h.status, err = store.Inspect(ctx, c); err != nil && !h.mayReplaceData {
		return fmt.Errorf("what %s holds cannot be found out: %w", h.dataDir, err)
	}
	if h.status.Peers > 0 { // without them its catalog may be incomplete
		for name := range lastaddr.Members(datadir.LANMembers.In(h.dataDir).Path) {
			if name != h.cfg.Node.Name {
				h.status.Members = append(h.status.Members, name)
			}
		}
		slices.Sort(h.status.Members)
	}
	return nil
}

// hasAgent reports whether one runs, which need not respond.
func (h *host) hasAgent(ctx context.Context) bool {
	return datamove.InUse(h.dataDir) || h.service != nil && h.service.Active(ctx) && !(h.mayReplaceData && h.service.KeepsFailing(ctx))
}

// isNew reports whether the host has neither a configuration nor data.
func (h *host) isNew() bool {
	// A container's files come with it, and say nothing about its past.
	configured := !h.inData && len(h.cfg.Files) > 0
	return !configured && !h.hasStarted()
}

func (h *host) hasStarted() bool { return datadir.Started(h.dataDir) }

// hasLeft reports whether `berth leave` or `berth remove` keeps this host out of its cluster.
func (h *host) hasLeft() bool { return exists(datadir.Left.In(h.dataDir).Path) }

func (h *host) hasRaft() bool { return exists(filepath.Join(h.dataDir, datadir.Raft.Name)) }

// exporter saves what this host's server gives up.
func (h *host) exporter() salvage.Exporter {
	return salvage.Exporter{DataDir: h.dataDir, Store: h.cfg.Store, Owner: h.owner, Agent: h.agent, Running: h.running, Say: h.say}
}

func (h *host) ports() portcheck.Checker {
	return portcheck.Checker{Current: h.cfg, Running: h.running, Programs: h.machine.programs, Say: h.say, Step: h.step}
}
