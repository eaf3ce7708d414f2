package gossip

import (
	"github.com/hashicorp/memberlist"

	"berth"
)

// LivingAt lists the members that the agent at addr takes for alive. It leaves no trace there, and works before Run.
func (p *Pool) LivingAt(addr string) (living []berth.Member) {
	for _, n := range p.peek(addr) {
		if tags, err := decodeTags(n.Meta); err == nil && n.State == memberlist.StateAlive {
			living = append(living, berth.Member{Name: n.Name, Addr: n.Addr.String(), Port: n.Port, Tags: tags, Status: berth.MemberAlive})
		}
	}
	return living
}
