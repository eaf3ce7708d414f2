package store

import (
	"context"
	"errors"
	"net/http"
	"time"

	apiclient "berth/internal/client"
	"berth/internal/signal"
)

// pathDismiss asks an agent to leave, because it is being removed. Only servers may call it.
const pathDismiss = "/internal/removal/dismiss"

const (
	dismissTimeout  = 3 * time.Second
	maxDismissDrain = time.Minute // the host names its drain time, and must not be able to stall its removal
)

// askToLeave returns how long the leave may take. The request is this server's own, so it has no token.
func (s *server) askToLeave(ctx context.Context, datacenter, node string) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, dismissTimeout)
	defer cancel()
	agent := apiclient.InProcess(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.forwardToNode(w, r, target{Datacenter: datacenter, Node: node})
	}))
	var drain time.Duration
	if err := agent.Put(ctx, pathDismiss, nil, nil, &drain); err != nil {
		return 0, err
	}
	return min(drain, maxDismissDrain) + removalStepLimit, nil
}

// Dismissal is a store's part in `berth remove`, on the host that is removed.
type Dismissal struct {
	store *Store
	asked chan struct{} // 1 slot
}

// NewDismissal lets servers ask this agent to leave. Call it between Handle and Run. drain is how long the agent
// waits before it leaves.
func NewDismissal(s *Store, drain time.Duration) *Dismissal {
	d, api := &Dismissal{store: s, asked: make(chan struct{}, 1)}, s.api
	s.Handle(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != pathDismiss || r.Method != http.MethodPut {
			api.ServeHTTP(w, r)
			return
		}
		answerJSON(w, drain)
		signal.Wake(d.asked)
	}))
	return d
}

// Watch returns a channel that gets one value when this agent must go: true if it was asked to leave, and false if
// its certificate is revoked already.
func (d *Dismissal) Watch(ctx context.Context) <-chan bool {
	s, dismissed := d.store, make(chan bool, 1)
	go func() {
		for s.absence != absenceRevoked {
			changed := s.certs.changed.Wait()
			if s.certs.removed() {
				dismissed <- false
				return
			}
			select {
			case <-ctx.Done():
				return
			case <-d.asked:
				dismissed <- true
				return
			case <-changed:
			}
		}
	}()
	return dismissed
}

// Mark makes this host stay out from its next start on.
func (d *Dismissal) Mark() error {
	switch s := d.store; {
	case s.dir.path == "":
		return errors.New("this agent has no data directory")
	case s.certs.roster() == nil:
		return s.markAbsence(string(absenceRemoved))
	default:
		return s.markAbsence(string(absenceRevoked) + " " + string(s.certs.key.Public()))
	}
}
