package hostinit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"

	"berth"
	"berth/cmd/berth/internal/hostinit/internal/datamove"
	"berth/cmd/berth/internal/hostinit/internal/portcheck"
	"berth/internal/datadir"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
	"berth/store/gossip"
)

// First makes this host the first server of a cluster with host certificates and ACLs with
// default deny. A lone server keeps its data. On a server of such a cluster it changes nothing that
// matters to the others.
func First(ctx context.Context, o Options) (Result, error) {
	h, release, err := open(ctx, o)
	if err != nil {
		return Result{}, err
	}
	defer release()
	p, err := (&founder{host: h}).planFirst()
	if err != nil {
		return Result{}, err
	}
	if !h.running {
		if err := portcheck.Free(p.cfg); err != nil {
			return Result{}, err
		}
	}
	result, err := h.carryOut(ctx, p)
	switch {
	case err != nil || h.DryRun:
	case !result.Running:
		h.sayHowToStart(ctx, "Then run `berth init` again: it prints the line for other hosts.")
	default:
		h.say("%s is a server of a secured cluster, at %s. Other hosts must reach %s.",
			p.cfg.Node.Name, p.cfg.Addrs.Advertise, portcheck.Needed(p.cfg))
		h.noteBackups(p)
		result.Rules = h.ports().NoteFirewall(ctx, p.cfg)
		h.ports().NoteExposure(p.cfg)
	}
	result.Invites = true
	return result, err
}

// founder plans a run of First.
type founder struct{ host *host }

func (f *founder) planFirst() (p *plan, err error) {
	s, cfg := f.host.status, f.host.cfg
	p = &plan{file: f.host.file}
	key := f.host.ownKey()
	secured := (key != "" || f.host.credentials != nil) && cfg.ACL.Mode() == berth.ACLDeny
	former := s.Cluster != "" && !s.Voter && s.Peers == 0
	switch shared := s.Peers > 0 || len(s.Members) > 0; {
	case !cfg.Store.Server && (shared || len(cfg.Store.Join.LAN) > 0):
		return nil, errors.New("this host is a client of a cluster, or was one. For a join token run " +
			"`berth join-token create` on a server. To start a new cluster here, run `berth leave` " +
			"and remove " + FileName + " and any other retry_join from " + f.host.confDir + " first")
	case s.Removed, f.host.lostCredentials() && s.Peers > 0, f.host.file != "" && f.host.hasLeft() && (former || s.Peers > 0):
		return nil, errors.New("this server is out of its cluster: run `berth init -join TOKEN -server`, with a " +
			"token from `berth join-token create` on another server. To start a new cluster here, stop the agent " +
			"and empty " + f.host.dataDir + " first")
	case f.host.lostCredentials():
		err = f.planNew(p, "", former, false)
	case f.host.file != "" && cfg.Store.Server && cfg.ACL.RootCLI && cfg.ACL.Enabled:
		// An earlier run has done it, and later edits stay.
		err = f.checkExisting(key)
	case shared && !secured:
		return nil, fmt.Errorf("this server has other agents (%s), which a new key or default deny "+
			"would cut off: secure the cluster as docs/reference/by-hand.md "+
			"describe, then run this command again", problems.Names(s.Members))
	case shared:
		p.file = p.file.With("acl", map[string]any{"root_cli": true})
		err = f.checkExisting(key)
	default:
		if err = f.planNew(p, key, former, !secured); err == nil && len(s.UserData) > 0 && !secured {
			f.host.say("This server keeps its %s. Programs that use the HTTP API need a token from now "+
				"on: see docs/reference/by-hand.md#enable-acls.", problems.Names(s.UserData))
		}
	}
	if err != nil {
		return nil, err
	}
	if p.data == nil && f.host.hasLeft() {
		p.data = &datamove.Change{Patterns: []string{datadir.Left.Name}}
	}
	p.file, p.cfg, err = f.host.withAddress(f.host.withBackups(p.file, true), netip.Addr{})
	p.founds = err == nil && p.cfg.Store.BootstrapExpect == 1 && !s.Voter && s.Peers == 0
	return p, err
}

// checkExisting is for a server whose cluster stays as it is.
func (f *founder) checkExisting(key string) error {
	if err := f.keepsDatacenter(); err != nil || f.host.status.Peers > 0 || len(f.host.status.Members) > 0 {
		return err
	}
	return f.checkStandalone(key, false)
}

func (f *founder) keepsDatacenter() error {
	if name := f.host.cfg.Node.Datacenter; f.host.Datacenter != "" && f.host.Datacenter != name {
		return fmt.Errorf("this host is a server of datacenter %s, which cannot be renamed. To add a datacenter to "+
			"a cluster, run `berth init -join TOKEN -datacenter %s` on its first host", name, f.host.Datacenter)
	}
	return nil
}

// planNew secures a lone server. It gets host certificates, unless it has a key or certificates of the user.
func (f *founder) planNew(p *plan, key string, former, openDNS bool) error {
	byKey := key != "" || hasOwnCertificates(f.host.cfg)
	certified := f.host.credentials != nil && !former
	switch {
	case former: // it must not meet its old cluster again
		given, _ := f.host.cfg.UserSetting("encrypt")
		key, byKey = "", given != "" || hasOwnCertificates(f.host.cfg)
		p.data = &datamove.Change{Patterns: datamove.Membership}
	case certified:
		if err := f.keepsDatacenter(); err != nil {
			return err
		}
	case f.host.keyringKey() == "", f.host.lostCredentials(): // after a failure the new key must not stay
		p.data = &datamove.Change{Patterns: datamove.Admission, Harmless: true}
	}
	if err := f.checkStandalone(key, !certified); err != nil {
		return err
	}
	if f.host.Datacenter != "" {
		if err := f.host.checkDatacenter(f.host.Datacenter, ""); err != nil {
			return err
		}
		p.file = p.file.With("datacenter", f.host.Datacenter)
	}
	switch {
	case certified:
	case byKey:
		key = cmp.Or(key, gossip.NewKey())
	default:
		p.file = p.file.Without("retry_join") // those servers have other keys
		p.certify = p.newAuthority
	}
	p.file = f.host.withMember(f.host.withRole(p.file, true, 1), key, berth.ACLDeny, openDNS)
	return nil
}

// newAuthority is the certify of a new cluster.
func (p *plan) newAuthority(context.Context) (*hostcert.Credentials, error) {
	id := hostcert.Identity{Node: p.cfg.Node.Name, Datacenter: p.cfg.Node.Datacenter, Server: true}
	return hostcert.Found(id, gossip.NewKey())
}

// checkStandalone keeps `berth init` from making a separate cluster of a host that is configured to federate.
// key is the gossip key that the host would have; "" for a new one, or with host certificates.
func (f *founder) checkStandalone(key string, isNew bool) error {
	cfg, name := f.host.cfg, cmp.Or(f.host.Datacenter, f.host.cfg.Node.Datacenter)
	primary, _ := cfg.UserSetting("primary_datacenter")
	var setting string
	switch {
	case len(cfg.Store.Join.WAN) > 0:
		setting = "retry_join_wan"
	case cfg.Node.PrimaryDatacenter != name && (primary != "" || f.host.file.Has("primary_datacenter")):
		setting = "primary_datacenter"
	default:
		return nil
	}
	_, source := cfg.UserSetting(setting)
	given, _ := cfg.UserSetting("encrypt")
	federated := source == "" || len(f.host.status.Datacenters) > 0 // by init, or in fact
	if federated && (key != "" || !isNew) || key != "" && (key == given || given == "" && f.host.file == "") {
		return nil
	}
	return fmt.Errorf("%s sets %s, but this would be a separate cluster, whose keys no other datacenter has. "+
		"To federate, run `berth init -join TOKEN -datacenter %s` with a token from `berth join-token create` on a "+
		"server of another datacenter. For a separate cluster, remove that setting", cmp.Or(source, FileName), setting, name)
}
