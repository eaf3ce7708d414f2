package forward

import (
	"time"

	"berth/internal/host/hostclock"
)

// Stats are the counts of a forwarder since its start, and the size of its cache now.
type Stats struct {
	Forwarded    uint64 // questions that had to wait for an upstream
	Stale        uint64 // questions answered with expired data
	Failed       uint64 // questions that no upstream answered, without expired data either
	Cut          uint64 // answers cut for lack of room
	CacheEntries int
	CacheBytes   int
	CacheExpired uint64
	CacheEvicted uint64
	Upstreams    []UpstreamStats
}

// UpstreamStats is what is known about one upstream.
type UpstreamStats struct {
	Address   string
	Domain    string // "" for the default ones
	RTT       time.Duration
	Sent      uint64
	Answered  uint64
	Failed    uint64
	Suspected uint64 // datagrams that were not the answer: spoofed, or from a broken upstream
	Failures  int    // consecutive
	InFlight  int
	Down      bool // failed lately, asked last
	Looping   bool // sends our questions back; not asked
	NoEDNS    bool // asked without EDNS
}

// Stats gives the present counts.
func (f *Forwarder) Stats() Stats {
	st := Stats{
		Forwarded: f.forwarded.Load(), Stale: f.stale.Load(), Failed: f.failed.Load(), Cut: f.cut.Load(),
		CacheExpired: f.cache.expired.Load(), CacheEvicted: f.cache.evicted.Load(),
	}
	st.CacheEntries, st.CacheBytes = f.cache.size()
	now, r := time.Now(), f.routes.Load()
	for _, g := range r.groups() {
		domain := ""
		if g.id >= len(r.domains) {
			domain = "(link)"
		} else if g.id >= 0 {
			domain = r.cfg.Domains[g.id].Domain
		}
		for _, u := range g.ups {
			st.Upstreams = append(st.Upstreams, UpstreamStats{
				Address: u.addr.String(), Domain: domain, RTT: time.Duration(u.srtt.Load()),
				Sent: u.sent.Load(), Answered: u.answered.Load(), Failed: u.failed.Load(), Suspected: u.spoofs.Load(),
				Failures: int(u.fails.Load()), InFlight: int(u.inFlight.Load()),
				Down: u.down(now), Looping: u.loop.Load(), NoEDNS: u.noEDNS.Load() > hostclock.Steady(now),
			})
		}
	}
	return st
}
