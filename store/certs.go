package store

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"berth/internal/datadir"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/store/member"
)

// certs holds this agent's host certificate and roster.
type certs struct {
	dir      string
	log      *slog.Logger
	key      hostcert.Key
	possible bool // the agent has a certificate, or could get one in a conversion
	atStart  *hostcert.Roster
	lost     bool // it had a certificate in an earlier run

	trust   atomic.Pointer[hostcert.Trust] // nil: no certificate
	revoked atomic.Bool                    // a server has said so
	needed  atomic.Bool                    // it has none, and a server has shown one
	refusal atomic.Pointer[string]         // why the roster lacks this agent's present name
	changed signal.Broadcast
	offers  foreignOffers

	// mismatches has a mismatch for each server address at which the last request for the roster has met one.
	mismatches sync.Map

	mu      sync.Mutex // held while trust is replaced or saved
	unsaved bool
}

// load reads the credentials, which replace the gossip settings. It refuses a configuration that they do not allow.
func (k *certs) load(cfg *Config, dir string) error {
	k.dir, k.log, k.key = dir, cfg.Logger, hostcert.NewKey()
	c, err := hostcert.Load(dir, k.log)
	if c == nil {
		if _, err := os.Stat(datadir.Certified.In(dir).Path); err == nil && cfg.TLS == nil {
			k.lost, cfg.EncryptKey = true, ""
		}
		k.possible = dir != "" && cfg.TLS == nil && !cfg.Gossip.TakeClear && !cfg.Gossip.SendClear
		return err
	}
	t, err := hostcert.NewTrust(*c)
	switch {
	case err != nil:
		return err
	case cfg.Server && !t.Self.Server:
		return hostcert.ErrNotAServer
	case cfg.Datacenter != t.Self.Datacenter:
		return fmt.Errorf("this host's certificate is for datacenter %s, not %s: set datacenter back, or run "+
			"`berth init -join TOKEN` with a token of %[2]s", t.Self.Datacenter, cfg.Datacenter)
	case cfg.TLS != nil:
		return errors.New("this cluster uses host certificates on the server port: " +
			"move your own from tls.defaults or tls.internal_rpc to tls.https")
	}
	k.key, k.possible, k.atStart = c.Key, true, c.Roster
	cfg.EncryptKey, cfg.Isolated = c.Roster.GossipKeys[0], false
	cfg.Gossip.TakeClear, cfg.Gossip.SendClear = false, false
	k.trust.Store(t)
	k.mark()
	return nil
}

func (k *certs) mark() {
	if f, err := os.OpenFile(datadir.Certified.In(k.dir).Path, os.O_CREATE, 0o644); err == nil { // else at the next start
		_ = f.Close()
	}
}

// roster is nil in a cluster without host certificates.
func (k *certs) roster() *hostcert.Roster {
	if t := k.trust.Load(); t != nil {
		return t.Roster
	}
	return nil
}

// removed reports whether a server has told this agent that its certificate is revoked.
func (k *certs) removed() bool { return k.revoked.Load() }

func (k *certs) stage() string {
	switch r := k.roster(); {
	case r == nil:
		return ""
	case r.Converting:
		return member.CertsConverting
	}
	return member.CertsEnforced
}

// isServer reports whether a member that announces itself as a server is one. The node ID covers a server
// that was renamed, and needs a leader to list its new name.
func (k *certs) isServer(name string, tags map[string]string) bool {
	t := k.trust.Load()
	if t == nil || t.Roster.Converting {
		return true
	}
	dc := tags["dc"]
	return slices.ContainsFunc(t.Servers(), func(h hostcert.Host) bool {
		return h.Is(dc, name) || h.Datacenter == dc && h.NodeID != "" && h.NodeID == tags["id"]
	})
}

// save writes the credentials if the file lacks a change.
func (k *certs) save() (err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.unsaved {
		err = k.trust.Load().Save(k.dir)
		k.unsaved = err != nil
	}
	return err
}

// self is this agent as the roster should list it.
func (c *cluster) self() hostcert.Host {
	h := hostcert.Host{
		Identity: hostcert.Identity{Node: c.cfg.NodeName, Datacenter: c.cfg.Datacenter, Server: c.cfg.Server},
		Key:      c.certs.key.Public(),
	}
	if h.Server {
		h.WasServer, h.NodeID, h.Addr = true, c.id, c.addr
		h.WANAddr = joinHostPort(c.cfg.Net.AdvertiseAddrWAN, fmt.Sprint(c.port))
	}
	return h
}

// outdated reports whether this agent needs a new certificate.
func (c *cluster) outdated(t *hostcert.Trust) bool {
	return t == nil || !t.Current || t.Self.Node != c.cfg.NodeName
}

// take puts into force what is new in a grant, and reports whether anything was.
func (c *cluster) take(g hostcert.Grant) (news bool, err error) {
	if news, err = c.replaceTrust(g); !news {
		return false, err
	}
	c.lanIndex.changed()
	c.certs.changed.Fire()
	if err := c.certs.save(); err != nil {
		c.log.Error("the host's credentials cannot be written, trying again", "err", err)
	}
	return true, nil
}

func (c *cluster) replaceTrust(g hostcert.Grant) (news bool, err error) {
	k := &c.certs
	k.mu.Lock()
	defer k.mu.Unlock()
	old, next := k.trust.Load(), hostcert.Credentials{Key: k.key}
	if old != nil {
		next = old.Credentials
	}
	if r := g.Roster; r != nil && (old == nil || r.Supersedes(old.Roster.ID, old.Roster.Serial)) {
		next.Roster, news = r, true
	}
	if g.Certificate != nil && c.outdated(old) {
		next.Certificate, news = g.Certificate, true
	}
	if !news {
		return false, nil
	}
	t, err := hostcert.NewTrust(next)
	if err == nil && old == nil { // a key that a restart would lose must never be listed
		err = next.Save(k.dir)
	}
	if err != nil {
		return false, err
	}
	k.unsaved = old != nil
	k.mark()
	k.trust.Store(t)
	c.setGossipKeys()
	return true, nil
}

// mendCredentials repeats a save that has failed, and puts the gossip keys back: serf lets any member change them.
func (c *cluster) mendCredentials() {
	_ = c.certs.save() // take has logged it
	c.certs.mu.Lock()
	defer c.certs.mu.Unlock()
	c.setGossipKeys()
}

// setGossipKeys needs certs.mu, so that older keys cannot overwrite newer ones.
func (c *cluster) setGossipKeys() {
	if t := c.certs.trust.Load(); t != nil {
		c.lan.SetKeys(t.Gossip)
		if c.wan != nil {
			c.wan.SetKeys(t.Gossip)
		}
	}
}

// refusingServer is the address at which a client without servers meets another authority, or "". A server gets
// other advice, since it may have the only copy of the data.
func (c *cluster) refusingServer() string {
	if !c.cfg.Server && !c.lanConnected() {
		for _, addr := range c.rosterServers() {
			if m, _ := c.certs.mismatches.Load(addr); m == otherAuthority {
				return addr
			}
		}
	}
	return ""
}

// certFindings lists what is wrong with this agent's own certificate.
func (c *cluster) certFindings() []problems.Finding {
	t, refusal := c.certs.trust.Load(), c.certs.refusal.Load()
	found := problems.Finding{Kind: problems.KindCertificate,
		Remedy: "Run `berth init -join TOKEN` on that host. `berth join-token create` on a server prints the line."}
	switch refusing := c.refusingServer(); {
	case c.lostCredentials():
		found.Why, found.Remedy = lostText, c.lostRemedy()
	case c.certs.removed():
		found.Why = "the host's certificate was revoked, by `berth remove` or because a namesake has joined"
	case t == nil && (c.certs.needed.Load() && !c.lanConnected() ||
		slices.ContainsFunc(c.lan.Members(), member.EnforcesCertificates)):
		found.Why = "the host has no certificate, and the gossip key alone does not open the servers' port"
	case refusing != "":
		found.Why = "the server at " + refusing + " does not take the host's certificate: it has started a new " +
			"cluster, or restored a backup with an outdated authority"
		found.Remedy = "If other servers are only off, start them. If a restore is still to come, wait for it. " +
			"Otherwise run `berth init -join TOKEN` on the refused host, with a token from " +
			"`berth join-token create` on that server."
	case t != nil && refusal != nil && !strings.EqualFold(t.Self.Node, c.cfg.NodeName):
		found.Why = "the host's certificate is for " + t.Self.Node + ", and cannot be renamed: " + *refusal
		found.Remedy = "Otherwise set node_name to the former name."
	default:
		return nil
	}
	return []problems.Finding{found}
}
