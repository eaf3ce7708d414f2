package joiner

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/host/hostnet"
	"berth/internal/join/hostcert"
	"berth/store/gossip"
)

const (
	// searchEvery is the longest pause between two searches, and so the wait of a host that cannot find the servers.
	searchEvery = 10 * time.Second

	searchDialLimit = 2 * time.Second
	searchDials     = 256 // at once
	searchJoins     = 2   // at once: the first usually brings all the others
)

// FindHosts joins the roster's hosts of this datacenter that gossip has lost, until ctx ends. It is for servers: a client
// whose servers all have new addresses can only wait to be found.
func (c *Joiner) FindHosts(ctx context.Context) error {
	pause := backoff.Backoff{Min: 250 * time.Millisecond, Max: searchEvery}
	var found []string
	for began := time.Now(); c.cfg.Credentials.Possible() && ctx.Err() == nil; _ = pause.Wait(ctx) {
		if c.cfg.Directory.Leaving.Load() || c.cfg.Credentials.Revoked() {
			continue
		}
		if time.Since(began) > announceFor {
			found = nil
		} else if strangers := c.cfg.Directory.LAN.Strangers(ctx, found); len(strangers) > 0 {
			_, _ = c.cfg.Directory.LAN.Join(ctx, strangers) // they still have this server at its former address
		}
		found = append(found, c.search(ctx)...)
	}
	return nil
}

// isLost is false for a host that has left gossip since this server's start: it knows the way back.
func (c *Joiner) isLost(h hostcert.Host) bool {
	status := c.cfg.Directory.Indexed().ByName[strings.ToLower(h.Node)].Status
	return (status == berth.MemberNone || status == berth.MemberFailed) && !h.Is(c.cfg.Self.Datacenter, c.cfg.Self.NodeName)
}

// search tries each lost host once, and returns the addresses that it has joined.
func (c *Joiner) search(ctx context.Context) (joined []string) {
	var (
		mu           sync.Mutex
		trying       sync.WaitGroup
		dials, joins = make(chan struct{}, searchDials), make(chan struct{}, searchJoins)
	)
	for _, h := range c.cfg.Credentials.Roster().Expected(c.cfg.Self.Datacenter) {
		if h.Gossip == "" || !c.isLost(h) {
			continue
		}
		dials <- struct{}{}
		trying.Go(func() {
			defer func() { <-dials }()
			if !c.listens(ctx, h.Gossip) {
				return
			}
			joins <- struct{}{}
			defer func() { <-joins }()
			if c.joinIfLost(ctx, h) {
				mu.Lock()
				defer mu.Unlock()
				joined = append(joined, h.Gossip)
			}
		})
	}
	trying.Wait()
	return joined
}

func (c *Joiner) listens(ctx context.Context, addr string) bool {
	conn, err := hostnet.DialTimeout(ctx, c.cfg.RPC.Network, addr, searchDialLimit)
	return err == nil && conn.Close() == nil
}

func (c *Joiner) joinIfLost(ctx context.Context, h hostcert.Host) bool {
	for c.isLost(h) && !c.cfg.Directory.Leaving.Load() {
		n, err := c.cfg.Directory.LAN.Join(ctx, []string{h.Gossip})
		if errors.Is(err, gossip.ErrNotRunning) && backoff.Sleep(ctx, 100*time.Millisecond) == nil {
			continue
		}
		c.cfg.Directory.Reindex()
		c.log.Debug("join a host of the roster", "node", h.Node, "addr", h.Gossip, "err", flat(err))
		return n > 0
	}
	return false
}
