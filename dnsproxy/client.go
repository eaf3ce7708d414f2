package dnsproxy

import (
	"net/netip"
	"time"

	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/wire"
	"berth/internal/host/hostdns"
)

// Newcomers are the containers that send a query before the engine has announced their start.
type Newcomers interface {
	// GuessNetwork returns the Docker network for which an address counts, or "". unsure reports that AwaitContainer may
	// find out more. It must not block.
	GuessNetwork(netip.Addr) (network string, unsure bool)
	// AwaitContainer blocks for a limited time, until Config.Networks knows the container with an address.
	AwaitContainer(netip.Addr)
}

// identify notes in q where its client is. unsure reports that the client may be one of Config.Newcomers.
func (s *Server) identify(q *wire.Query, set *resolve.Settings) (unsure bool) {
	ip := q.Src.Addr()
	q.Loopback, q.Networks = ip.IsLoopback() || ip == hostdns.OwnAddr || ip == hostdns.LinkAddr, ""
	q.OnHost = q.Loopback || set.IsOwn(ip)
	if s.networks != nil && !q.Loopback {
		q.Networks = s.networks(ip)
	}
	if q.Networks == "" && s.newcomers != nil && !q.OnHost {
		q.Networks, unsure = s.newcomers.GuessNetwork(ip)
	}
	if q.Networks == "" && set.Bridges == nil {
		q.Networks = s.sharedLink(ip)
	}
	return unsure
}

// forNewcomer waits until the client is known, and then responds from memory. If that takes other hosts, it sets the plan
// instead.
func (s *Server) forNewcomer(q *wire.Query, p *resolve.Plan, out []byte, c *counters) []byte {
	began := time.Now()
	s.newcomers.AwaitContainer(q.Src.Addr())
	set := s.resolver.Settings()
	s.identify(q, set)
	q.OwnProject = s.resolver.MeansOwnProject(set, q)
	reply, from, later := s.local(q, set, false, out, time.Now(), c)
	if later != nil {
		*p = *later
		return nil
	}
	s.queryLog.note(q, reply, from, began)
	return reply
}

// sharedLink returns the subnet of the agent's own container that a client is in, or "". Without an engine, that is all
// that tells a member of an overlay network.
func (s *Server) sharedLink(client netip.Addr) string {
	for _, link := range s.ownLinks {
		if link.Contains(client.Unmap()) {
			return link.text
		}
	}
	return ""
}

// ownLink is one of Config.Links. Its text is made once, because a cached response must not allocate.
type ownLink struct {
	netip.Prefix
	text string
}
