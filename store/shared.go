package store

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"berth"
	"berth/store/internal/rpc"
	"berth/store/state"
)

const (
	sharedWait  = 2 * time.Second  // for a change of the shared objects
	sharedLimit = 30 * time.Second // for the whole answer
)

// sharedACL asks the leader of the primary datacenter for the shared policies, roles and tokens, see `leader.Config`.
func (s *server) sharedACL(ctx context.Context, index uint64) (out state.ACLShared, err error) {
	ctx, cancel := context.WithTimeout(ctx, sharedLimit)
	defer cancel()
	if err := s.pinPrimary(ctx); err != nil {
		return out, err
	}
	err = s.tryDatacenter(s.cfg.ACL.Primary, func(to remote) error {
		b, err := to.call(ctx, http.MethodGet, "/internal/store/acl?index="+strconv.FormatUint(index, 10), nil)
		if err != nil {
			return err
		}
		if err := to.confirmPinned(ctx); err != nil {
			return err
		}
		return rpc.DecodeValue(b, &out)
	})
	return out, err
}

// serveShared answers a server of another datacenter with the shared objects, secrets included, as soon as their index is another one
// than the caller's: after a restore it can be lower. Other agents get nothing.
func (p localPeer) serveShared(w http.ResponseWriter, r *http.Request) {
	if p.refusedNonServer(w, r) {
		return
	}
	if !p.self.InPrimary() {
		rpc.WriteError(w, berth.Rejected(fmt.Sprintf("datacenter %s copies from %s itself: set the same primary_datacenter on all servers", p.cfg.Datacenter, p.cfg.ACL.Primary)))
		return
	}
	known, _ := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	wait := time.NewTimer(sharedWait)
	defer wait.Stop()
	for {
		leader, changed := p.leaderChanged.Wait(), p.aclChanged.Wait()
		if p.refused(w, r) {
			return
		}
		if now := p.state().Whole(); now.ACLIndex() != known {
			shared := now.ACLShared()
			rpc.WriteValue(w, &shared, nil)
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-wait.C:
			rpc.WriteValue(w, &state.ACLShared{Index: known}, nil)
			return
		case <-leader:
		case <-changed:
		}
	}
}
