package command

import "berth"

// Type is the first byte of a log entry.
type Type byte

// Types of commands. The numbers are in the log: never change or reuse one.
const (
	TypeBatch       Type = 1
	TypeCatalog     Type = 2
	TypeKV          Type = 3
	TypeSession     Type = 4
	TypeTxn         Type = 5
	TypeReap        Type = 6
	TypeCoordinates Type = 7
	TypeQuery       Type = 8
	TypeAutopilot   Type = 9
	TypeACL         Type = 10
	TypeClusterID   Type = 11 | Ignorable
	TypeVerify      Type = 12 | Ignorable
	TypePin         Type = 13 | Ignorable
	TypeRoster      Type = 14 | Ignorable

	// Ignorable is the bit of types that servers may skip when they do not know them.
	Ignorable Type = 0x80
)

// Verbs of Session and Query.
const (
	VerbCreate  = "create"
	VerbUpdate  = "update"
	VerbDelete  = "delete"
	VerbDestroy = "destroy"
)

// Command is one of the structs below.
type Command interface {
	// Type is the number under which the command is in the log.
	Type() Type
}

// Catalog registers and deregisters nodes, instances and checks, in order. Each op is applied or refused by itself.
type Catalog struct {
	Now int64 // leader's wall clock in Unix nanoseconds: lock-delays of sessions that end start then
	Ops []berth.CatalogOp
}

// KV is one write to the key/value store.
type KV struct {
	Now int64 // leader's wall clock in Unix nanoseconds: tells whether a lock-delay is over
	Op  berth.KVOp
}

// Session creates a session, with the ID that the proposer has chosen, or destroys one, of which only the ID is set.
type Session struct {
	Now     int64 // leader's wall clock in Unix nanoseconds
	Verb    string
	Session berth.Session
}

// Txn applies all its ops or none.
type Txn struct {
	Now int64  // leader's wall clock in Unix nanoseconds
	By  string `codec:",omitempty"` // AccessorID of the token that asked
	Ops []berth.TxnOp
}

// Reap removes the tombstones of deletions at or before Index, and the lock-delays that are over at Now.
type Reap struct {
	Now   int64 // leader's wall clock in Unix nanoseconds
	Index uint64
}

// Coordinates sets the network coordinates of nodes; those of unknown nodes are dropped.
type Coordinates struct {
	Updates []berth.NodeCoordinate
}

// Query creates, updates or deletes a prepared query; the proposer has chosen the ID.
type Query struct {
	Verb  string
	Query berth.PreparedQuery
}

// Autopilot sets the autopilot configuration; with CAS only if the stored one has the same ModifyIndex.
type Autopilot struct {
	Config berth.AutopilotConfig
	CAS    bool
}

// ACL changes access control. Now and one of the groups below it are set.
type ACL struct {
	Now int64 // leader's wall clock in Unix nanoseconds

	Op *berth.ACLOp `codec:",omitempty"` // for one object, whose new IDs the proposer has chosen

	// Bootstrap is the first management token. With Initial, the hash of a value of acl.tokens.initial_management, it is made once
	// for that value, even if there were others before.
	Bootstrap *berth.ACLToken `codec:",omitempty"`
	Initial   string          `codec:",omitempty"`

	Mode   string `codec:",omitempty"` // comes into force
	Source string `codec:",omitempty"` // datacenter that the shared objects are copied from

	Copied []berth.ACLOp `codec:",omitempty"` // objects to store or remove as the primary datacenter has them

	Expired []string `codec:",omitempty"` // tokens to remove if their time is over at Now

	Uses   []berth.ACLUse `codec:",omitempty"` // to add to the counts
	Forget string         `codec:",omitempty"` // token whose counts are removed; "*": all
}

// Batch has several encoded commands in one log entry. They are applied in order at the same index, each with its own
// result. Members must not be batches. Only berth 0.1.0 writes them.
type Batch struct {
	Members [][]byte
}

// ClusterID gives its ID to a cluster that began without one. The first one counts. It changes no row.
type ClusterID struct{ ID string }

// Verify marks the index at which the servers compare their states. It changes no row.
type Verify struct{}

// Pin sets the cluster that another datacenter's name stands for.
type Pin struct{ Datacenter, Cluster string }

// Roster replaces the list of hosts with certificates.
type Roster struct {
	Version uint64
	JSON    []byte
}

func (*Roster) Type() Type      { return TypeRoster }
func (*Pin) Type() Type         { return TypePin }
func (*ClusterID) Type() Type   { return TypeClusterID }
func (*Verify) Type() Type      { return TypeVerify }
func (*Catalog) Type() Type     { return TypeCatalog }
func (*KV) Type() Type          { return TypeKV }
func (*Session) Type() Type     { return TypeSession }
func (*Txn) Type() Type         { return TypeTxn }
func (*Reap) Type() Type        { return TypeReap }
func (*Coordinates) Type() Type { return TypeCoordinates }
func (*Query) Type() Type       { return TypeQuery }
func (*Autopilot) Type() Type   { return TypeAutopilot }
func (*ACL) Type() Type         { return TypeACL }
func (*Batch) Type() Type       { return TypeBatch }

// Result is the outcome of an applied command: the Response of a `raft.ApplyFuture`.
type Result struct {
	// Index is the log index at which the command was applied.
	Index uint64
	// Err is why the whole command was refused; then nothing was written.
	Err error
	// Errs[i] is why op i of a Catalog was refused; nil when all were applied.
	Errs []error
	// OK is false when a KV or Autopilot compare failed or a lock was not free.
	OK bool
	// Txn is the outcome of a Txn.
	Txn berth.TxnResponse
	// ACL has the object that an ACL command has written, as it is stored; for a deleted one, as it was.
	ACL berth.ACLOp
	// Members are the results of a Batch's members, in order.
	Members []Result
	// Ignored is set for an Ignorable type that this server does not know.
	Ignored bool
}
