// Package access finds out what a token may do, from this agent's own state. See "Access control" in store/DESIGN.md.
package access

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"berth"
	"berth/internal/acl"
	"berth/internal/signal"
	"berth/store/state"
)

// Config is what a Resolver needs.
type Config struct {
	State      func() *state.Store // a restore replaces it
	Datacenter string
	Mode       func() string // in force while the state has none

	// Ask asks the leader for a token that the state does not have. It returns the index from which on the state has the token, and 0
	// when there is no such token.
	Ask  func(ctx context.Context, hash string) (index uint64, err error)
	Down string // answer when Ask has failed: acl.down_policy

	Now func() int64 // the leader's wall clock in Unix nanoseconds, by which tokens expire; nil: this host's

	// Implied returns rules that a token has besides its grants, or ""; nil: no token has any.
	Implied func(*berth.ACLToken) string
}

// Resolver turns tokens into rights. All methods may be called from any goroutine.
type Resolver struct {
	Config
	cache   authorizerCache
	changed signal.Broadcast
	decided atomic.Pointer[decisions]
	recent  [4096]atomic.Pointer[answer] // by the beginning of the hash; a newer token takes the place of an older one

	mu       sync.Mutex                         // guards compiled
	compiled map[string]weak.Pointer[acl.Rules] // by what they were made of; only tokens keep them alive
}

// decisions hold for all tokens.
type decisions struct {
	changes      uint64 // count at which they were read
	mode         string
	settled      bool // mode holds until access control changes
	bootstrapped bool
}

// answer is what a token gave when it was last looked up.
type answer struct {
	changes uint64 // count at which the state was read
	hash    [sha256.Size]byte
	rights  *acl.Rights
	objects []string // that rights were made of; nil: they depend on more
	err     error
	expires int64 // Unix nanoseconds; 0: never
	expired bool  // at that look; the estimate of the leader's clock may go back
}

// New returns a Resolver. Call Commit or Change after each commit that changes access control.
func New(c Config) *Resolver {
	return &Resolver{Config: c, compiled: map[string]weak.Pointer[acl.Rules]{}}
}

// Change makes all answers stale and wakes those who wait for changed rights. It does not wait.
func (r *Resolver) Change() {
	r.cache.endAll()
	r.changed.Fire()
}

// Commit is Change that ends only the rights which the changes concern. It reports whether any is about access control.
func (r *Resolver) Commit(changes []berth.Change) bool {
	var objects []string
	for _, c := range changes {
		if c.All {
			r.Change()
			return true
		}
		if c.ACLObject != "" {
			objects = append(objects, c.ACLObject)
		}
	}
	if objects == nil {
		return false
	}
	r.cache.end(objects)
	r.changed.Fire()
	return true
}

// Changed returns a channel that is closed at the next change.
func (r *Resolver) Changed() <-chan struct{} { return r.changed.Wait() }

// Mode is the mode in force.
func (r *Resolver) Mode() string { return r.decisions().mode }

func (r *Resolver) decisions() *decisions {
	n := r.cache.changes.Load() // before the state is read: a change meanwhile makes this stale
	if d := r.decided.Load(); d != nil && d.changes == n && (d.settled || d.mode == r.Config.Mode()) {
		return d
	}
	s := r.State().Read().ACLSettings()
	d := &decisions{changes: n, mode: s.Mode, bootstrapped: s.Bootstrapped > 0}
	if s.Mode == "" {
		d.mode = r.Config.Mode()
	}
	d.settled = s.Mode != "" || d.mode == berth.ACLOff
	r.decided.Store(d)
	return d
}

// Agent returns what an agent may do when it asks for itself.
func (r *Resolver) Agent(node string) *acl.Rights {
	switch mode := r.Mode(); mode {
	case berth.ACLOff:
		return acl.Off
	case berth.ACLAllow:
		return acl.ForAgent(node, acl.Write)
	default:
		rights := acl.ForAgent(node, acl.Deny)
		rights.DryRun = mode == berth.ACLDryRun
		return rights
	}
}

var anonymous = sha256.Sum256([]byte(berth.ACLAnonymousToken))

// hashOf is acl.Hash without an allocation for secrets of the usual length.
func hashOf(secret string) [sha256.Size]byte {
	var short [64]byte
	if len(secret) > len(short) {
		return sha256.Sum256([]byte(secret))
	}
	return sha256.Sum256(short[:copy(short[:], secret)])
}

// Rights returns what a token may do; "" is a client without one. The error is berth.ErrACLNotFound for an unknown token or one
// whose time is over.
func (r *Resolver) Rights(ctx context.Context, secret string) (*acl.Rights, error) {
	d := r.decisions()
	if d.mode == berth.ACLOff {
		return acl.Off, nil
	}
	hash := anonymous
	if secret != "" {
		hash = hashOf(secret)
	}
	if a := r.slot(&hash).Load(); a != nil && a.changes == d.changes && a.hash == hash &&
		(a.expires == 0 || a.expired == (r.now() >= a.expires)) {
		return a.rights, a.err
	}
	if secret == "allow" || secret == "deny" || secret == "manage" {
		return nil, &berth.InvalidError{Status: http.StatusForbidden, Text: "Cannot resolve root ACL"}
	}
	return r.lookUp(ctx, hash)
}

// RightsByHash is Rights for a token of which only acl.Hash is known. It reads only this agent's state.
func (r *Resolver) RightsByHash(hash string) (*acl.Rights, error) {
	sum, err := hex.DecodeString(hash)
	if err != nil || len(sum) != sha256.Size {
		return nil, berth.ErrACLNotFound
	}
	a := r.fromState([sha256.Size]byte(sum))
	return a.rights, a.err
}

// AwaitHash is RightsByHash that, like Rights, asks the leader about a token which the state lacks.
func (r *Resolver) AwaitHash(ctx context.Context, hash string) (*acl.Rights, error) {
	sum, err := hex.DecodeString(hash)
	switch {
	case r.Mode() == berth.ACLOff:
		return acl.Off, nil
	case err != nil || len(sum) != sha256.Size:
		return nil, berth.ErrACLNotFound
	}
	return r.lookUp(ctx, [sha256.Size]byte(sum))
}

func (r *Resolver) now() int64 {
	if r.Now == nil {
		return time.Now().UnixNano()
	}
	return r.Now()
}

func (r *Resolver) slot(hash *[sha256.Size]byte) *atomic.Pointer[answer] {
	return &r.recent[binary.LittleEndian.Uint16(hash[:])%uint16(len(r.recent))]
}

// lookUp reads the state, and asks the leader when the state does not have the token.
func (r *Resolver) lookUp(ctx context.Context, hash [sha256.Size]byte) (*acl.Rights, error) {
	a := r.fromState(hash)
	if a.err == berth.ErrACLNotFound { // the very value: not one that the state has and that is over
		if err := r.await(ctx, hex.EncodeToString(hash[:])); err != nil {
			return r.unreachable(ctx, hash, err)
		}
		a = r.fromState(hash)
	}
	if errors.Is(a.err, berth.ErrACLNotFound) {
		a.rights, a.err = r.unknown(hash)
	}
	slot := r.slot(&hash)
	// After a restore the old rights may be of an index that is undone, and would hide the results' own indexes.
	if old := slot.Load(); old != nil && old.hash == hash && old.rights != nil && a.rights != nil &&
		old.rights.Same(a.rights) && old.rights.Since <= a.rights.Since {
		a.rights.Since = old.rights.Since
	}
	if a.objects != nil {
		a.rights = r.cache.keep(a)
	}
	slot.Store(a)
	return a.rights, a.err
}

// fromState answers with berth.ErrACLNotFound for a token that the state does not have.
func (r *Resolver) fromState(hash [sha256.Size]byte) *answer {
	d := r.decisions()
	a := &answer{changes: d.changes, hash: hash}
	now := r.State().Read()
	t := now.TokenByHash(hex.EncodeToString(hash[:]))
	switch {
	case t == nil:
		a.err = berth.ErrACLNotFound
	case t.Expires > 0 && t.Expires <= r.now():
		a.expires, a.expired = t.Expires, true
		a.err = fmt.Errorf("the token's time is over: %w", berth.ErrACLNotFound)
	default:
		a.expires = t.Expires
		var rules *acl.Rules
		if rules, a.err = r.rulesOf(now, t, d.mode); a.err == nil {
			a.rights = &acl.Rights{Rules: rules, Accessor: t.AccessorID, Since: now.ACLIndex(), DryRun: d.mode == berth.ACLDryRun}
			if d.settled {
				a.objects = now.ACLObjectsOf(t)
			}
		}
	}
	return a
}

// unknown is the answer for a token that no server has.
func (r *Resolver) unknown(hash [sha256.Size]byte) (*acl.Rights, error) {
	d := r.decisions()
	if d.mode == berth.ACLDryRun {
		a := r.fromState(anonymous)
		if a.err != nil {
			return nil, a.err
		}
		rights := *a.rights
		rights.Accessor = unknownAccessor(hash)
		return &rights, nil
	}
	if !d.bootstrapped {
		return nil, fmt.Errorf("ACL system must be bootstrapped before making any requests that require authorization: %w", berth.ErrACLNotFound)
	}
	return nil, berth.ErrACLNotFound
}

func unknownAccessor(hash [sha256.Size]byte) string { return "unknown:" + hex.EncodeToString(hash[:4]) }

// askLimit is how long a request with a new token waits for the leader, and for the change stream.
const askLimit = 3 * time.Second

// await asks the leader for a token and waits until this agent's state has it. Without an error the state is right: it has the
// token, or there is none.
func (r *Resolver) await(ctx context.Context, hash string) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	index, err := r.Ask(ctx, hash)
	for err == nil {
		changed := r.Changed()
		if now := r.State().Read(); now.Index() >= index || now.TokenByHash(hash) != nil {
			return nil
		}
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-changed:
		}
	}
	return err
}

// unreachable is the answer for a token that this agent does not know while it cannot ask a server.
func (r *Resolver) unreachable(ctx context.Context, hash [sha256.Size]byte, cause error) (*acl.Rights, error) {
	level := acl.Deny
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case r.Mode() == berth.ACLDryRun:
		return r.unknown(hash)
	case errors.Is(cause, berth.ErrUnsynced): // no outage, so the down policy does not apply
		return nil, fmt.Errorf("cannot check this token while the server starts, try again: %w", cause)
	case r.Down == "allow":
		level = acl.Write
	case r.Down != "deny":
		return nil, &berth.InvalidError{Status: http.StatusServiceUnavailable, Text: "cannot check this token: no server reachable"}
	}
	rules, err := r.compile(level, nil)
	return &acl.Rights{Rules: rules, Accessor: unknownAccessor(hash)}, err
}
