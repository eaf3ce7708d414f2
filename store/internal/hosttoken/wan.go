package hosttoken

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/signal"
	"berth/store/command"
	"berth/store/internal/rpc"
)

// A host's token is local, so that it needs no primary datacenter. For the other datacenters the leader has the
// primary store a global one, the WAN token. Its secret derives from the local one's, so an agent has nothing more to
// fetch or save, and both end together. A server's WAN token may do everything, and a client's only reads.

const (
	// PathTokens is where servers change the tokens in another datacenter.
	PathTokens = "/internal/store/cli-tokens"
	// cliStateWait is how long a request waits for a change of root's tokens to arrive in this agent's state.
	cliStateWait = 2 * time.Second
)

// wanDescription has node, datacenter and a salt, by which a token that was deleted comes back with another secret.
var wanDescription = regexp.MustCompile(`^` + cliDescription + `(.+) of (\S+), in all datacenters \(\w+\)$`)

func wanID(datacenter, node string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "berth wan %s/%s", datacenter, node))
	return formatID(sum[:])
}

// wanDatacenter returns the datacenter of a WAN token's host, and "" for any other token.
func wanDatacenter(t *berth.ACLToken) string {
	if m := wanDescription.FindStringSubmatch(t.Description); m != nil && t.AccessorID == wanID(m[2], m[1]) {
		return m[2]
	}
	return ""
}

func deriveSecret(secret, purpose string) string {
	mac := hmac.New(sha256.New, []byte(secret))
	_, _ = mac.Write([]byte(purpose)) // a hash never fails
	return formatID(mac.Sum(nil))
}

// wanSeed is all that the primary datacenter learns of a local token.
func wanSeed(local string) string { return deriveSecret(local, "berth wan token") }

// wanHosts are all hosts of a datacenter that need a WAN token.
type wanHosts struct {
	Datacenter string
	Hosts      []wanHost
}

type wanHost struct {
	Node, Seed string
	Server     bool
}

// WANToken returns the secret for root's requests to other datacenters, given that of CLIToken. While there is no
// such token it returns local, with wait only after a moment.
func (s *Holder) WANToken(ctx context.Context, local string, wait bool) string {
	secret := local
	if s.cfg.Authorizer.ACLMode() == berth.ACLOff || s.cfg.Self.Server && s.cfg.Self.InPrimary() {
		return local
	}
	find := func() bool {
		now := s.cfg.Store.State().Read()
		if _, t := now.ACLToken(nil, wanID(s.cfg.Self.Datacenter, s.cfg.Self.NodeName), 0); t != nil {
			if derived := deriveSecret(wanSeed(local), t.Description); now.TokenByHash(acl.Hash(derived)) != nil {
				secret = derived
			}
		}
		return secret != local
	}
	if !find() && wait {
		awaitACL(ctx, s.cfg.Store, find)
	}
	return secret
}

// awaitACL waits for a change of access control after which done holds, for cliStateWait at most.
func awaitACL(ctx context.Context, replica Replica, done func() bool) {
	ctx, cancel := context.WithTimeout(ctx, cliStateWait)
	defer cancel()
	for {
		if changed := replica.ACLChanged(); done() || !signal.Await(ctx, changed) {
			return
		}
	}
}

// syncWANTokens gives each local host token its WAN token, and ends the others of this datacenter.
func (s *Issuer) syncWANTokens(ctx context.Context) error {
	want := wanHosts{Datacenter: s.cfg.Self.Datacenter}
	for _, t := range s.hostTokens() {
		if t.Local && t.AccessorID == hostTokenID(s.cfg.Self, t.node, t.server) {
			want.Hosts = append(want.Hosts, wanHost{t.node, wanSeed(t.SecretID), t.server})
		}
	}
	if s.cfg.Self.InPrimary() {
		return s.storeWANTokens(ctx, want)
	}
	stale, missing := s.diffWANTokens(want)
	if len(stale)+len(missing) == 0 || s.cfg.Store.State().Read().ACLSettings().Source != s.cfg.Self.Primary {
		return nil
	}
	body, err := json.Marshal(want)
	if err != nil {
		return err
	}
	if err = s.callCLITokens(ctx, s.cfg.Self.Primary, http.MethodPut, body); err == nil || len(stale) == 0 {
		return err
	}
	// Here they end now. When the primary is back, replication restores them, and that leads here again.
	_, dropErr := s.cfg.Store.Propose(ctx, &command.ACL{Copied: stale})
	return errors.Join(err, dropErr)
}

func (s *Issuer) callCLITokens(ctx context.Context, datacenter, method string, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, 2*cliTokenTimeout)
	defer cancel()
	err := s.cfg.Router.InDatacenter(datacenter, func(call rpc.Call) error {
		_, err := call(ctx, method, PathTokens, body)
		return err
	})
	if err != nil {
		return fmt.Errorf("change root's tokens in %s: %w", datacenter, err)
	}
	return nil
}

// diffWANTokens compares this server's state with want. stale are deletions.
func (s *Issuer) diffWANTokens(want wanHosts) (stale []berth.ACLOp, missing map[string]wanHost) {
	missing = make(map[string]wanHost, len(want.Hosts))
	for _, h := range want.Hosts {
		missing[wanID(want.Datacenter, h.Node)] = h
	}
	_, all := s.cfg.Store.State().Read().ACLTokens(nil, s.cfg.Store.Now())
	for _, t := range all {
		switch h, wanted := missing[t.AccessorID]; {
		case wanted && t.SecretID == deriveSecret(h.Seed, t.Description):
			delete(missing, t.AccessorID)
		case wanted || wanDatacenter(t) == want.Datacenter:
			stale = append(stale, berth.ACLOp{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: t.AccessorID}})
		}
	}
	return stale, missing
}

// storeWANTokens runs on the leader of the primary datacenter.
func (s *Issuer) storeWANTokens(ctx context.Context, want wanHosts) error {
	stale, missing := s.diffWANTokens(want)
	for _, op := range stale {
		if err := s.deleteACL(ctx, op); err != nil {
			return err
		}
	}
	if want.Datacenter == s.cfg.Self.Datacenter && len(s.cfg.Directory.Federation()) < 2 {
		return nil
	}
	for id, h := range missing {
		t := &berth.ACLToken{AccessorID: id, Grants: templateGrants(), Description: fmt.Sprintf(
			"%s%s of %s, in all datacenters (%s)", cliDescription, h.Node, want.Datacenter, rand.Text()[:12])}
		t.SecretID = deriveSecret(h.Seed, t.Description)
		if h.Server {
			t.Grants = berth.ACLGrants{Policies: []berth.ACLLink{{ID: berth.ACLManagementID}}}
		}
		op := &berth.ACLOp{Verb: berth.ACLCreate, Token: t}
		if _, err := s.cfg.Store.Propose(ctx, &command.ACL{Op: op}); err != nil {
			return err
		}
	}
	return nil
}

// deleteWANTokens does nothing outside the primary datacenter.
func (s *Issuer) deleteWANTokens(ctx context.Context, of func(datacenter string) bool) error {
	if !s.cfg.Self.InPrimary() {
		return nil
	}
	_, all := s.cfg.Store.State().Read().ACLTokens(nil, s.cfg.Store.Now())
	for _, t := range all {
		if dc := wanDatacenter(t); dc != "" && of(dc) {
			if err := s.deleteToken(ctx, t.AccessorID); err != nil {
				return err
			}
		}
	}
	return nil
}

// ServeWANTokens gives its caller nothing new: the servers of all datacenters have every global token.
// It is for the leader, and for servers only.
func (s *Issuer) ServeWANTokens(w http.ResponseWriter, r *http.Request) {
	var want wanHosts
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, rpc.MaxBody)).Decode(&want)
	switch {
	case err != nil || want.Datacenter == "":
		err = berth.Invalid("the list of hosts cannot be read")
	case !s.cfg.Self.InPrimary():
		err = berth.Rejected("this is not the primary datacenter: set the same primary_datacenter on all servers")
	default:
		err = s.storeWANTokens(r.Context(), want)
	}
	if err != nil {
		rpc.WriteError(w, err)
	}
}
