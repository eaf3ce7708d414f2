package peersync

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/store/state"
)

const (
	// maxResponse is as much as an agent writes to the catalog at once: about 3,000 containers.
	maxResponse = 4 << 20

	// pollsPerSecond limits the requests of an agent to all its peers while nothing changes. A change ends the wait at once.
	pollsPerSecond = 20

	// minPause merges the changes of a busy host.
	minPause = 50 * time.Millisecond
)

// ErrNotFollowed says that this agent has no connection to that host.
var ErrNotFollowed = errors.New("this agent does not follow that host")

// follow keeps a source current until it is stopped. What the host has said last stays while it does not respond.
func (x *Exchange) follow(s *source) {
	defer s.client.CloseIdleConnections()
	retry := backoff.Backoff{Min: 100 * time.Millisecond, Max: 500 * time.Millisecond}
	for have := ""; s.ctx.Err() == nil; {
		rows := markRows(x.cfg.Replica.State().Read(), s.node.Name)
		said, err := x.ask(s, have)
		if s.ctx.Err() != nil {
			return
		}
		x.update(func(replica *state.Store) (news bool) {
			if err == nil && s.content == nil && rows != markRows(replica.Read(), s.node.Name) {
				said.content = nil // the replica may have overtaken this first response
				return false
			}
			if err == nil {
				return s.take(said, replica.Read(), x.cfg.Replica.Now())
			}
			if news = s.heard; news || !s.failed {
				x.cfg.Logger.Debug("a host does not tell its instances", "node", s.node.Name, "err", err)
				x.cfg.Detector.Doubt(s.node.Name)
			}
			s.heard, s.failed = false, true
			return news
		})
		pause := minPause
		if err != nil {
			pause = retry.Next()
		} else if retry.Reset(); said.content != nil {
			have = said.Version
		}
		_ = backoff.Sleep(s.ctx, pause)
		if members := x.cfg.Directory.LANChanged.Wait(); err != nil && x.peers.isDead(s.node.Name) {
			_ = backoff.SleepOr(s.ctx, deadPause, members)
		}
	}
}

func (x *Exchange) ask(s *source, have string) (said report, err error) {
	wait := max(time.Second, time.Duration(x.peers.livingHosts())*time.Second/pollsPerSecond)
	query := url.Values{"have": {have}, "wait": {wait.String()}}
	if contact, _ := x.contact(); contact == Stale || x.peers.divided() {
		query.Set("stale", "true")
	}
	ctx, cancel := context.WithTimeout(s.ctx, wait+requestLimit)
	defer cancel()
	header, err := x.peers.get(ctx, s, pathOwn, query, &said.content)
	said.settled, said.address = header.Get(headerSettled) != "", header.Get(headerAddress)
	return said, err
}

// ServiceAt returns the instances of a service as another host's DNS has them. The error may be ErrNotFollowed.
func (x *Exchange) ServiceAt(ctx context.Context, node, service string) (entries []*berth.HealthEntry, err error) {
	x.mu.Lock()
	s := x.sources[strings.ToLower(node)]
	followed := s != nil && s.client != nil
	x.mu.Unlock()
	if !followed {
		return nil, ErrNotFollowed
	}
	_, err = x.peers.get(ctx, s, pathService, url.Values{"name": {service}}, &entries)
	return entries, err
}
