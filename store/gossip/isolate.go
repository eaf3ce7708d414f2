package gossip

import "net"

// Isolate makes the pool neither send to others nor listen to them. It logs why when one tries to
// reach it. Call it before Run, on a pool without Config.Seeds.
func (p *Pool) Isolate(why string) {
	p.net.drop = func(string) bool { return true }
	p.net.shun = func(from net.Addr) bool {
		if p.remarks.due(why) {
			p.log.Warn("gossip peer refused", "addr", from.String(), "err", why)
		}
		return true
	}
}
