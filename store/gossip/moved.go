package gossip

import (
	"cmp"
	"context"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/serf/serf"
)

// An agent that is moved to another cluster without a leave would merge both pools: it rejoins the
// members of its snapshot, and they keep probing and rejoining it. So it sets the snapshot aside,
// and ignores those members until they forget it, or turn out to be in its new pool.

const (
	formerSuffix = ".former"
	movedLookup  = time.Second    // DNS may be down at boot, and gossip must not wait for it
	formerFor    = 72 * time.Hour // unless Config.ReconnectTimeout is set
)

// hasMoved reports whether the seeds work, and are all unknown to the snapshot.
func (p *Pool) hasMoved(ctx context.Context) bool {
	known := p.othersIn(p.cfg.Snapshot)
	if len(known) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, movedLookup)
	defer cancel()
	seeds, _ := p.lookup(ctx, p.cfg.Seeds) // those that resolve decide
	if slices.ContainsFunc(seeds, func(addr string) bool { return slices.Contains(known, addr) }) {
		return false
	}
	up, _ := p.reachable(slices.DeleteFunc(seeds, p.own))
	return len(up) > 0
}

// shunFormer runs before the pool takes packets.
func (p *Pool) shunFormer(ctx context.Context) {
	if p.cfg.Snapshot == "" || len(p.cfg.Seeds) == 0 {
		return
	}
	file := p.cfg.Snapshot + formerSuffix
	if p.hasMoved(ctx) {
		p.log.Info("retry_join names none of the members of the last run: only retry_join counts")
		if err := os.Rename(p.cfg.Snapshot, file); err != nil {
			p.log.Warn("set the members of the last run aside", "err", err)
		}
		_ = os.Chtimes(file, time.Time{}, time.Now())
	}
	info, err := os.Stat(file)
	if err != nil {
		return
	}
	until := time.Now().Add(cmp.Or(p.cfg.ReconnectTimeout, formerFor) - max(time.Since(info.ModTime()), 0))
	var former sync.Map // by host: a connection does not show its sender's gossip port
	for _, addr := range p.othersIn(file) {
		former.Store(hostOf(addr), true)
	}
	p.net.shun = func(from net.Addr) bool {
		host := hostOf(from.String())
		if _, ok := former.Load(host); !ok {
			return false
		}
		if time.Now().Before(until) && !p.hasMemberAt(host) {
			return true
		}
		former.Delete(host)
		return false
	}
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

func (p *Pool) hasMemberAt(host string) bool {
	s := p.serf.Load()
	return s != nil && slices.ContainsFunc(s.Members(), func(m serf.Member) bool {
		return m.Addr.String() == host
	})
}
