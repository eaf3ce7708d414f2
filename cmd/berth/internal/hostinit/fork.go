package hostinit

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"berth/internal/datadir"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/join/recovery"
	"berth/internal/problems"
	"berth/store/gossip"
)

// These steps of a join move a host from one side of a fork to the other.

func (j *joiner) forkedFrom(c enroll.Cluster) bool {
	return c.Founding == nil && clusterid.Relate(j.host.status.History, c.History) == clusterid.Forked
}

// planExport has a server's data compared with that of the token's side.
func (j *joiner) planExport(ctx context.Context, p *plan, t jointoken.Token, c enroll.Cluster) {
	if p.enters && j.forkedFrom(c) && j.host.hasRaft() {
		p.data.Next = &recovery.Baseline{Since: clusterid.Parted(j.host.status.History, c.History).Index, Rows: enroll.Inventory(ctx, t)}
	}
}

// checkSwitch refuses a move against the direction of a recovery, unless that is clearly meant and can last.
func (j *joiner) checkSwitch(ctx context.Context, t jointoken.Token, c enroll.Cluster) error {
	switch s := j.host.status; {
	case !j.forkedFrom(c), !s.HasLeader, clusterid.Supersedes(c.History, s.History):
	case s.Server && j.accepts(ctx, t):
		return errors.New("a recovery has left two clusters, and this join token is valid in both, so it does not say which " +
			"is to stay: see `berth doctor`, and run `berth join-token create` on a server of the side that you keep")
	case !s.Server && clusterid.Supersedes(s.History, c.History) && j.sharesGossip(c):
		return errors.New("this client follows a recovery of the token's cluster. To undo that recovery, run " +
			"`berth init -join TOKEN -server` on the recovered servers, and the clients return by themselves")
	}
	return nil
}

// accepts reports whether this host's own server takes a token, as it does one from before the fork.
func (j *joiner) accepts(ctx context.Context, t jointoken.Token) bool {
	addr, _ := netip.ParseAddr(j.host.status.Addr) // without one the call fails
	t.Servers = []netip.AddrPort{netip.AddrPortFrom(addr, uint16(j.host.cfg.Store.Net.ServerPort))}
	_, _, err := enroll.Enroll(ctx, t, j.request())
	return err == nil
}

func (j *joiner) sharesGossip(c enroll.Cluster) bool {
	if j.host.credentials == nil {
		return slices.Contains(c.Keys, j.host.ownKey())
	}
	key, err := gossip.DecodeKey(j.host.credentials.Roster.GossipKeys[0])
	return err == nil && c.Ping.EncryptedWith(key)
}

// bindTo makes the token's side the only one that may take this host as an empty server, and the one that await expects.
func (j *joiner) bindTo(p *plan, c enroll.Cluster) {
	if p.history = c.History; !j.server || c.History == "" {
		return
	}
	p.data.Patterns = append(slices.Clone(p.data.Patterns), datadir.ClusterID.Name+"*")
	p.stage = func(dir string) error { return datadir.ClusterID.In(dir).Save(c.History + "\n") }
}

// agreeToSwitch says what a server gives up, and asks if the other side lacks any of it.
func (j *joiner) agreeToSwitch(ctx context.Context, p *plan) error {
	if p.data == nil || p.data.Next == nil {
		return nil
	}
	j.host.say("A recovery has parted this server's cluster from that of the token, %s.",
		recovery.When(clusterid.Parted(j.host.status.History, p.history)))
	if len(j.host.status.Datacenters) > 0 && j.host.status.Cluster != p.cluster {
		j.host.say("The token's cluster is not federated with %s.", problems.Names(j.host.status.Datacenters))
	}
	if !j.host.exporter().Announce(ctx, *p.data.Next, "the token's cluster") {
		return nil
	}
	j.host.say("The join also deletes there any token that counts as revoked here.")
	if j.host.DryRun || j.host.Agree == nil {
		return nil
	}
	return j.host.Agree()
}
