// Package leader has the duties of the leader, one per file. A duty reads the state and the members, and proposes commands.
package leader

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/host/hostclock"
	"berth/internal/join/hostcert"
	"berth/internal/signal"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/member"
	"berth/store/state"
)

// Config is what the duties need. All fields are required, except Autopilot, InitialToken, Admitted, HoldsACL,
// Expects, Roster, Silent and EndLease.
type Config struct {
	Log     *slog.Logger
	Self    Self
	Members func() []berth.Member // of the datacenter, as gossip has them; this server is one of them
	Raft    Raft

	State   func() *state.Store // a restore replaces it
	Propose func(context.Context, command.Command) (command.Result, error)

	// Progress asks the servers how far their logs go; those that do not answer are missing.
	Progress func(context.Context) map[string]consensus.Progress
	// Forget has gossip forget a server that has failed. It does not wait.
	Forget func(server string)
	// Admitted reports whether a server is empty or shares this cluster's history; nil: all do.
	Admitted func(member.Server) bool
	// HoldsACL names the agents that must be upgraded before access control is turned on; nil: none.
	HoldsACL func() []string
	// Expects reports whether a node is a member even if gossip has forgotten it; nil: none is.
	Expects func(node string) bool
	// Roster returns the roster in force, or nil in a cluster without one; nil: there is none.
	Roster func() *hostcert.Roster
	// Silent reports whether a node has missed this server's calls for as long as gossip allows; nil: none has.
	Silent func(node string) bool
	// EndLease ends the lock delay that the early end of a session with a lease has begun; nil: it runs out.
	EndLease func(session string, remove func(*berth.KVEntry) error) error

	Interval       time.Duration          // between two looks at all members
	ReconnectAfter time.Duration          // how long gossip remembers a failed member
	TombstoneTTL   time.Duration          // how long deleted keys hold their index
	Autopilot      *berth.AutopilotConfig // first settings of a new cluster; nil: defaults

	Primary      string // datacenter where shared objects of access control are written
	InitialToken string // secret of a management token to make
	// Shared asks the primary datacenter for its shared objects. While they still have the index, it waits for a moment, and then
	// answers with the index only.
	Shared func(ctx context.Context, index uint64) (state.ACLShared, error)
}

// Self is what this server registers for itself in addition to its tags in gossip.
type Self struct {
	Node, ID, Datacenter string
	WANAddr              string
	TaggedAddresses      map[string]string
	NodeMeta             map[string]string
}

// Leader has the duties of a server. It exists as long as the server does, but the duties run only during Run. The other methods
// may be called at any time. Except Remove, they do not wait.
type Leader struct {
	Config
	members    members
	sessions   sessions
	tombstones tombstones
	copied     copied
	pilot      atomic.Pointer[pilot] // while this server leads
	changed    signal.Broadcast      // members, the mode of access control, or the whole state
}

// New prepares the duties.
func New(c Config) *Leader {
	l := &Leader{Config: c}
	l.members = newMembers(&l.Config)
	l.sessions = newSessions(&l.Config)
	return l
}

// Run does the duties until ctx ends. Call it when this server has become the leader and has applied everything that was
// committed before.
func (l *Leader) Run(ctx context.Context) {
	l.decideFirst(ctx)
	defer l.startAutopilot(ctx)()
	var duties sync.WaitGroup
	defer duties.Wait()
	for _, duty := range []func(context.Context){
		l.members.follow, l.sessions.expire, l.removeOverdue, l.removeExpired, l.followMode, l.makeInitialToken, l.copyShared, func(ctx context.Context) { l.tombstones.remove(ctx, &l.Config) },
	} {
		duties.Go(func() { duty(ctx) })
	}
}

// Duties that wait for a change look again after lookEvery without one, and after lookRetry when something has failed.
const (
	lookEvery = 10 * time.Second
	lookRetry = 500 * time.Millisecond
)

// wallClock is the time that this server's commands get.
func (c *Config) wallClock() time.Time { return hostclock.Now(c.Self.ID) }

func (c *Config) roster() *hostcert.Roster {
	if c.Roster == nil {
		return nil
	}
	return c.Roster()
}

func (c *Config) admitted(srv member.Server) bool {
	return !c.roster().Retired(srv.ID) && (c.Admitted == nil || c.Admitted(srv))
}

// write applies catalog operations in order as one log entry.
func (c *Config) write(ctx context.Context, ops ...berth.CatalogOp) error {
	if len(ops) == 0 {
		return nil
	}
	for i := range ops {
		ops[i].Origin.Cause = berth.CauseGossip
	}
	res, err := c.Propose(ctx, &command.Catalog{Ops: ops})
	return errors.Join(append(res.Errs, err)...)
}
