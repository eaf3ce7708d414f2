package hostinit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"

	"berth"
	"berth/internal/datadir"
	"berth/internal/problems"
	"berth/internal/text/textfile"
	"berth/store/gossip"
)

// First makes this host the first server of a cluster with a gossip key and ACLs with default
// deny. A lone server keeps its data. On a server of such a cluster it changes nothing that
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
		if err := checkFree(p.cfg); err != nil {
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
			p.cfg.Node.Name, p.cfg.Addrs.Advertise, describe(listeners(p.cfg)))
		h.noteFirewall(ctx, p.cfg)
		h.noteExposure(p.cfg)
	}
	return result, err
}

func (h *host) planFirst() (p *plan, err error) {
	s, cfg := h.status, h.cfg
	p = &plan{file: h.file}
	keyring := h.keyringKey()
	secured := cmp.Or(keyring, cfg.Store.EncryptKey) != "" && cfg.ACL.Mode() == berth.ACLDeny
	switch shared := s.Peers > 0 || len(s.Members) > 0; {
	case !cfg.Store.Server && (shared || len(cfg.Store.Join.LAN) > 0):
		return nil, errors.New("this host is a client of a cluster. For a join token run " +
			"`berth join-token create` on a server. To start a new cluster here, run `berth leave` " +
			"and remove " + FileName + " and any other retry_join from " + h.confDir + " first")
	case h.file != "" && cfg.Store.Server && cfg.ACL.RootCLI && cfg.ACL.Enabled:
		// An earlier run has done it, and later edits stay.
	case shared && !secured:
		return nil, fmt.Errorf("this server has other agents (%s), which a new key or default deny "+
			"would cut off: secure the cluster as docs/security.md and docs/access-control.md "+
			"describe, then run this command again", problems.Names(s.Members))
	case shared:
		p.file = p.file.with("acl", map[string]any{"root_cli": true})
	default:
		key := cmp.Or(keyring, cfg.Store.EncryptKey, gossip.NewKey())
		if s.Cluster != "" && !s.Voter { // a former member must not meet its old cluster again
			key, p.data = gossip.NewKey(), &dataChange{patterns: membership}
		} else if keyring == "" { // after a failure the new key must not stay
			p.data = &dataChange{patterns: keyrings}
		}
		p.file = h.withMember(h.withRole(p.file, true, 1), key, berth.ACLDeny, !secured)
		if len(s.UserData) > 0 && !secured {
			h.say("This server keeps its %s. Programs that use the HTTP API need a token from now "+
				"on: see docs/access-control.md.", problems.Names(s.UserData))
		}
	}
	p.file, p.cfg, err = h.withAddress(p.file, netip.Addr{})
	p.founds = err == nil && p.cfg.Store.BootstrapExpect == 1 && !s.Voter && s.Peers == 0
	return p, err
}

// keyringKey is the primary key in the data directory, which wins over the option encrypt.
func (h *host) keyringKey() string {
	var keys []string
	// Not Load: a keyring with stale checksums would count as none, and be replaced.
	text, _ := os.ReadFile(datadir.LANKeyring.In(h.dataDir).Path) // none: no key
	if textfile.DecodeJSON(text, &keys) != nil || len(keys) == 0 {
		return ""
	}
	return keys[0]
}

func (h *host) sayHowToStart(then string) {
	verb := "Start"
	if h.running {
		verb = "Restart"
	}
	h.say("This host has no systemd unit %s. %s the agent with\n\n  berth agent -config-dir %s\n\n%s",
		unit, verb, h.confDir, then)
}
