package hostinit

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"berth/internal/host/sockets"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

// maxSkew is the difference between clocks that is worth a warning.
const maxSkew = time.Minute

// Join makes this host a client or a server of the token's cluster.
func Join(ctx context.Context, t jointoken.Token, o Options) (Result, error) {
	h, release, err := open(ctx, o)
	if err != nil {
		return Result{}, err
	}
	defer release()
	switch s := &h.status; {
	case s.Cluster != t.Cluster || !h.cfg.Store.Server || h.Server:
	case s.Voter || s.Peers > 0:
		h.say("This host is a server of that cluster, and stays one. " +
			"To make it a client, run `berth leave` first.")
		h.Server = true
	default: // a server that has left enters anew, without its log
		s.Cluster = ""
	}
	p, err := h.planAgain(ctx, t)
	if p == nil && err == nil {
		p, err = h.planJoin(ctx, t, h.withRole(h.file, h.Server, 0))
	}
	if err != nil {
		return Result{}, err
	}
	result, err := h.carryOut(ctx, p)
	switch {
	case err != nil || h.DryRun:
	case !result.Running:
		h.sayHowToStart("`berth health` then tells whether it has joined.")
	default:
		role := "client"
		if h.Server {
			role = "server"
		}
		if h.Server && !p.cfg.Store.NonVoter {
			h.awaitVote(ctx)
		}
		h.say("%s is a %s of the cluster, at %s, and its agent resolves the cluster's names.",
			p.cfg.Node.Name, role, p.cfg.Addrs.Advertise)
		h.noteExposure(p.cfg)
	}
	return result, err
}

// planAgain is the plan for a host that has joined this cluster before; nil for others. It works
// with a token that has expired since.
func (h *host) planAgain(ctx context.Context, t jointoken.Token) (*plan, error) {
	if h.status.Cluster != t.Cluster || h.file == "" || h.cfg.Store.Server != h.Server {
		return nil, nil
	}
	file, cfg, err := h.withAddress(h.file, netip.Addr{})
	if err != nil {
		return nil, err
	}
	p := &plan{file: file, cfg: cfg, cluster: t.Cluster}
	if h.inForce(p) && h.status.HasLeader {
		return p, nil
	}
	// A valid token also repairs a member that has missed a new key or new servers.
	if _, _, err := enroll.Enroll(ctx, t, cfg.Node.Name); err == nil {
		return nil, nil
	}
	return p, ctx.Err()
}

// planJoin enrols the host and checks its ports. It changes nothing, here or in the cluster.
func (h *host) planJoin(ctx context.Context, t jointoken.Token, f confFile) (*plan, error) {
	p := &plan{cluster: t.Cluster, enters: h.status.Cluster != t.Cluster}
	if _, err := parseAdvertise(h.Advertise); err != nil {
		return nil, err
	}
	if p.enters {
		if err := h.mayLeaveBehind(t.Cluster); err != nil {
			return nil, err
		}
	}
	c, routed, err := enroll.Enroll(ctx, t, h.cfg.Node.Name)
	if err != nil {
		return nil, err
	}
	if skew := time.Since(c.Now).Abs(); skew > maxSkew {
		h.say("Warning: the clocks of this host and of the cluster differ by %v, so tokens expire "+
			"at different times: set up NTP.", skew.Round(time.Second))
	}
	p.data = &dataChange{patterns: keyrings, keys: c.Keys}
	if p.enters {
		p.data.patterns = membership
	}
	seeds := plain.Each(c.Servers, func(s enroll.Server) string { return s.Gossip().String() })
	slices.Sort(seeds)
	f = h.withMember(f, c.Keys[0], c.ACLMode, p.enters).
		with("retry_join", seeds).
		with("datacenter", c.Datacenter).
		with("primary_datacenter", c.PrimaryDatacenter).
		with("domain", c.Domain)
	if p.file, p.cfg, err = h.withAddress(f, routed); err != nil {
		return nil, err
	}
	if err := p.fits(c); err != nil {
		return nil, err
	}
	return p, h.checkPorts(ctx, t, c, p.cfg)
}

// mayLeaveBehind refuses to take the host out of another cluster, or to drop what only it has.
func (h *host) mayLeaveBehind(cluster string) error {
	s := h.status
	// A server that has lost its disk starts a cluster of its own, amid its former one.
	amid := s.Peers == 0 && slices.Contains(s.Clusters, cluster)
	switch {
	case s.Peers > 0 && !h.running:
		return fmt.Errorf("this host is a server of another cluster: start the agent and run "+
			"`berth leave`, or move %s/raft away if that cluster is gone", h.dataDir)
	case s.Server && s.Peers == 0 && len(s.Members) > 0 && !amid:
		return fmt.Errorf("this host is the only server of other agents (%s): move them first, "+
			"or stop the agent and move %s/raft away, which has the cluster's keys and tokens",
			problems.Names(s.Members), h.dataDir)
	case s.Peers > 0 || len(s.Members) > 0 && !amid:
		return fmt.Errorf("this host is a member of another cluster, with %s: run `berth leave`, "+
			"then this command again", problems.Names(s.Members))
	case len(s.UserData) > 0:
		return fmt.Errorf("this host's server has %s that would be lost. Either run `berth init` "+
			"here and join the other hosts to it. Or save them with `berth kv export >keys.json` and "+
			"`berth snapshot save old.snap`, stop the agent, move %s/raft away and run this command "+
			"again; then `berth kv import @keys.json` on a server brings the keys back",
			problems.Names(s.UserData), h.dataDir)
	}
	return nil
}

// fits finds what the cluster would refuse after the restart.
func (p *plan) fits(c enroll.Cluster) error {
	rpc := p.cfg.TLS.RPC
	other, err := netip.ParseAddr(c.Namesake)
	switch own := rpc.CertFile != "" || rpc.VerifyOutgoing; {
	case err == nil && p.enters && other != p.cfg.Addrs.Advertise && !sockets.IsHost(other):
		return fmt.Errorf("the cluster already has a member named %q, at %s: give this host "+
			"another host name, or set node_name", p.cfg.Node.Name, other)
	case c.OwnCertificates && !own:
		return errors.New("the cluster uses certificates of its own on the server port: " +
			"set tls.internal_rpc on this host first")
	case own && !c.OwnCertificates:
		return errors.New("this host has certificates for the server port, and the cluster has " +
			"none: move them from tls.defaults or tls.internal_rpc to tls.https")
	}
	return nil
}
