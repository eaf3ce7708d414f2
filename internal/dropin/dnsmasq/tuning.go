package dnsmasq

import (
	"cmp"
	"time"
)

func (p *parser) logQueries(line) error {
	p.Tuning.LogQueries = true
	return nil
}

func (p *parser) cacheSize(n int) {
	p.Tuning.CacheSize = cmp.Or(n, -1)
}

// minCacheTTL has dnsmasq's limit of an hour.
func (p *parser) minCacheTTL(seconds int) {
	p.Tuning.MinTTL = min(time.Duration(seconds)*time.Second, time.Hour)
}

// maxCacheTTL keeps the lower of max-ttl and max-cache-ttl. 0 is no limit.
func (p *parser) maxCacheTTL(seconds int) {
	d := time.Duration(seconds) * time.Second
	if d > 0 && (p.Tuning.MaxTTL == 0 || d < p.Tuning.MaxTTL) {
		p.Tuning.MaxTTL = d
	}
}

// useStaleCache without a value is a day, as in berth. 0 is no limit.
func (p *parser) useStaleCache(l line) error {
	if !l.hasValue {
		return nil
	}
	seconds, err := parseNumber(l.value(), maxTTL)
	p.Tuning.Stale = time.Duration(cmp.Or(seconds, maxTTL)) * time.Second
	return err
}
