package decommission

import (
	"context"
	"net/http"
	"time"

	apiclient "berth/internal/client"
)

// PathDismiss asks an agent to leave, because it is being removed. Only servers may call it.
const PathDismiss = "/internal/removal/dismiss"

const (
	dismissTimeout  = 3 * time.Second
	maxDismissDrain = time.Minute // the host names its drain time, and must not be able to stall its removal
)

// askToLeave returns how long the leave may take. The request is this server's own, so it has no token.
func (e executor) askToLeave(ctx context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, dismissTimeout)
	defer cancel()
	agent := apiclient.InProcess(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e.cfg.Agents.Forward(w, r, e.Datacenter, e.Node)
	}))
	var drain time.Duration
	if err := agent.Put(ctx, PathDismiss, nil, nil, &drain); err != nil {
		return 0, err
	}
	return min(drain, maxDismissDrain) + removalStepLimit, nil
}
