package state

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"berth"
)

// Record is one row of a snapshot: exactly one member is set.
type Record struct {
	Node       *berth.Node            `codec:",omitempty"`
	Service    *berth.ServiceInstance `codec:",omitempty"`
	Check      *berth.Check           `codec:",omitempty"`
	Session    *berth.Session         `codec:",omitempty"`
	KV         *berth.KVEntry         `codec:",omitempty"`
	Tombstone  *Tombstone             `codec:",omitempty"`
	LockDelay  *LockDelay             `codec:",omitempty"`
	Coordinate *berth.NodeCoordinate  `codec:",omitempty"`
	Query      *berth.PreparedQuery   `codec:",omitempty"`
	Autopilot  *berth.AutopilotConfig `codec:",omitempty"`
	History    *berth.HistoryEntry    `codec:",omitempty"`
	Roster     *Roster                `codec:",omitempty"`
	Pin        *Pin                   `codec:",omitempty"`

	Policy      *berth.ACLPolicy `codec:",omitempty"`
	Role        *berth.ACLRole   `codec:",omitempty"`
	Token       *berth.ACLToken  `codec:",omitempty"`
	ACLSettings *ACLSettings     `codec:",omitempty"`
	ACLUse      *berth.ACLUse    `codec:",omitempty"`

	Index *IndexRow `codec:",omitempty"`
}

// delta returns the row as replicas get it. It is empty for other rows.
func (r *Record) delta() Delta {
	return Delta{
		Node: r.Node, Service: r.Service, Check: r.Check,
		Policy: r.Policy, Role: r.Role, Token: r.Token, ACLSettings: r.ACLSettings,
	}
}

// Tombstone has the index at which a key, or all keys with a prefix, were deleted. Without it the index of a list
// of keys would fall when its newest key is deleted.
type Tombstone struct {
	Key   string
	Index uint64
}

// LockDelay is the time, in Unix nanoseconds, until which a key cannot be locked.
type LockDelay struct {
	Key   string
	Until int64
}

// IndexRow is the index of a service or a node, with its name in lower case in Of, or one of globals, with an
// empty Of.
type IndexRow struct {
	Kind  string
	Of    string `codec:",omitempty"`
	Index uint64
}

// Kinds of an IndexRow with Of; `globals.members` has the others.
const (
	indexOfService = "service"
	indexOfNode    = "node"
)

// Records yields all rows of all tables, in the order in which a Loader takes them.
func (r *Reader) Records() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		_ = catalogRecords(r, yield) && otherRecords(r, yield) && aclRecords(r, yield, false) &&
			records(r, tableACLUses, yield, func(u *berth.ACLUse) Record { return Record{ACLUse: u} }) && indexRecords(r, yield, false)
	}
}

// CatalogRecords yields the rows that a replica has, with their indexes, in the order in which a Loader takes them: nodes,
// services and checks, and those of access control without any SecretID.
func (r *Reader) CatalogRecords() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		_ = catalogRecords(r, yield) && aclRecords(r, yield, true) && indexRecords(r, yield, true)
	}
}

func catalogRecords(r *Reader, yield func(Record) bool) bool {
	return records(r, tableNodes, yield, func(n *berth.Node) Record { return Record{Node: n} }) &&
		records(r, tableServices, yield, func(s *berth.ServiceInstance) Record { return Record{Service: s} }) &&
		records(r, tableChecks, yield, func(c *berth.Check) Record { return Record{Check: c} })
}

func otherRecords(r *Reader, yield func(Record) bool) bool {
	return records(r, tableSessions, yield, func(s *berth.Session) Record { return Record{Session: s} }) &&
		records(r, tableKV, yield, func(e *berth.KVEntry) Record { return Record{KV: e} }) &&
		records(r, tableTombstones, yield, func(t *Tombstone) Record { return Record{Tombstone: t} }) &&
		records(r, tableLockDelays, yield, func(d *LockDelay) Record { return Record{LockDelay: d} }) &&
		records(r, tableCoordinates, yield, func(c *berth.NodeCoordinate) Record { return Record{Coordinate: c} }) &&
		records(r, tableQueries, yield, func(q *preparedQuery) Record { return Record{Query: &q.PreparedQuery} }) &&
		records(r, tableAutopilot, yield, func(c *berth.AutopilotConfig) Record { return Record{Autopilot: c} }) &&
		records(r, tableRoster, yield, func(x *Roster) Record { return Record{Roster: x} }) &&
		records(r, tablePins, yield, func(p *Pin) Record { return Record{Pin: p} }) &&
		historyRecords(r, yield)
}

func historyRecords(r *Reader, yield func(Record) bool) bool {
	for _, e := range r.history(nil) {
		if !yield(Record{History: e}) {
			return false
		}
	}
	return true
}

// aclRecords yields tokens without their SecretID if hashed is set.
func aclRecords(r *Reader, yield func(Record) bool, hashed bool) bool {
	return records(r, tableACLPolicies, yield, func(p *berth.ACLPolicy) Record { return Record{Policy: p} }) &&
		records(r, tableACLRoles, yield, func(x *berth.ACLRole) Record { return Record{Role: x} }) &&
		records(r, tableACLTokens, yield, func(t *berth.ACLToken) Record {
			if hashed {
				t = public(t)
			}
			return Record{Token: t}
		}) &&
		records(r, tableACLSettings, yield, func(s *ACLSettings) Record { return Record{ACLSettings: s} })
}

func indexRecords(r *Reader, yield func(Record) bool, catalog bool) bool {
	ok := records(r, tableServiceIndex, yield, func(s *serviceRow) Record {
		return Record{Index: &IndexRow{Kind: indexOfService, Of: s.key, Index: s.Index}}
	}) && records(r, tableNodeIndex, yield, func(n *nodeRow) Record {
		return Record{Index: &IndexRow{Kind: indexOfNode, Of: n.key, Index: n.Index}}
	})
	g := *r.globals(nil)
	for _, m := range g.members() {
		ok = ok && (catalog && !m.catalog || yield(Record{Index: &IndexRow{Kind: m.kind, Index: *m.index}}))
	}
	return ok
}

// records yields the rows of a table. It returns false when yield has done so.
func records[T any](r *Reader, in table, yield func(Record) bool, wrap func(*T) Record) bool {
	for row := range each[T](r.db, nil, in, nil) {
		if !yield(wrap(row)) {
			return false
		}
	}
	return true
}

// Hash is a hash of all rows and indexes. At the same raft index all servers have the same one.
func (r *Reader) Hash() string { return hashRecords(r.Records()) }

// CatalogHash is a hash of the rows that replicas have. A replica has the same one as its server.
func (r *Reader) CatalogHash() string {
	return hashRecords(func(yield func(Record) bool) { _ = catalogRecords(r, yield) && aclRecords(r, yield, true) })
}

func hashRecords(records iter.Seq[Record]) string {
	h := sha256.New()
	handle := &codec.MsgpackHandle{WriteExt: true}
	handle.Canonical = true
	enc := codec.NewEncoder(h, handle)
	for rec := range records {
		if err := enc.Encode(rec); err != nil {
			panic(fmt.Sprintf("state: a row cannot be encoded: %v", err))
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}
