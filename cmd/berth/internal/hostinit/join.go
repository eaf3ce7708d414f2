package hostinit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/cmd/berth/internal/hostinit/internal/datamove"
	"berth/cmd/berth/internal/hostinit/internal/localagent"
	"berth/internal/backoff"
	"berth/internal/host/sockets"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/jointoken"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

// maxSkew is the difference between clocks that is worth a warning.
const maxSkew = time.Minute

// joiner plans a run of Join, or the start of an agent that enrols itself.
type joiner struct {
	host       *host
	server     bool   // the role, which planning may change from client to server
	datacenter string // "": that of the token
	enrollErr  error  // why the join goes on without the servers' response
}

// Join makes this host a client or a server of the first token's cluster, or the first server of a further datacenter.
func Join(ctx context.Context, tokens []jointoken.Token, o Options) (Result, error) {
	h, release, err := open(ctx, o)
	if err != nil {
		return Result{}, err
	}
	defer release()
	j := &joiner{host: h, server: o.Server || isServer(h.sources.Environ), datacenter: o.Datacenter}
	p, err := j.planJoin(ctx, j.chooseToken(ctx, tokens))
	if err == nil {
		err = j.agreeToSwitch(ctx, p)
	}
	if err != nil {
		return Result{}, err
	}
	result, err := h.carryOut(ctx, p)
	var unexported error
	if err == nil && !h.DryRun {
		unexported = h.exporter().Finish(ctx)
	}
	result.Invites = p.cluster == ""
	switch {
	case err != nil && j.enrollErr != nil && ctx.Err() == nil:
		err = fmt.Errorf("%w\nThe join token could not be used for a repair: %w", err, j.enrollErr)
	case err != nil || h.DryRun:
	case !result.Running && result.Invites:
		h.sayHowToStart(ctx, "Then run this command again: it prints the lines for other hosts.")
	case !result.Running:
		h.sayHowToStart(ctx, "`berth health` then tells whether it has joined.")
	case p.federation != nil:
		j.finishDatacenter(p)
		h.noteBackups(p)
		result.Rules = h.ports().NoteFirewall(ctx, p.cfg)
		h.ports().NoteExposure(p.cfg)
	default:
		role := "client"
		if j.server {
			role = "server"
		}
		if j.server && !p.cfg.Store.NonVoter {
			j.awaitVote(ctx)
		}
		h.say("%s is a %s of the cluster, at %s, and its agent resolves the cluster's names.",
			p.cfg.Node.Name, role, p.cfg.Addrs.Advertise)
		h.ports().NoteExposure(p.cfg)
	}
	return result, cmp.Or(err, unexported)
}

// inRaft reports whether this host is a server that has not left its cluster, as far as it knows.
func (j *joiner) inRaft() bool {
	return j.host.cfg.Store.Server && (j.host.status.Voter || j.host.status.Peers > 0) && !j.host.status.Removed
}

// request introduces this host to the servers.
func (j *joiner) request() enroll.Request {
	r := enroll.Request{Node: j.host.cfg.Node.Name, Server: j.server, Datacenter: j.datacenter}
	if j.inRaft() {
		r.Cluster = j.host.status.Cluster
	}
	key := hostcert.NewKey()
	if j.host.credentials != nil {
		key = j.host.credentials.Key
	}
	r.CSR = key.Request()
	return r
}

// chooseToken returns the first token, unless this host is to be a server and only a later one of that cluster admits it.
// A token does not show whom it admits, so the servers are asked.
func (j *joiner) chooseToken(ctx context.Context, tokens []jointoken.Token) jointoken.Token {
	chosen := tokens[0]
	if !j.server && j.datacenter == "" {
		return chosen
	}
	for _, next := range tokens[1:] {
		if next.Cluster != chosen.Cluster {
			continue
		}
		if _, _, err := enroll.Enroll(ctx, chosen, j.request()); err == nil {
			break
		}
		chosen = next
	}
	return chosen
}

// planJoin decides between a first join, a repair and nothing. It changes nothing, here or in the cluster.
func (j *joiner) planJoin(ctx context.Context, t jointoken.Token) (*plan, error) {
	if _, err := parseAdvertise(j.host.Advertise); err != nil {
		return nil, err
	}
	again, err := j.planAgain(t)
	if err != nil {
		return nil, err
	}
	// A valid token also repairs a member that has missed a new key or new servers, or a recovery.
	c, routed, err := enroll.Enroll(ctx, t, j.request())
	if err != nil && j.host.status.Forked { // this server may be on either side
		return nil, err
	}
	if err := j.checkSwitch(ctx, t, c); err != nil {
		return nil, err
	}
	if j.host.status.Forked && c.History == j.host.status.History {
		j.host.say("Warning: there are two clusters, and this token leads to the one that this server is in: see `berth doctor`.")
	}
	works := again != nil && j.host.inForce(again) && j.host.status.HasLeader && !j.forkedFrom(c)
	if works && again.cluster != "" {
		j.noteUnconfirmed(err)
		j.keepRole()
		return again, nil
	}
	replaced := clusterid.Relate(j.host.status.Cluster, t.Cluster) == clusterid.Forked
	switch foreign := j.host.status.Cluster != t.Cluster && !replaced; {
	case err != nil && again != nil && ctx.Err() == nil && !enroll.Denied(err):
		j.enrollErr = err
		j.noteUnconfirmed(err)
		j.keepRole()
		return again, nil
	case err != nil && foreign && j.datacenter == "" && !j.host.lostCredentials() && ctx.Err() == nil:
		return nil, cmp.Or(j.mayLeaveBehind(t.Cluster), err) // a new token would not help
	case err != nil:
		return nil, err
	case works && c.Founding != nil && c.Founding.Member:
		return again, j.planDatacenter(again, t, c)
	}
	p, err := j.planMembership(t, c)
	if err != nil {
		return nil, err
	}
	switch {
	case p.founds:
		p.file = j.host.withRole(j.host.file, true, 1)
	case p.federation != nil:
		p.file = j.host.file
	default:
		j.noteRole(c)
		p.file = j.host.withRole(j.host.file, j.server, 0)
	}
	return p, j.planSettings(ctx, p, t, c, routed)
}

// noteUnconfirmed is for a member that goes on without the servers' response. They may be on the other side of a fork.
func (j *joiner) noteUnconfirmed(err error) {
	if err != nil && !errors.Is(err, enroll.ErrRefused) && !enroll.Denied(err) {
		j.host.say("Warning: the token's servers have not confirmed that this host is with them: %v", err)
	}
}

// keepRole keeps a server from becoming a client because -server was left out.
func (j *joiner) keepRole() {
	if j.host.cfg.Store.Server && !j.server {
		j.host.say("This host is a server of that cluster, and stays one. To make it a client, run `berth leave` first.")
		j.server = true
	}
}

// planAgain is the plan for a host that has joined this cluster before; nil for others. It works
// with a token that has expired since.
func (j *joiner) planAgain(t jointoken.Token) (p *plan, err error) {
	switch s := j.host.status; {
	case j.host.file == "", j.host.hasLeft(), s.Removed, j.host.lostCredentials():
		return nil, nil
	case j.datacenter != "" && j.datacenter != j.host.cfg.Node.Datacenter, j.host.cfg.Store.Server != j.server && !j.inRaft():
		return nil, nil
	case s.Cluster == t.Cluster:
		p = &plan{cluster: t.Cluster}
	case j.datacenter != "" && j.inRaft() && slices.Contains(s.Federated, t.Cluster):
		p, j.server = new(plan), true
	default:
		return nil, nil
	}
	p.file, p.cfg, err = j.host.withAddress(j.host.file, netip.Addr{})
	return p, err
}

// planMembership decides whether the host keeps its data, or enters the cluster anew.
func (j *joiner) planMembership(t jointoken.Token, c enroll.Cluster) (*plan, error) {
	p := &plan{cluster: t.Cluster, enters: j.host.status.Cluster != t.Cluster}
	switch {
	case c.Founding != nil:
		if err := j.planDatacenter(p, t, c); err != nil {
			return nil, err
		}
	case j.forkedFrom(c): // a client keeps its files if its certificate is still valid
		p.enters = p.enters || j.host.status.Server || j.host.status.Removed || c.KeyRevoked
		return p, nil
	case p.enters:
		if err := j.checkMove(c); err != nil {
			return nil, err
		}
	case c.NeedsVote && j.host.hasLeft() && j.inRaft():
		return nil, errors.New("this server has left, but the quorum still needs its vote, which a new join would cost: " +
			"run `berth join ADDRESS` here, with the address of a server")
	case c.KeyRevoked, j.host.status.Removed, j.host.status.Server && (j.host.hasLeft() || !j.inRaft() && !j.server):
		p.enters = true // without its raft log, which the other servers have too
		return p, nil
	case j.inRaft():
		j.keepRole()
	}
	if p.enters {
		return p, j.mayLeaveBehind(p.cluster)
	}
	return p, nil
}

// planSettings completes a plan with the cluster's settings, and checks the ports. routed is as for withAddress.
func (j *joiner) planSettings(ctx context.Context, p *plan, t jointoken.Token, c enroll.Cluster,
	routed netip.Addr) (err error) {
	if err := j.checkSettings(c, p.enters); err != nil {
		return err
	}
	if skew := time.Since(c.Now).Abs(); skew > maxSkew {
		j.host.say("Warning: the clocks of this host and of the cluster differ by %v, so tokens expire "+
			"at different times: set up NTP.", skew.Round(time.Second))
	}
	p.data = &datamove.Change{Patterns: datamove.Admission, Keys: c.Keys}
	if p.enters {
		p.data.Patterns = datamove.Membership
	}
	if c.Founding == nil && (j.server || j.forkedFrom(c)) {
		j.bindTo(p, c)
		j.planExport(ctx, p, t, c)
	}
	if p.file, p.cfg, err = j.host.withAddress(j.withCluster(p, c), routed); err != nil {
		return err
	}
	if err := p.fits(c); err != nil {
		return err
	}
	if c.HostCertificates {
		j.planCertificate(p, t, c)
	}
	return j.host.machine.checkPorts(j.host.ports(), ctx, t, c, p.cfg)
}

func (j *joiner) withCluster(p *plan, c enroll.Cluster) conffile.Text {
	key := ""
	if !c.HostCertificates {
		key = c.Keys[0]
	}
	f := j.host.withMember(p.file, key, c.ACLMode, p.enters)
	if c.Founding == nil {
		seeds := plain.Each(c.Servers, func(s enroll.Server) string { return s.Gossip().String() })
		slices.Sort(seeds)
		f = f.With("retry_join", seeds)
	} else if p.founds {
		f = f.Without("retry_join")
	}
	// Every server has its own list, so that the datacenter stays federated without its first one.
	if j.server && len(c.WANSeeds) > 0 && j.host.cfg.Ports.SerfWAN > 0 {
		f = f.With("retry_join_wan", c.WANSeeds)
	} else if p.enters {
		f = f.Without("retry_join_wan")
	}
	return f.With("datacenter", cmp.Or(j.datacenter, c.Datacenter)).
		With("primary_datacenter", c.PrimaryDatacenter).
		With("domain", c.Domain)
}

// mayLeaveBehind refuses to take the host out of another cluster, or to drop what only it has.
func (j *joiner) mayLeaveBehind(cluster string) error {
	s := j.host.status
	// A server that has lost its disk starts a cluster of its own, amid its former one.
	amid := s.Peers == 0 && cluster != "" && slices.Contains(s.Clusters, cluster)
	empty := s.Server && s.Cluster == "" && !s.Voter && s.Peers == 0 // it has lost its data, and waits
	switch out := s.Removed || j.host.hasLeft(); {
	case s.Orphaned, empty, out && len(s.UserData) == 0:
	case out:
		return j.wouldLoseData("Save them")
	case s.Voter && s.Peers == 0 && len(s.Datacenters) > 0 && !amid && j.host.file != "":
		return fmt.Errorf("this host is the only server of datacenter %s, which is federated with %s: "+
			"to give that datacenter up, run `berth leave`, then this command again",
			j.host.cfg.Node.Datacenter, problems.Names(s.Datacenters))
	case s.Peers > 0 && !j.host.running:
		return fmt.Errorf("this host is a server of another cluster: start the agent and run "+
			"`berth leave`, or move %s/raft away if that cluster is gone", j.host.dataDir)
	case s.Server && s.Peers == 0 && len(s.Members) > 0 && !amid:
		return fmt.Errorf("this host is the only server of other agents (%s): move them first, "+
			"or stop the agent and move %s/raft away, which has the cluster's keys and tokens",
			problems.Names(s.Members), j.host.dataDir)
	case s.Peers > 0 || len(s.Members) > 0 && !amid:
		return fmt.Errorf("this host is a member of another cluster, with %s: run `berth leave`, "+
			"then this command again", problems.Names(s.Members))
	case len(s.UserData) > 0:
		return j.wouldLoseData("Either run `berth init` here and join the other hosts to it. Or save them")
	}
	return nil
}

// wouldLoseData completes advice, which ends with "save them".
func (j *joiner) wouldLoseData(advice string) error {
	if !j.host.running {
		advice += ", after starting the agent,"
	}
	return fmt.Errorf("this host's server has %s that would be lost. %s with `berth kv export >keys.json` and "+
		"`berth snapshot save old.snap`, stop the agent, move %s/raft away and run this command "+
		"again; then `berth kv import @keys.json` on a server brings the keys back",
		problems.Names(j.host.status.UserData), advice, j.host.dataDir)
}

// fits finds what the cluster would refuse after the restart.
func (p *plan) fits(c enroll.Cluster) error {
	other, err := netip.ParseAddr(c.Namesake)
	switch own := hasOwnCertificates(p.cfg); {
	case err == nil && p.enters && other != p.cfg.Addrs.Advertise && !sockets.IsHost(other):
		return enroll.NameTaken(p.cfg.Node.Name, other)
	case c.OwnCertificates && !own:
		return errors.New("the cluster uses certificates of its own on the server port: " +
			"set tls.internal_rpc on this host first")
	case own && !c.OwnCertificates:
		return errors.New("this host has certificates for the server port, and the cluster makes " +
			"its own: move them from tls.defaults or tls.internal_rpc to tls.https")
	}
	return nil
}

// awaitVote waits until a new server counts for the quorum. It is a member either way.
func (j *joiner) awaitVote(ctx context.Context) {
	s, _ := j.host.agent.Status(ctx) // no response: no vote
	if !s.Voter {
		j.host.say("Waiting until this server votes")
	}
	for end := time.Now().Add(voterLimit); !s.Voter; s, _ = j.host.agent.Status(ctx) {
		if time.Now().After(end) || backoff.Sleep(ctx, localagent.PollEvery) != nil {
			j.host.say("Warning: this server does not vote yet; `berth operator autopilot state` says why.")
			return
		}
	}
	if s.Servers == 2 {
		j.host.say("Two servers have no failure tolerance: add a third with -server.")
	}
}
