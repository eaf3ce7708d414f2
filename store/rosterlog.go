package store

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
)

// commitEdit runs on the leader of the primary datacenter.
func (s *server) commitEdit(ctx context.Context, e rosterEdit) (rosterEdited, error) {
	s.editing.Lock()
	defer s.editing.Unlock()
	old, err := s.settleRoster(ctx)
	if old == nil || err != nil {
		return rosterEdited{Refusal: errNoCertificates.Error()}, err
	}
	next, err := old.Edit(e.apply)
	if err != nil {
		return rosterEdited{Refusal: err.Error()}, nil
	}
	if next != old {
		err = s.commitRoster(ctx, next)
	}
	return rosterEdited{Roster: next}, err
}

// commitRoster writes the log, and then this server's file, from which the other agents get it.
func (s *server) commitRoster(ctx context.Context, r *hostcert.Roster) error {
	// If a caller could give up the wait, the next edit might overwrite this one.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	text, _ := json.Marshal(r) // strings, numbers and bytes
	if _, err := (here{s}).propose(ctx, &command.Roster{Version: datadir.Credentials.Version, JSON: text}); err != nil {
		return err
	}
	return s.takeRoster(r)
}

// takeRoster is take for a server, which signs its own certificate.
func (s *server) takeRoster(r *hostcert.Roster) error {
	self := s.self()
	grant, err := r.Issue(self.Identity, self.Key)
	if err == nil {
		_, err = s.take(grant)
	}
	return err
}

// loggedRoster returns the roster in the state, or nil.
func (s *server) loggedRoster() (*hostcert.Roster, error) {
	row := s.state().Read().Roster()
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
func (s *server) settleRoster(ctx context.Context) (*hostcert.Roster, error) {
	own := s.certs.roster()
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
	default:
		if own, err = own.Edit(func(r *hostcert.Roster) error { return r.Absorb(logged) }); err != nil {
			s.log.Warn("the roster of the restored snapshot cannot be used, so its hosts must join again", "err", err)
		}
	}
	return own, s.commitRoster(ctx, own)
}

// keepRoster settles the roster if this server leads the primary datacenter.
func (s *server) keepRoster(ctx context.Context) error {
	if !s.inPrimary() || !s.leads() {
		return nil
	}
	s.editing.Lock()
	defer s.editing.Unlock()
	_, err := s.settleRoster(ctx)
	return err
}

// recertify gives a server that has lost its credentials new ones, from the roster in its log. It cannot join with a
// token if the others have no quorum without it. A removed server's log has only a former authority.
func (s *server) recertify(context.Context) error {
	if !s.lostCredentials() || s.leaving.Load() {
		return nil
	}
	r, err := s.loggedRoster()
	if r == nil || err != nil || r.Removed(s.cfg.Datacenter, s.cfg.NodeName) {
		return nil
	}
	c := hostcert.Credentials{Key: s.certs.key}
	if c.Grant, err = r.Issue(s.self().Identity, c.Key.Public()); err == nil {
		err = c.Save(s.dir.path)
	}
	if err != nil {
		s.log.Error("this server has lost its certificate, and cannot make a new one", "err", err)
		return nil
	}
	s.log.Warn("this server had lost its certificate, and starts again with a new one")
	return ErrRejoin
}

// keepListed renews this server's certificate and its entry in the roster, until ctx ends.
func (s *server) keepListed(ctx context.Context) error {
	pause := backoff.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	for s.certs.possible && ctx.Err() == nil {
		changed, leader := s.certs.changed.Wait(), s.changed.leader.Wait()
		var retry <-chan time.Time
		if err := errors.Join(s.keepRoster(ctx), s.listSelf(ctx)); err != nil {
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

func (s *server) listSelf(ctx context.Context) error {
	r, self := s.certs.roster(), s.self()
	if r == nil || s.certs.removed() {
		return nil
	}
	if entry, listed := r.WithKey(self.Key); entry != self {
		if err := s.editRoster(ctx, rosterEdit{List: &self, Replace: !listed}); err != nil {
			s.certs.refusal.Store(new(err.Error()))
			return err
		}
	}
	return s.takeRoster(s.certs.roster())
}
