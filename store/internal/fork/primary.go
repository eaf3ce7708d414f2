package fork

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"berth"

	"berth/internal/apitypes"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/join/clusterid"
	"berth/internal/join/hostcert"
	"berth/internal/join/recovery"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
)

// Primaries finds the fork of the ACLs that is left when a former primary datacenter returns. The new primary one looks
// too, since its tokens may not open the former's list of problems.
type Primaries struct {
	Self        *identity.Node
	Directory   *membership.Directory
	Credentials *credentials.Keeper

	Leader interface{ Replication() berth.ACLReplication }
	Router Router

	found atomic.Pointer[[]problems.Finding]
}

// Router reaches other datacenters.
type Router interface {
	// InDatacenter tries the servers of another datacenter in turn.
	InDatacenter(name string, try func(rpc.Call) error) error
}

// Run is a leader loop.
func (p *Primaries) Run(ctx context.Context) {
	defer p.found.Store(nil)
	for backoff.Sleep(ctx, lookEvery) == nil {
		r := p.Credentials.Roster()
		if r == nil || r.Primary != p.Self.Datacenter {
			continue
		}
		var found []problems.Finding
		for _, name := range p.Directory.Datacenters()[1:] {
			found = append(found, aclConflict(r, name, p.ask(ctx, name))...)
		}
		p.found.Store(&found)
	}
}

func (p *Primaries) ask(ctx context.Context, datacenter string) (status apitypes.ACLReplication) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	_ = p.Router.InDatacenter(datacenter, func(call rpc.Call) error { // one that does not respond is a problem of its own
		body, err := call(ctx, http.MethodGet, "/v1/acl/replication", nil)
		if err != nil {
			return err
		}
		return json.Unmarshal(body, &status)
	})
	return status
}

// Findings are those of a leader.
func (p *Primaries) Findings() []problems.Finding {
	if found := p.found.Load(); found != nil {
		return *found
	}
	return aclConflict(p.Credentials.Roster(), p.Self.Datacenter, apitypes.ACLReplication{ACLReplication: p.Leader.Replication()})
}

func aclConflict(r *hostcert.Roster, former string, status apitypes.ACLReplication) []problems.Finding {
	if r == nil || r.Primary == "" || status.Running || !client.AwaitsAdoption(status) {
		return nil
	}
	counts, _, _ := strings.Cut(strings.TrimPrefix(status.LastErrorMessage, "this datacenter "), ":")
	return []problems.Finding{{
		Kind: problems.KindACLConflict, What: fmt.Sprintf("the ACLs of %s have parted from those of %s", former, r.Primary),
		Why: fmt.Sprintf("a recovery %s has left %s the primary datacenter, and %s %s",
			recovery.When(clusterid.Point{Time: r.EraBegan()}), r.Primary, former, plain.Line(counts)),
		Remedy: fmt.Sprintf("To keep those of %s, run `berth snapshot save acls.snap` and `berth acl adopt -replace` on a "+
			"server of %s. To keep those of %[2]s, stop the servers of %[1]s, run `berth recover` on a server of %[2]s, "+
			"start them again, and run the first two commands in %[1]s. Keys and services stay either way.", r.Primary, former),
	}}
}
