package peersync

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/store/command"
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

// connect prepares a source for follow.
func (x *Exchange) connect(ctx context.Context, s *source) {
	s.ctx, s.stop = context.WithCancel(ctx)
	s.client = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			TLSClientConfig: x.tlsConfig(s.node.Name), TLSHandshakeTimeout: requestLimit, DisableCompression: true,
			DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(s.ctx, time.Second) // no later than the kernel would try again
				defer cancel()
				return x.cfg.Dial(ctx, addr)
			},
		},
	}
}

// follow keeps a source current until it is stopped. What the host has said last stays while it does not respond.
func (x *Exchange) follow(s *source) {
	defer s.client.CloseIdleConnections()
	retry := backoff.Backoff{Min: 100 * time.Millisecond, Max: 500 * time.Millisecond}
	for have := ""; s.ctx.Err() == nil; {
		rows := markRows(x.cfg.State().Read(), s.node.Name)
		said, err := x.ask(s, have)
		if s.ctx.Err() != nil {
			return
		}
		x.update(func(replica *state.Store) (news bool) {
			if err == nil && have == "" && rows != markRows(replica.Read(), s.node.Name) {
				said.content = nil // the replica may have overtaken this first response
				return false
			}
			if err == nil {
				return s.take(said, replica.Read(), x.cfg.Now())
			}
			if news = s.heard; news || !s.failed {
				x.cfg.Logger.Debug("a host does not tell its instances", "node", s.node.Name, "err", err)
				x.cfg.Doubt(s.node.Name)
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
		if members := x.cfg.MembersChanged(); err != nil && x.isDead(s.node.Name) {
			_ = backoff.SleepOr(s.ctx, deadPause, members)
		}
	}
}

func (x *Exchange) ask(s *source, have string) (said report, err error) {
	wait := max(time.Second, time.Duration(x.livingHosts())*time.Second/pollsPerSecond)
	query := url.Values{"have": {have}, "wait": {wait.String()}}
	if contact, _ := x.contact(); contact == Stale {
		query.Set("stale", "true")
	}
	ctx, cancel := context.WithTimeout(s.ctx, wait+requestLimit)
	defer cancel()
	header, err := x.get(ctx, s, pathOwn, query, &said.content)
	said.settled = header.Get(headerSettled) != ""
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
	_, err = x.get(ctx, s, pathService, url.Values{"name": {service}}, &entries)
	return entries, err
}

// get leaves out alone if the response has no body.
func (x *Exchange) get(ctx context.Context, s *source, path string, query url.Values, out any) (http.Header, error) {
	m, ok := x.peer(s.node.Name)
	if !ok || m.Status == berth.MemberLeft {
		return nil, errors.New("gossip does not have it at its address in the catalog")
	}
	u := url.URL{Scheme: "https", Host: net.JoinHostPort(m.Addr, strconv.Itoa(int(m.Port))), Path: path, RawQuery: query.Encode()}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	if err := x.verify(resp.TLS, s.node.Name); err != nil { // the roster may have changed since the handshake
		return nil, err
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxResponse))
	switch {
	case err != nil, resp.StatusCode == http.StatusNoContent:
	case resp.StatusCode != http.StatusOK:
		err = fmt.Errorf("status %d: %.200q", resp.StatusCode, body)
	default:
		err = new(command.Decoder).Value(body, out)
	}
	return resp.Header, err
}
