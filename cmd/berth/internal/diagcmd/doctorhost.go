package diagcmd

import (
	"cmp"
	"context"
	"os"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/thishost"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/host/platform"
	"berth/internal/problems"
)

// withHostProblems adds what `berth host doctor` finds on the agent's host, if that is this one. datacenter may be "" for all.
func withHostProblems(e *cli.Env, list []problems.Problem, datacenter string, onlyLook bool) []problems.Problem {
	api, local := e.Agent.LocalPort()
	if !platform.Linux || !local || e.Image != nil { // a container has files and processes of its own
		return list
	}
	h, ctx, stop := thishost.Open(e)
	defer stop()
	h.OnlyLook = onlyLook
	findings := doctor.Diagnose(ctx, h, api)
	if len(findings) == 0 {
		return list
	}
	own, node := agentNames(context.WithoutCancel(ctx), e) // the examinations may have used up the time
	if datacenter != "" && datacenter != own {
		return list
	}
	return withoutDismissed(e, problems.WithLocal(list, own, node, findings, time.Now()), own)
}

// agentNames takes the host's name for the node's if the token may not read that.
func agentNames(ctx context.Context, e *cli.Env) (datacenter, node string) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	if self, _ := e.Agent.Agent().Self(ctx); self.Config.NodeName != "" {
		return self.Config.Datacenter, self.Config.NodeName
	}
	names, _ := e.Agent.Catalog().Datacenters(ctx) // the agent's own is first
	node, _ = os.Hostname()
	return cmp.Or(names...), node
}
