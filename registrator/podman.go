package registrator

import (
	"context"
	"time"

	"berth/internal/backoff"
	"berth/registrator/internal/engine"
)

const (
	stopPollEvery = time.Second
	stopPollMax   = 5 * time.Second
	stopPollRest  = 20 // the pause aims at so many times as long as the list took
)

// stillRunning is a message to the loop: the IDs of Podman's containers that run and do not stop.
type stillRunning map[string]bool

// pollStops looks for stopping containers: podman stop sends no event until the process has ended.
func (w *watcher) pollStops(ctx context.Context, eng *engine.Client) error {
	for pause := stopPollEvery; backoff.Sleep(ctx, pause) == nil; {
		began := time.Now()
		ids, err := eng.ListNotStopping(ctx)
		// The pause grows slowly, so that one slow list does not hide a whole stop.
		pause = max(stopPollEvery, min(stopPollRest*time.Since(began), pause*5/4, stopPollMax))
		if err != nil {
			w.log.Debug("podman does not list its containers, stops are seen late", "err", err)
			continue
		}
		w.send(ctx, stillRunning(ids))
	}
	return nil
}

// inspectStopping asks for an inspect of the containers in service that no longer run.
func (a *listAudit) inspectStopping(ids stillRunning) {
	for id, rec := range a.records {
		if rec.running() && !ids[id] && rec.phase.critical() == "" && !rec.stoppingInPodman() {
			a.inspects.enqueue(id)
		}
	}
}

func (rec *record) stoppingInPodman() bool {
	return rec != nil && rec.last != nil && rec.last.State.Stopping()
}
