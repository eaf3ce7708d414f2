package hostinit

import (
	"context"

	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/cmd/berth/internal/hostinit/internal/portcheck"
	"berth/cmd/berth/internal/hostinit/internal/supervisor"
	"berth/daemon/options"
	"berth/internal/datadir/backupfile"
	"berth/internal/host/runner"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
)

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
