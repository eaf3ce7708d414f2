// Package credentials keeps an agent's host certificate and the roster in force, and secures the server port with them.
package credentials

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"berth/internal/datadir"
	"berth/internal/join/hostcert"
	"berth/internal/signal"
	"berth/store/member"
)

// Config describes the agent whose credentials are loaded.
type Config struct {
	Logger      *slog.Logger
	Dir         string // the data directory, or ""
	NodeName    string
	Datacenter  string
	Server      bool
	SetUpByInit bool
	OwnTLS      bool // the configuration has certificates for the server port
	ClearText   bool // the configuration takes or sends clear text
}

// Keeper holds this agent's host certificate and roster.
type Keeper struct {
	Changed signal.Broadcast // the roster or the certificate is new, or was revoked

	cfg      Config
	key      hostcert.Key
	possible bool
	lost     bool
	gossip   Gossip

	trust   atomic.Pointer[hostcert.Trust] // nil: no certificate
	revoked atomic.Bool
	needed  atomic.Bool
	callers callers

	saveFailed chan struct{}

	mu      sync.Mutex // held while trust is replaced or saved
	unsaved bool
}

// Gossip is the gossip of this agent, which follows the roster.
type Gossip struct {
	Encrypted bool                // it has a key, without which no conversion is possible
	SetKeys   func(keys [][]byte) // the primary key is first
	NewRoster func()              // runs before Changed fires
}

// Load reads the credentials, if there are any. It refuses a configuration that they do not allow.
func Load(cfg Config) (*Keeper, error) {
	k := &Keeper{cfg: cfg, key: hostcert.NewKey(), saveFailed: make(chan struct{}, 1)}
	c, err := hostcert.Load(k.cfg.Dir, k.cfg.Logger)
	if c == nil {
		_, unmarked := os.Stat(datadir.Certified.In(k.cfg.Dir).Path)
		k.lost = unmarked == nil && !cfg.OwnTLS
		k.possible = k.cfg.Dir != "" && !cfg.OwnTLS && !cfg.ClearText
		return k, err
	}
	t, err := hostcert.NewTrust(*c)
	switch {
	case err != nil:
		return nil, err
	case cfg.Server && !t.Self.Server:
		return nil, hostcert.ErrNotAServer
	case cfg.Datacenter != t.Self.Datacenter:
		return nil, fmt.Errorf("this host's certificate is for datacenter %s, not %s: set datacenter back, or run "+
			"`berth init -join TOKEN` with a token of %[2]s", t.Self.Datacenter, cfg.Datacenter)
	case cfg.OwnTLS:
		return nil, errors.New("this cluster uses host certificates on the server port: " +
			"move your own from tls.defaults or tls.internal_rpc to tls.https")
	}
	k.key, k.possible = c.Key, true
	k.trust.Store(t)
	k.mark()
	return k, nil
}

// Attach gives gossip the roster's keys, now and after each change. Call it once, before Take and Mend.
func (k *Keeper) Attach(g Gossip) {
	k.gossip, k.possible = g, k.possible && g.Encrypted
	k.lost = k.lost || k.cfg.SetUpByInit && !g.Encrypted && !k.cfg.OwnTLS
	k.Mend()
}

// Key is this host's private key.
func (k *Keeper) Key() hostcert.Key { return k.key }

// Trust is nil while this agent has no certificate.
func (k *Keeper) Trust() *hostcert.Trust { return k.trust.Load() }

// Possible reports whether this agent has a certificate, or could get one in a conversion.
func (k *Keeper) Possible() bool { return k.possible }

// OwnTLS reports whether the configuration has certificates for the server port.
func (k *Keeper) OwnTLS() bool { return k.cfg.OwnTLS }

// Needed reports whether this agent has no certificate, and a server has shown one.
func (k *Keeper) Needed() bool { return k.needed.Load() }

// MarkRevoked notes that a server has said so, and reports whether that is news. The caller fires Changed.
func (k *Keeper) MarkRevoked() (news bool) { return !k.revoked.Swap(true) }

func (k *Keeper) mark() {
	if f, err := os.OpenFile(datadir.Certified.In(k.cfg.Dir).Path, os.O_CREATE, 0o644); err == nil { // else at the next start
		_ = f.Close()
	}
}

// Roster is nil in a cluster without host certificates.
func (k *Keeper) Roster() *hostcert.Roster {
	if t := k.trust.Load(); t != nil {
		return t.Roster
	}
	return nil
}

// Revoked reports whether a server has told this agent that its certificate is revoked.
func (k *Keeper) Revoked() bool { return k.revoked.Load() }

// Stage is the value of the gossip tag member.TagCerts.
func (k *Keeper) Stage() string {
	switch r := k.Roster(); {
	case r == nil:
		return ""
	case r.Converting:
		return member.CertsConverting
	}
	return member.CertsEnforced
}

// IsServer reports whether a member that announces itself as a server is one. The node ID covers a server
// that was renamed, and needs a leader to list its new name.
func (k *Keeper) IsServer(name string, tags map[string]string) bool {
	t := k.trust.Load()
	if t == nil || t.Roster.Converting {
		return true
	}
	dc := tags["dc"]
	return slices.ContainsFunc(t.Servers(), func(h hostcert.Host) bool {
		return h.Is(dc, name) || h.Datacenter == dc && h.NodeID != "" && h.NodeID == tags["id"]
	})
}

// Save writes the credentials if the file lacks a change.
func (k *Keeper) Save() (err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.unsaved {
		err = k.trust.Load().Save(k.cfg.Dir)
		k.unsaved = err != nil
	}
	if err != nil {
		signal.Wake(k.saveFailed)
	}
	return err
}

// SaveFailed returns a channel that gets a value when there is a save to repeat. It is for the caller of Mend.
func (k *Keeper) SaveFailed() <-chan struct{} { return k.saveFailed }

// Outdated reports whether this agent needs a new certificate.
func (k *Keeper) Outdated(t *hostcert.Trust) bool {
	return t == nil || !t.Current || t.Self.Node != k.cfg.NodeName
}

// Take puts into force what is new in a grant, and reports whether anything was.
func (k *Keeper) Take(g hostcert.Grant) (news bool, err error) {
	if news, err = k.replaceTrust(g); !news {
		return false, err
	}
	k.gossip.NewRoster()
	k.Changed.Fire()
	if err := k.Save(); err != nil {
		k.cfg.Logger.Error("the host's credentials cannot be written, trying again", "err", err)
	}
	return true, nil
}

func (k *Keeper) replaceTrust(g hostcert.Grant) (news bool, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	old, next := k.trust.Load(), hostcert.Credentials{Key: k.key}
	if old != nil {
		next = old.Credentials
	}
	if r := g.Roster; r != nil && (old == nil || r.Supersedes(old.Roster.ID, old.Roster.Serial) || r.Improves(old.Roster)) {
		next.Adopt(r)
		news = true
	}
	if g.Certificate != nil && k.Outdated(old) {
		next.Certificate, news = g.Certificate, true
	}
	if !news {
		return false, nil
	}
	t, err := hostcert.NewTrust(next)
	if err == nil && old == nil { // a key that a restart would lose must never be listed
		err = next.Save(k.cfg.Dir)
	}
	if err != nil {
		return false, err
	}
	k.unsaved = old != nil
	k.mark()
	k.trust.Store(t)
	k.setGossipKeys()
	return true, nil
}

// Mend repeats a save that has failed, and puts the gossip keys back: serf lets any member change them.
func (k *Keeper) Mend() {
	_ = k.Save() // take has logged it
	k.mu.Lock()
	defer k.mu.Unlock()
	k.setGossipKeys()
}

// setGossipKeys needs mu, so that older keys cannot overwrite newer ones.
func (k *Keeper) setGossipKeys() {
	if t := k.trust.Load(); t != nil {
		k.gossip.SetKeys(t.Gossip)
	}
}
