package supervisor

import (
	"context"
	"net/http"

	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/internal/client"
	"berth/internal/host/runner"
	"berth/internal/host/sidecar"
)

// container is the supervisor of `berth sidecar`. It can be reached from its container, and from the host.
type container struct{ *client.Client }

func (container) String() string { return "the agent" }

func (c container) state(ctx context.Context) (s sidecar.State) {
	_ = c.Get(ctx, sidecar.PathState, nil, &s) // without a response nothing runs
	return s
}

func (c container) Environ(ctx context.Context) []string { return c.state(ctx).Environ }

func (c container) Active(ctx context.Context) bool { return c.state(ctx).Ready }

func (c container) KeepsFailing(ctx context.Context) bool { return c.state(ctx).Failures >= crashLoop }

func (c container) Do(ctx context.Context, verb string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), runner.JobLimit)
	defer cancel()
	return localagent.Refusal(c.Call(ctx, http.MethodPost, "/"+verb, nil, nil, nil))
}

func (container) Log(context.Context) string { return "\n`" + sidecar.Logs + "` shows the agent's log" }
