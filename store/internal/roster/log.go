package roster

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/datadir/format"
	"berth/internal/join/hostcert"
	"berth/store/command"
	"berth/store/internal/membership"
	"berth/store/state"
)

// commitEdit runs on the leader of the primary datacenter.
func (s *Server) commitEdit(ctx context.Context, e Edit) (rosterEdited, error) {
	s.editing.Lock()
	defer s.editing.Unlock()
	old, err := s.settleRoster(ctx)
	if old == nil || err != nil {
		return rosterEdited{Refusal: errNoCertificates.Error()}, err
	}
	next, err := old.Edit(e.Apply)
	if err != nil {
		return rosterEdited{Refusal: err.Error()}, nil
	}
	if next != old {
		err = s.commitRoster(ctx, next)
	}
	return rosterEdited{Roster: next}, err
}

// commitRoster writes the log, and then this server's file, from which the other agents get it.
func (s *Server) commitRoster(ctx context.Context, r *hostcert.Roster) error {
	// If a caller could give up the wait, the next edit might overwrite this one.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if err := s.logRoster(ctx, r); err != nil {
		return err
	}
	return s.takeRoster(r)
}

func (s *Server) logRoster(ctx context.Context, r *hostcert.Roster) error {
	text, _ := json.Marshal(r) // strings, numbers and bytes
	_, err := s.cfg.Raft.ProposeHere(ctx, &command.Roster{Version: datadir.Credentials.Version, JSON: text})
	return err
}

// copyRoster puts the roster in force into the log of a further datacenter, so that its backups can recover it.
func (s *Server) copyRoster(ctx context.Context) error {
	own := s.cfg.Credentials.Roster()
	if !own.Enforced() { // older servers could not read the entry
		return nil
	}
	if logged, err := s.loggedRoster(); err == nil && logged != nil && logged.ID == own.ID && !own.Improves(logged) {
		return nil
	}
	return s.logRoster(ctx, own)
}

// takeRoster is take for a server, which signs its own certificate.
func (s *Server) takeRoster(r *hostcert.Roster) error {
	self := s.follower.self()
	grant, err := r.Issue(self.Identity, self.Key)
	if err == nil {
		_, err = s.cfg.Credentials.Take(grant)
	}
	return err
}

func (s *Server) loggedRoster() (*hostcert.Roster, error) { return In(s.cfg.State().Read()) }

// In returns the roster in a state, or nil.
func In(logged *state.Reader) (*hostcert.Roster, error) {
	row := logged.Roster()
	if row == nil {
		return nil, nil
	}
	if err := format.Check("the roster", row.Version, datadir.Credentials.Version); err != nil {
		return nil, err
	}
	r := new(hostcert.Roster)
	return r, json.Unmarshal(row.JSON, r)
}

// settleRoster makes the leader's log and file agree, and returns their roster. They differ in a new
// cluster, after a restore, and when an earlier leader has not lived to pass an edit on. It needs s.editing.
func (s *Server) settleRoster(ctx context.Context) (*hostcert.Roster, error) {
	own := s.cfg.Credentials.Roster()
	if own == nil {
		return nil, nil
	}
	logged, err := s.loggedRoster()
	switch {
	case errors.Is(err, format.ErrNewer):
		return nil, err
	case err != nil:
		s.log.Warn("the roster of the restored snapshot cannot be read, so its hosts must join again", "err", err)
	case logged == nil:
	case logged.ID == own.ID && logged.Serial >= own.Serial:
		return logged, s.takeRoster(logged)
	case logged.ID != own.ID && (s.wasUnused || own.MayReplace(logged)): // any other cluster takes only the snapshot's data
		if own, err = own.Edit(func(r *hostcert.Roster) error { return r.Absorb(logged) }); err != nil {
			s.log.Warn("the roster of the restored snapshot cannot be used, so its hosts must join again", "err", err)
		}
	}
	return own, s.commitRoster(ctx, own)
}

// Restore runs the restore of a snapshot, and then puts the roster in force back into the log.
func (s *Server) Restore(ctx context.Context, replaceState func() error) error {
	s.editing.Lock() // an edit would overwrite the snapshot's roster before it is absorbed
	defer s.editing.Unlock()
	s.wasUnused = len(s.cfg.UserData.Kinds(s.cfg.State().Whole())) == 0
	defer func() { s.wasUnused = false }()
	if err := replaceState(); err != nil {
		return err
	}
	if s.cfg.Credentials.Roster() == nil && s.cfg.State().Read().Roster() != nil {
		s.log.Warn("the snapshot is of a cluster with host certificates: to let its hosts in, " +
			"run `berth operator certificates enable`")
	}
	return s.updateLog(ctx)
}

// updateLog runs on a leader, and needs s.editing.
func (s *Server) updateLog(ctx context.Context) error {
	if !s.cfg.Self.InPrimary() {
		return s.copyRoster(ctx)
	}
	_, err := s.settleRoster(ctx)
	return err
}

// takeLogged repairs a file that is older than the log. It needs no leader, whom the former keys might keep away.
func (s *Server) takeLogged() {
	own := s.cfg.Credentials.Roster()
	logged, err := s.loggedRoster()
	if own == nil || logged == nil || err != nil || !logged.Improves(own) {
		return
	}
	if _, listed := logged.WithKey(s.cfg.Credentials.Key().Public()); listed { // a removed server gets no new secret
		_ = s.takeRoster(logged) // as a leader it would report the error
	}
}

// keepRoster brings the file up to the log's roster, and if this server leads, the log up to the file's.
func (s *Server) keepRoster(ctx context.Context) error {
	if s.takeLogged(); !s.cfg.Raft.Leads() {
		return nil
	}
	s.editing.Lock()
	defer s.editing.Unlock()
	return s.updateLog(ctx)
}

// Recertify gives a server that has lost its credentials new ones, from the roster in its log. It cannot join with a
// token if the others have no quorum without it. A removed server's log has only a former authority.
func (s *Server) Recertify(context.Context) error {
	if !s.cfg.Credentials.Lost() || s.cfg.Directory.Leaving.Load() {
		return nil
	}
	r, err := s.loggedRoster()
	if r == nil || err != nil || r.Removed(s.cfg.Self.Datacenter, s.cfg.Self.NodeName) {
		return nil
	}
	c := hostcert.Credentials{Key: s.cfg.Credentials.Key()}
	if c.Grant, err = r.Issue(s.follower.self().Identity, c.Key.Public()); err == nil {
		err = c.Save(s.cfg.DataDir.Path)
	}
	if err != nil {
		s.log.Error("this server has lost its certificate, and cannot make a new one", "err", err)
		return nil
	}
	s.log.Warn("this server had lost its certificate, and starts again with a new one")
	return membership.ErrRejoin
}

// KeepListed renews this server's certificate and its entry in the roster, until ctx ends.
func (s *Server) KeepListed(ctx context.Context) error {
	pause := backoff.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	for s.cfg.Credentials.Possible() && ctx.Err() == nil {
		changed, leader := s.cfg.Credentials.Changed.Wait(), s.cfg.Router.LeaderChanged()
		var retry <-chan time.Time
		if err := errors.Join(s.keepRoster(ctx), s.listSelf(ctx), s.removeReadmitted(ctx)); err != nil {
			s.log.Debug("list this server in the roster, will try again", "err", err)
			retry = time.After(pause.Next())
		} else {
			pause.Reset()
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-leader:
		case <-retry:
		}
	}
	return nil
}

func (s *Server) listSelf(ctx context.Context) error {
	r, self := s.cfg.Credentials.Roster(), s.follower.self()
	if r == nil || s.cfg.Credentials.Revoked() {
		return nil
	}
	if entry, listed := r.WithKey(self.Key); entry.Unlocated() != self && !s.cfg.Announcer.OnItsWayOut() {
		if err := s.Edit(ctx, Edit{List: &self, Replace: !listed}); err != nil {
			s.follower.refusal.Store(new(err.Error()))
			return err
		}
	}
	return s.takeRoster(s.cfg.Credentials.Roster())
}

// removeReadmitted repeats the removals that the roster from the other side of a recovery lacks. Those hosts are out of
// raft already, so new keys may follow at once. That is repeated if it fails, also after a restart.
func (s *Server) removeReadmitted(ctx context.Context) error {
	t := s.cfg.Credentials.Trust()
	if t == nil || len(t.Readmitted) == 0 {
		return nil
	}
	for _, key := range t.Readmitted {
		if h, listed := t.Roster.WithKey(key); listed {
			if err := s.Edit(ctx, Edit{Revoke: &h.Identity, Removal: true}); err != nil {
				return err
			}
			s.log.Info("a recovery had admitted a removed host again, and it is revoked once more", "node", h.Node)
		}
	}
	return s.RotateKeys(ctx)
}
