package leader

import (
	"cmp"
	"context"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/member"
	"berth/store/state"
)

// firstTry is the pause between tries while a new cluster waits for its mode.
const firstTry = 20 * time.Millisecond

// Undecided tells whether the cluster is so new that it has not decided yet whether it has access control. Later on, a cluster that
// has no mode is one that never used access control.
func Undecided(r *state.Reader) bool {
	_, led := r.Autopilot()
	return led == nil && r.ACLSettings().Mode == ""
}

// decideFirst has a new cluster decide about its mode before its first leader writes anything else.
func (l *Leader) decideFirst(ctx context.Context) {
	for Undecided(l.State().Read()) && !l.AdoptMode(ctx) && backoff.Sleep(ctx, firstTry) == nil {
	}
}

// followMode keeps the mode that all living servers want in force, until ctx ends.
func (l *Leader) followMode(ctx context.Context) {
	for {
		changed, pause := l.changed.Wait(), lookRetry
		if l.AdoptMode(ctx) {
			l.initAutopilot(ctx) // a restored snapshot may have none
			pause = lookEvery
		}
		if backoff.SleepOr(ctx, pause, changed) != nil {
			return
		}
	}
}

// AdoptMode puts the mode into force that all living servers want. It returns false when it could not find out what the servers want, or could not write it.
func (l *Leader) AdoptMode(ctx context.Context) (done bool) {
	mode, known := l.AgreedMode()
	if !known || mode == "" {
		return known
	}
	if mode != berth.ACLOff && l.HoldsACL != nil && len(l.HoldsACL()) > 0 {
		return false
	}
	return l.SetMode(ctx, mode)
}

// SetMode puts a mode into force. It returns false when it could not write the mode.
func (l *Leader) SetMode(ctx context.Context, mode string) (done bool) {
	now := cmp.Or(l.State().Read().ACLSettings().Mode, berth.ACLOff)
	if mode == now {
		return true
	}
	if _, err := l.Propose(ctx, &command.ACL{Mode: mode}); err != nil {
		if ctx.Err() == nil {
			l.Log.Warn("change the mode of access control, will try again", "mode", mode, "err", err)
		}
		return false
	}
	l.Log.Info("access control has another mode now", "mode", mode, "before", now)
	l.changed.Fire()
	return true
}

// AgreedMode returns the mode that all living servers want, "" when they differ. While gossip has not met all servers again after
// this one's start, known is false.
func (l *Leader) AgreedMode() (mode string, known bool) {
	var expected []consensus.Server
	if time.Since(l.members.born) < staleGrace {
		expected, _ = l.Raft.Servers()
	}
	return agreedMode(l.servers(), expected)
}

func agreedMode(all []member.Server, expected []consensus.Server) (mode string, known bool) {
	met := map[string]bool{}
	for _, s := range all {
		met[s.ID] = true
	}
	for _, s := range expected {
		if !met[s.ID] {
			return "", false
		}
	}
	for _, s := range all {
		if s.Status != berth.MemberAlive {
			continue
		}
		if want := cmp.Or(s.ACL, berth.ACLOff); mode == "" {
			mode = want
		} else if mode != want {
			return "", true
		}
	}
	return mode, mode != ""
}
