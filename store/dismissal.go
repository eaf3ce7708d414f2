package store

import (
	"context"
	"errors"
	"net/http"
	"time"

	"berth/internal/signal"
	"berth/store/internal/decommission"
	"berth/store/internal/rpc"
)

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
		if r.URL.Path != decommission.PathDismiss || r.Method != http.MethodPut {
			api.ServeHTTP(w, r)
			return
		}
		rpc.WriteJSON(w, drain)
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
			changed := s.credentials.Changed.Wait()
			if s.credentials.Revoked() {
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
	case s.dataDir.Path == "":
		return errors.New("this agent has no data directory")
	case s.credentials.Roster() == nil:
		return s.markAbsence(string(absenceRemoved))
	default:
		return s.markAbsence(string(absenceRevoked) + " " + string(s.credentials.Key().Public()))
	}
}
