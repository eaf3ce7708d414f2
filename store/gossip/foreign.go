package gossip

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"
)

// errConsul is about a member of a Consul cluster. Both products speak the same gossip protocol, so
// with the same key they would form one pool, and Consul would add berth's servers to its raft.
var errConsul = errors.New("is a Consul agent, and berth cannot be a member of Consul's cluster: " +
	"set retry_join to berth's servers, and give berth's cluster an encrypt key of its own " +
	"(docs/reference/migration-consul.md)")

func isConsul(n *memberlist.Node) bool {
	tags, _ := decodeTags(n.Meta) // none: not Consul
	return hasConsulTags(tags)
}

// hasConsulTags reports whether tags are Consul's, without the one that every version of berth adds.
func hasConsulTags(tags map[string]string) bool { return tags["vsn"] != "" && tags["berth"] == "" }

// withoutConsul returns the addresses at which no Consul agent runs, and an error for the others.
// Refusing the join itself would be too late: by then Consul has merged this agent's members.
func (p *Pool) withoutConsul(addrs []string) ([]string, error) {
	errs := make([]error, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() {
			if consulAt(addr, p.peek(addr)) {
				errs[i] = fmt.Errorf("%s %w", addr, errConsul)
			}
		})
	}
	wg.Wait()
	var rest []string
	for i, addr := range addrs {
		if errs[i] == nil {
			rest = append(rest, addr)
		}
	}
	return rest, errors.Join(errs...)
}

// consulAt reports whether a member list is that of a Consul agent at addr. Behind NAT the agent has
// another address in its list.
func consulAt(addr string, members []*memberlist.Node) bool {
	for _, n := range members {
		if n.State == memberlist.StateAlive && n.Address() == addr {
			return isConsul(n)
		}
	}
	return slices.ContainsFunc(members, isConsul)
}
