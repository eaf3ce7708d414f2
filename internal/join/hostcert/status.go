package hostcert

import (
	"cmp"
	"slices"
)

// Stages of a cluster.
const (
	StageOff        = "off"
	StageConverting = "converting"
	StageEnforced   = "enforced"
)

// Status is what the HTTP API shows of a roster.
type Status struct {
	Stage   string
	Hosts   []Listed
	Waiting []string `json:",omitempty"` // as node.datacenter, the agents that a conversion still waits for

	Authority PublicKey `json:"-"` // only servers know it
}

// Rotation is the result of `berth keyring -rotate`.
type Rotation struct{ NewAuthority bool }

// NewBackup completes "take", for a command that replaces the authority.
const NewBackup = "a new backup off the servers, which save one at once unless backups are off: older ones lack " +
	"the new certificate authority, so they cannot bring hosts back to new servers"

// Listed is a host that has, or had, a certificate.
type Listed struct {
	Node, Datacenter, Role string
	Key                    PublicKey
	Revoked                bool
}

// Status has no secret. r may be nil.
func (r *Roster) Status() Status {
	out := Status{Stage: StageOff, Hosts: []Listed{}}
	if r == nil {
		return out
	}
	if len(r.AuthorityKey) > 0 {
		out.Authority = r.AuthorityKey.Public()
	}
	if out.Stage = StageEnforced; r.Converting {
		out.Stage = StageConverting
	}
	for i, h := range slices.Concat(r.Hosts, r.Revoked) {
		if h.Node != "" { // see ForClient
			out.Hosts = append(out.Hosts, Listed{h.Node, h.Datacenter, h.Role(), h.Key, i >= len(r.Hosts)})
		}
	}
	slices.SortStableFunc(out.Hosts, func(a, b Listed) int {
		return cmp.Or(cmp.Compare(a.Datacenter, b.Datacenter), cmp.Compare(a.Node, b.Node))
	})
	return out
}
