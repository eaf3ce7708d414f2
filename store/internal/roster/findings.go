package roster

import (
	"net"
	"slices"
	"strings"
	"time"

	"berth/internal/join/hostcert"
	"berth/internal/problems"
	"berth/store/internal/credentials"
	"berth/store/member"
)

// RefusingServer is the address at which a client without servers meets another authority, or "". A server gets
// other advice, since it may have the only copy of the data.
func (f *Follower) RefusingServer() string {
	if !f.cfg.Self.Server && !f.cfg.Directory.KnowsOtherServer() {
		for _, addr := range f.rosterServers() {
			if f.OtherCluster(addr) {
				return addr
			}
		}
	}
	return ""
}

// Findings lists what is wrong with this agent's own certificate.
func (f *Follower) Findings() []problems.Finding {
	t, refusal := f.cfg.Credentials.Trust(), f.refusal.Load()
	found := problems.Finding{Kind: problems.KindCertificate,
		Remedy: "Run `berth init -join TOKEN` on that host. `berth join-token create` on a server prints the line."}
	switch refusing := f.RefusingServer(); {
	case f.cfg.Credentials.Lost():
		found.Why, found.Remedy = credentials.LostText, f.cfg.Credentials.LostRemedy()
	case f.cfg.Credentials.Revoked():
		found.Why = "the host's certificate was revoked, by `berth remove` or because a namesake has joined"
	case t == nil && (f.cfg.Credentials.Needed() && !f.cfg.Directory.KnowsOtherServer() ||
		slices.ContainsFunc(f.cfg.Directory.LAN.Members(), member.EnforcesCertificates)):
		found.Why = "the host has no certificate, and the gossip key alone does not open the servers' port"
	case refusing != "":
		found.Why = "the server at " + refusing + " does not take the host's certificate: it has started a new " +
			"cluster, or restored a backup with an outdated authority"
		found.Remedy = "If other servers are only off, start them. If a restore is still to come, wait for it. " +
			"Otherwise run `berth init -join TOKEN` on the refused host, with a token from " +
			"`berth join-token create` on that server."
	case t != nil && refusal != nil && !strings.EqualFold(t.Self.Node, f.cfg.Self.NodeName):
		found.Why = "the host's certificate is for " + t.Self.Node + ", and cannot be renamed: " + *refusal
		found.Remedy = "Otherwise set node_name to the former name."
	default:
		return nil
	}
	return []problems.Finding{found}
}

// Findings lists the signs that other hosts have another idea of this server's cluster.
func (s *Server) Findings() (list []problems.Finding) {
	r := s.cfg.Credentials.Roster()
	if r == nil {
		return nil
	}
	isMissed := func(ip string) bool { // as a client that was on the other side of a fork; it has a problem of its own
		return slices.ContainsFunc(r.Hosts, func(h hostcert.Host) bool {
			return !h.Server && strings.HasPrefix(h.Gossip, net.JoinHostPort(ip, ""))
		}) || slices.ContainsFunc(r.FormerIn(s.cfg.Self.Datacenter, false), func(h hostcert.FormerHost) bool { return h.IP == ip })
	}
	if callers := slices.DeleteFunc(s.cfg.Credentials.RefusingCallers(), isMissed); len(callers) > 0 {
		list = append(list, problems.Finding{
			Kind: problems.KindSecondCluster,
			Why:  "hosts of another cluster take this address for that of their server: " + problems.Names(callers),
		})
	}
	if ahead := s.ahead.Load(); ahead != nil && ahead.serial > r.ClientSerial && time.Since(ahead.at) < 2*rosterWait {
		list = append(list, problems.Finding{
			Kind: problems.KindRolledBack,
			Why:  "a client has a later roster than this leader, as after the return to an older copy of a disk",
			Remedy: "Repeat each `berth remove` since that copy was made, and run `berth keyring -rotate` here: " +
				"the hosts then take this server's keys.",
		})
	}
	return list
}
