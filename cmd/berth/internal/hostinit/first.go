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
	p, err := h.planFirst()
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
		h.sayHowToStart("Then run `berth init` again: it prints the line for other hosts.")
	default:
		h.say("%s is a server of a secured cluster, at %s. Other hosts must reach %s.",
			p.cfg.Node.Name, p.cfg.Addrs.Advertise, portcheck.Needed(p.cfg))
		h.noteBackups(p)
		h.ports().NoteFirewall(ctx, p.cfg)
		h.ports().NoteExposure(p.cfg)
	}
	result.Invites = true
	return result, err
}

func (h *host) planFirst() (p *plan, err error) {
	s, cfg := h.status, h.cfg
	p = &plan{file: h.file}
	key := cmp.Or(h.keyringKey(), cfg.Store.EncryptKey)
	if h.credentials != nil {
		key = ""
	}
	secured := (key != "" || h.credentials != nil) && cfg.ACL.Mode() == berth.ACLDeny
	former := s.Cluster != "" && !s.Voter && s.Peers == 0
	switch shared := s.Peers > 0 || len(s.Members) > 0; {
	case !cfg.Store.Server && (shared || len(cfg.Store.Join.LAN) > 0):
		return nil, errors.New("this host is a client of a cluster, or was one. For a join token run " +
			"`berth join-token create` on a server. To start a new cluster here, run `berth leave` " +
			"and remove " + FileName + " and any other retry_join from " + h.confDir + " first")
	case s.Removed, h.lostCredentials() && s.Peers > 0, h.file != "" && h.hasLeft() && (former || s.Peers > 0):
		return nil, errors.New("this server is out of its cluster: run `berth init -join TOKEN -server`, with a " +
			"token from `berth join-token create` on another server. To start a new cluster here, stop the agent " +
			"and empty " + h.dataDir + " first")
	case h.lostCredentials():
		err = h.planNew(p, "", former, false)
	case h.file != "" && cfg.Store.Server && cfg.ACL.RootCLI && cfg.ACL.Enabled:
		// An earlier run has done it, and later edits stay.
		err = h.checkExisting(key)
	case shared && !secured:
		return nil, fmt.Errorf("this server has other agents (%s), which a new key or default deny "+
			"would cut off: secure the cluster as docs/by-hand.md "+
			"describe, then run this command again", problems.Names(s.Members))
	case shared:
		p.file = p.file.With("acl", map[string]any{"root_cli": true})
		err = h.checkExisting(key)
	default:
		if err = h.planNew(p, key, former, !secured); err == nil && len(s.UserData) > 0 && !secured {
			h.say("This server keeps its %s. Programs that use the HTTP API need a token from now "+
				"on: see docs/by-hand.md#enable-acls.", problems.Names(s.UserData))
		}
	}
	if err != nil {
		return nil, err
	}
	if p.data == nil && h.hasLeft() {
		p.data = &datamove.Change{Patterns: []string{datadir.Left.Name}}
	}
	p.file, p.cfg, err = h.withAddress(h.withBackups(p.file, true), netip.Addr{})
	p.founds = err == nil && p.cfg.Store.BootstrapExpect == 1 && !s.Voter && s.Peers == 0
	return p, err
}

// checkExisting is for a server whose cluster stays as it is.
func (h *host) checkExisting(key string) error {
	if err := h.keepsDatacenter(); err != nil || h.status.Peers > 0 || len(h.status.Members) > 0 {
		return err
	}
	return h.checkStandalone(key, false)
}

func (h *host) keepsDatacenter() error {
	if name := h.cfg.Node.Datacenter; h.Datacenter != "" && h.Datacenter != name {
		return fmt.Errorf("this host is a server of datacenter %s, which cannot be renamed. To add a datacenter to "+
			"a cluster, run `berth init -join TOKEN -datacenter %s` on its first host", name, h.Datacenter)
	}
	return nil
}

// planNew secures a lone server. It gets host certificates, unless it has a key or certificates of the user.
func (h *host) planNew(p *plan, key string, former, openDNS bool) error {
	byKey := key != "" || hasOwnCertificates(h.cfg)
	certified := h.credentials != nil && !former
	switch {
	case former: // it must not meet its old cluster again
		given, _ := h.cfg.UserSetting("encrypt")
		key, byKey = "", given != "" || hasOwnCertificates(h.cfg)
		p.data = &datamove.Change{Patterns: datamove.Membership}
	case certified:
		if err := h.keepsDatacenter(); err != nil {
			return err
		}
	case h.keyringKey() == "", h.lostCredentials(): // after a failure the new key must not stay
		p.data = &datamove.Change{Patterns: datamove.Admission, Harmless: true}
	}
	if err := h.checkStandalone(key, !certified); err != nil {
		return err
	}
	if h.Datacenter != "" {
		if err := h.checkDatacenter(h.Datacenter, ""); err != nil {
			return err
		}
		p.file = p.file.With("datacenter", h.Datacenter)
	}
	switch {
	case certified:
	case byKey:
		key = cmp.Or(key, gossip.NewKey())
	default:
		p.file = p.file.Without("retry_join") // those servers have other keys
		p.certify = p.newAuthority
	}
	p.file = h.withMember(h.withRole(p.file, true, 1), key, berth.ACLDeny, openDNS)
	return nil
}

// newAuthority is the certify of a new cluster.
func (p *plan) newAuthority(context.Context) (*hostcert.Credentials, error) {
	id := hostcert.Identity{Node: p.cfg.Node.Name, Datacenter: p.cfg.Node.Datacenter, Server: true}
	return hostcert.Found(id, gossip.NewKey())
}

// checkStandalone keeps `berth init` from making a separate cluster of a host that is configured to federate.
// key is the gossip key that the host would have; "" for a new one, or with host certificates.
func (h *host) checkStandalone(key string, isNew bool) error {
	cfg, name := h.cfg, cmp.Or(h.Datacenter, h.cfg.Node.Datacenter)
	primary, _ := cfg.UserSetting("primary_datacenter")
	var setting string
	switch {
	case len(cfg.Store.Join.WAN) > 0:
		setting = "retry_join_wan"
	case cfg.Node.PrimaryDatacenter != name && (primary != "" || h.file.Has("primary_datacenter")):
		setting = "primary_datacenter"
	default:
		return nil
	}
	_, source := cfg.UserSetting(setting)
	given, _ := cfg.UserSetting("encrypt")
	federated := source == "" || len(h.status.Datacenters) > 0 // by init, or in fact
	if federated && (key != "" || !isNew) || key != "" && (key == given || given == "" && h.file == "") {
		return nil
	}
	return fmt.Errorf("%s sets %s, but this would be a separate cluster, whose keys no other datacenter has. "+
		"To federate, run `berth init -join TOKEN -datacenter %s` with a token from `berth join-token create` on a "+
		"server of another datacenter. For a separate cluster, remove that setting", cmp.Or(source, FileName), setting, name)
}
