package store

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/clusterid"
	"berth/store/internal/hosttoken"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/state"
)

// LostByAccepting describes each policy, role and token that replication would delete here after AcceptDatacenter,
// because the primary datacenter's new cluster lacks it. It runs on the leader.
func (s operations) LostByAccepting(ctx context.Context, datacenter string) ([]string, error) {
	if !s.leads() {
		return nil, berth.ErrNotLeader
	}
	own := s.state().Read()
	if s.self.InPrimary() || datacenter != s.cfg.ACL.Primary || datacenter != own.ACLSettings().Source {
		return nil, nil
	}
	id, servers, err := s.runningAs(ctx, datacenter)
	if err != nil || id == own.Pinned(datacenter) {
		return nil, err
	}
	theirs, err := s.sharedACLOf(ctx, id, servers)
	if err != nil {
		return nil, fmt.Errorf("cannot compare the ACLs with those of %s, try again: %w", datacenter, err)
	}
	return missingACLs(own.ACLShared().Objects, theirs.Objects, s.clock.Now()), nil
}

// sharedACLOf is sharedACL for a cluster that is not pinned.
func (s *server) sharedACLOf(ctx context.Context, id string, servers membership.Datacenter) (out state.ACLShared, err error) {
	ctx, cancel := context.WithTimeout(ctx, sharedLimit)
	defer cancel()
	var addrs []string
	for _, srv := range servers {
		if clusterid.Origin(srv.Cluster) == id {
			addrs = append(addrs, srv.Addr)
		}
	}
	err = s.tryEach(addrs, berth.ErrNoLeader, func(to remote) error {
		to.pinned = id
		b, err := to.call(ctx, http.MethodGet, "/internal/store/acl", nil)
		if err != nil {
			return err
		}
		return rpc.DecodeValue(b, &out)
	})
	return out, err
}

// missingACLs describes the objects in own that theirs lacks, except expired ones and those that berth creates again.
func missingACLs(own, theirs []berth.ACLOp, now int64) (missing []string) {
	kept := map[string]bool{}
	for _, op := range theirs {
		key, _, _ := identifyACL(op)
		kept[key] = true
	}
	for _, op := range own {
		key, id, description := identifyACL(op)
		expired := op.Token != nil && op.Token.Expires > 0 && op.Token.Expires <= now
		recreated := strings.HasPrefix(id, berth.ACLReservedIDs) ||
			hosttoken.MadeByInit(state.Record{Token: op.Token, Policy: op.Policy})
		if !kept[key] && !expired && !recreated {
			missing = append(missing, description)
		}
	}
	slices.Sort(missing)
	return missing
}

// identifyACL returns the key by which clusters' objects are compared. For a token that is the secret, because
// acl.tokens.initial_management gets another accessor in each cluster.
func identifyACL(op berth.ACLOp) (key, id, description string) {
	switch {
	case op.Policy != nil:
		return "policy " + op.Policy.ID, op.Policy.ID, fmt.Sprintf("policy %q", op.Policy.Name)
	case op.Role != nil:
		return "role " + op.Role.ID, op.Role.ID, fmt.Sprintf("role %q", op.Role.Name)
	case op.Token != nil:
		t := op.Token
		return "token " + t.SecretID, t.AccessorID, fmt.Sprintf("token %s %.60q", t.AccessorID, t.Description)
	}
	return "", "", ""
}
