package hosttoken

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/jointoken"
	"berth/store/state"
)

// Trust is what a state lets hosts do: root's tokens, their WAN tokens, the clients' policies as berth makes them, and
// join tokens. It belongs to the cluster in force, so a restore carries it over into the snapshot's state.
type Trust struct {
	tokens   []*berth.ACLToken
	policies map[string]*berth.ACLPolicy // by ID
}

// TrustOf reads the state of a datacenter. That of a further one includes its copies of the primary's objects.
func TrustOf(r *state.Reader, datacenter string) Trust {
	trust := Trust{policies: map[string]*berth.ACLPolicy{}}
	_, tokens := r.ACLTokens(nil, 0)
	for _, t := range tokens {
		if !admitsHost(t, []string{datacenter}) {
			continue
		}
		for _, links := range [][]berth.ACLLink{t.Grants.Policies, t.Roles} {
			for i := range links {
				links[i].Name = "" // as it is stored
			}
		}
		trust.tokens = append(trust.tokens, t)
		// What an operator has added to the policy is data, but the token needs the rest.
		node := strings.TrimPrefix(t.Description, cliDescription)
		if p := r.ACLPolicy(t.AccessorID); p != nil && p.ID == ID(node, false) {
			plain := clientPolicy(node)
			plain.CreateIndex, plain.ModifyIndex = p.CreateIndex, p.ModifyIndex
			trust.policies[p.ID] = plain
		}
	}
	_, policies := r.ACLPolicies(nil)
	for _, p := range policies {
		if _, ok := unchangedPolicy(p); ok {
			trust.policies[p.ID] = p
		}
	}
	return trust
}

// Equal reports whether both have the same objects.
func (t Trust) Equal(other Trust) bool { return reflect.DeepEqual(t, other) }

// admitsHost reports whether a token is a join token, or root's on a host. datacenters are those whose local tokens the
// state may have.
func admitsHost(t *berth.ACLToken, datacenters []string) bool {
	if jointoken.Is(t.Description, t.Local, t.Expires != 0) || wanDatacenter(t) != "" {
		return true
	}
	return slices.ContainsFunc(datacenters, func(dc string) bool {
		_, ok := asHostToken(t, dc)
		return ok
	})
}

// unchangedPolicy returns the node of a client's policy, unless an operator has changed its rules.
func unchangedPolicy(p *berth.ACLPolicy) (node string, ok bool) {
	node, ok = strings.CutPrefix(p.Description, cliDescription)
	return node, ok && p.ID == ID(node, false) && p.Rules == fmt.Sprintf(clientCLIRules, node)
}

// Exchange replaces the trust in a stream of records by another.
type Exchange struct {
	trust       Trust
	datacenters []string
	taken       map[string]bool // the IDs and secrets of trust's tokens
	widened     map[string]bool // the IDs of trust's policies that the stream has as data
}

// Exchange returns an exchange that brings t. The stream is of one of these datacenters, or of that of its nodes.
func (t Trust) Exchange(datacenters ...string) *Exchange {
	x := &Exchange{trust: t, datacenters: datacenters, taken: map[string]bool{}, widened: map[string]bool{}}
	for _, token := range t.tokens {
		x.taken[token.AccessorID], x.taken[token.SecretID] = true, true
	}
	return x
}

// Keeps reports whether the next record is data. Nodes must come before tokens.
func (x *Exchange) Keeps(rec state.Record) bool {
	switch {
	case rec.Node != nil && !slices.Contains(x.datacenters, rec.Node.Datacenter):
		x.datacenters = append(x.datacenters, rec.Node.Datacenter)
	case rec.Token != nil:
		t := rec.Token
		return !admitsHost(t, x.datacenters) && !x.taken[strings.ToLower(t.AccessorID)] && !x.taken[t.SecretID]
	case rec.Policy != nil:
		if _, ok := unchangedPolicy(rec.Policy); ok {
			return false
		}
		if id := strings.ToLower(rec.Policy.ID); x.trust.policies[id] != nil {
			x.widened[id] = true
		}
	}
	return true
}

// Added returns the records that follow the stream's tokens.
func (x *Exchange) Added() (records []state.Record) {
	for id, p := range x.trust.policies {
		if !x.widened[id] {
			records = append(records, state.Record{Policy: p})
		}
	}
	for _, t := range x.trust.tokens {
		records = append(records, state.Record{Token: t})
	}
	return records
}
