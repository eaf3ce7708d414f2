// Package fsm applies the raft log to the state. It is the only writer of a server's `state.Store`, and writes and
// reads snapshots of the state.
package fsm

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"berth"
	"berth/store/command"
	"berth/store/state"

	"github.com/hashicorp/raft"
)

// FSM is the state machine that raft drives. Raft calls Apply, ApplyBatch, Snapshot and Restore from one goroutine;
// State may be called from any.
type FSM struct {
	// Fatal is called when an entry cannot be applied: going on would make this server's state differ from the
	// others'. It must not return; by default it panics. Set it before raft starts.
	Fatal func(error)

	// OnClusterID gets the ID of each `command.ClusterID`, and OnVerify the state at each `command.Verify`. They may be nil. Set
	// them before raft starts.
	OnClusterID func(id string)
	OnVerify    func(*state.Reader)

	logger   *slog.Logger
	onCommit func(state.Commit)
	store    atomic.Pointer[state.Store]
	dec      command.Decoder

	replayed uint64 // index of the last entry that Replay has applied
	given    uint64 // index of the last entry that raft has passed to ApplyBatch
}

var (
	_ raft.BatchingFSM = (*FSM)(nil)
	_ raft.FSMSnapshot = (*snapshot)(nil)
)

// New returns an FSM with an empty state. onCommit, which may be nil, is called after each commit and each restore:
// see `state.New`. After a restore the commit has one change, with All set.
func New(logger *slog.Logger, onCommit func(state.Commit)) *FSM {
	f := &FSM{logger: logger, onCommit: onCommit, Fatal: func(err error) { panic(err) }}
	f.store.Store(state.New(onCommit))
	return f
}

// State returns the store of the moment. A restore replaces it and then closes its AbandonCh.
func (f *FSM) State() *state.Store { return f.store.Load() }

// Apply applies one log entry and returns a `command.Result`. It calls Fatal when the entry cannot be decoded.
func (f *FSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies log entries in one transaction. results[i] is the `command.Result` of entry i, nil when that is
// not a command or Replay has applied it.
func (f *FSM) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	if len(logs) > 0 {
		f.given = logs[len(logs)-1].Index
		if f.given <= f.replayed {
			return results
		}
	}
	tx := f.State().Begin()
	last := f.State().Index()
	for i, l := range logs {
		last = max(last, l.Index)
		if l.Type == raft.LogCommand && l.Index > f.replayed {
			results[i] = f.apply(tx, l.Index, l.Data, false)
			if f.OnVerify != nil && len(l.Data) > 0 && command.Type(l.Data[0]) == command.TypeVerify {
				tx.Commit(last) // servers group entries differently, and all need the state at this one
				f.OnVerify(f.State().Whole())
				tx = f.State().Begin()
			}
		}
	}
	tx.Commit(last)
	return results
}

// replayBatch is how many entries Replay applies in one transaction.
const replayBatch = 256

// Replay applies the entries from first to last, which must be committed, before raft starts. ApplyBatch skips them
// when raft passes them again.
func (f *FSM) Replay(logs raft.LogStore, first, last uint64) error {
	for first <= last {
		batch := make([]*raft.Log, 0, replayBatch)
		for ; first <= last && len(batch) < replayBatch; first++ {
			l := new(raft.Log)
			if err := logs.GetLog(first, l); err != nil {
				return fmt.Errorf("read log entry %d: %w", first, err)
			}
			batch = append(batch, l)
		}
		f.ApplyBatch(batch)
		f.replayed = f.given
	}
	f.given = 0
	return nil
}

func (f *FSM) apply(tx *state.Tx, idx uint64, entry []byte, member bool) command.Result {
	c, err := f.dec.Decode(entry)
	if errors.Is(err, command.ErrIgnorable) {
		f.logger.Warn("skipped a log entry of a newer version", "index", idx, "err", err)
		return command.Result{Index: idx, Ignored: true}
	}
	if err != nil {
		f.Fatal(fmt.Errorf("apply log entry %d: %w", idx, err))
		return command.Result{Index: idx, Err: err}
	}
	res := command.Result{Index: idx, OK: true}
	switch c := c.(type) {
	case *command.Catalog:
		res.Errs = tx.Catalog(idx, c.Now, c.Ops)
	case *command.KV:
		res.OK, res.Err = tx.KV(idx, c.Now, c.Op)
	case *command.Session:
		res.Err = applySession(tx, idx, c)
	case *command.Txn:
		res.Txn = tx.Txn(idx, c.Now, c.By, c.Ops)
		res.OK = len(res.Txn.Errors) == 0
	case *command.Reap:
		tx.Reap(c.Now, c.Index)
	case *command.Coordinates:
		tx.Coordinates(idx, c.Updates)
	case *command.Query:
		res.Err = applyQuery(tx, idx, c)
	case *command.Autopilot:
		res.OK = tx.Autopilot(idx, c.Config, c.CAS)
	case *command.ACL:
		applyACL(tx, idx, c, &res)
	case *command.Roster:
		tx.SetRoster(idx, state.Roster(*c))
	case *command.Pin:
		tx.Pin(idx, state.Pin(*c))
	case *command.ClusterID:
		if f.OnClusterID != nil {
			f.OnClusterID(c.ID)
		}
	case *command.Batch:
		if member {
			f.Fatal(fmt.Errorf("apply log entry %d: a batch inside a batch", idx))
		}
		res.Members = make([]command.Result, len(c.Members))
		for i, m := range c.Members {
			res.Members[i] = f.apply(tx, idx, m, true)
		}
	}
	return res
}

func applySession(tx *state.Tx, idx uint64, c *command.Session) error {
	switch c.Verb {
	case command.VerbCreate:
		return tx.SessionCreate(idx, c.Now, &c.Session)
	case command.VerbDestroy:
		tx.SessionDestroy(idx, c.Now, c.Session.ID)
		return nil
	}
	return unknownVerb("session", c.Verb)
}

func applyACL(tx *state.Tx, idx uint64, c *command.ACL, res *command.Result) {
	switch {
	case c.Op != nil:
		res.ACL, res.Err = tx.ACL(idx, c.Now, c.Op)
	case c.Bootstrap != nil:
		res.ACL, res.OK, res.Err = tx.ACLBootstrap(idx, c.Now, c.Bootstrap, c.Initial)
	case len(c.Copied) > 0:
		tx.ACLCopy(idx, c.Copied)
	case len(c.Expired) > 0:
		tx.ACLExpire(idx, c.Now, c.Expired)
	case len(c.Uses) > 0:
		tx.ACLUses(idx, c.Uses)
	case c.Forget != "":
		tx.ACLForget(idx, c.Forget)
	default:
		tx.ACLSet(idx, c.Mode, c.Source)
	}
}

func applyQuery(tx *state.Tx, idx uint64, c *command.Query) error {
	switch c.Verb {
	case command.VerbCreate:
		return tx.QuerySet(idx, &c.Query)
	case command.VerbUpdate:
		return tx.QueryUpdate(idx, &c.Query)
	case command.VerbDelete:
		tx.QueryDelete(idx, c.Query.ID)
		return nil
	}
	return unknownVerb("prepared query", c.Verb)
}

func unknownVerb(what, verb string) error {
	return berth.Rejected(fmt.Sprintf("unknown %s operation: %s", what, verb))
}
