package hostinit

import (
	"errors"
	"fmt"
	"path/filepath"

	"berth/cmd/berth/internal/hostinit/internal/hostfs"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
)

// federation is the part of a plan that links this host's datacenter with that of the token.
type federation struct {
	token    jointoken.Token
	request  enroll.Request
	other    string // the token's datacenter
	replaces bool   // that one has accepted another cluster under this one's name
}

// planDatacenter makes p the plan for the first server of another datacenter than the token's.
func (j *joiner) planDatacenter(p *plan, t jointoken.Token, c enroll.Cluster) error {
	if j.host.cfg.Ports.SerfWAN < 0 || j.host.cfg.Store.NonVoter {
		return errors.New("the first server of a datacenter needs WAN gossip and a vote: " +
			"remove ports.serf_wan and read_replica from the configuration")
	}
	if j.host.status.Cluster == t.Cluster && j.host.status.Voter {
		return fmt.Errorf("this host is a server of %s: run this command on a host of the new datacenter", c.Datacenter)
	}
	accepted := c.Founding.Accepted
	j.server, p.cluster, p.enters, p.founds = true, "", !c.Founding.Member, !c.Founding.Member
	request := j.request()
	p.federation = &federation{token: t, request: request, other: c.Datacenter, replaces: accepted != "" && accepted != request.Cluster}
	return nil
}

// checkMove refuses to move a member to the token's datacenter unless the user has named that one. It goes by the
// configuration, because a host that is stopped, wiped or without its certificate sees nobody in gossip.
func (j *joiner) checkMove(c enroll.Cluster) error {
	s, cfg := j.host.status, j.host.cfg
	joined := j.host.file != "" || s.Cluster != "" && len(cfg.Store.Join.LAN)+len(cfg.Store.Join.WAN) > 0
	named, _ := cfg.UserSetting("datacenter")
	if !joined || s.Removed || c.KeyRevoked || j.host.hasLeft() || j.datacenter != "" || named == c.Datacenter {
		return nil
	}
	if j.host.inData && j.host.file != "" { // an agent that enrols itself has not read that file yet
		var err error
		if cfg, err = j.host.load(j.host.file); err != nil {
			return err
		}
	}
	own, only := cfg.Node.Datacenter, s.Voter && s.Peers == 0
	separate := only && own == cfg.Node.PrimaryDatacenter && own != c.PrimaryDatacenter // as after a mistaken `berth init`
	if own == c.Datacenter || separate {
		return nil
	}
	role, stay, move := "a client", "use a token from a server of "+own, "To move it"
	switch {
	case only:
		role, stay, move = "the only server", "add -datacenter "+own, "To give "+own+" up and move it"
	case cfg.Store.Server:
		role, stay = "a server", stay+", or add -datacenter "+own+" if none of them leads"
	}
	return fmt.Errorf("this host is %s of datacenter %s, but the join token is of %s. To keep it in %[2]s, %[4]s. "+
		"%[5]s, add -datacenter %[3]s", role, own, c.Datacenter, stay, move)
}

// finishDatacenter lets the other datacenters pin this one, which can no longer be undone, and says what is left to do.
func (j *joiner) finishDatacenter(p *plan) {
	_ = hostfs.Remove(filepath.Join(j.host.dataDir, enroll.NewClusterFile)) // else the agent does, minutes later
	f, node := p.federation, p.cfg.Node
	if !f.replaces {
		j.host.say("%s is a server of datacenter %s, at %s. %[2]s and %[4]s share their ACLs, and resolve each other's names.",
			node.Name, node.Datacenter, p.cfg.Addrs.Advertise, f.other)
		return
	}
	j.host.say("%s is a server of datacenter %s, at %s, and resolves the names of %s. The other datacenters remember the "+
		"former %[2]s, and do not use this one yet. If you have a backup, run `berth snapshot restore FILE` here. "+
		"Then run on a server of each other datacenter\n\n  berth operator federation accept %[2]s",
		node.Name, node.Datacenter, p.cfg.Addrs.Advertise, f.other)
	if node.Datacenter == node.PrimaryDatacenter {
		j.host.say("\nThat replaces their policies, roles and global tokens by those of this datacenter.")
	}
}
