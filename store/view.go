package store

import (
	"sync/atomic"
	"time"

	"berth"
	"berth/store/internal/leaderclock"
	"berth/store/internal/reads"
	"berth/store/state"
)

// View is one consistent picture of nodes, services and checks, from local memory, with how
// current it is. None of its methods blocks.
type View struct {
	state.View
	reader *state.Reader
	role   role
	clock  *leaderclock.Clock
}

// View gives the catalog of the moment; it never blocks.
func (s *Store) View() *View { return s.viewOf(s.state(), &s.view) }

// viewOf returns last while the state is unchanged.
func (s *Store) viewOf(st *state.Store, last *atomic.Pointer[View]) *View {
	r := st.Read()
	if v := last.Load(); v != nil && v.reader == r {
		return v
	}
	v := &View{View: st.View(), reader: r, role: s.router.role, clock: s.clock}
	last.Store(v)
	return v
}

// Synced is false on a client whose replica was never filled, on a server that has applied
// nothing, and for a while on one that has not heard from a leader what it lacks.
func (v *View) Synced() bool { return v.role.synced() }

// Now is the time on the leader's clock, by which the catalog dates checks.
func (v *View) Now() time.Time { return time.Unix(0, v.clock.Now()) }

// Lag is how long ago this agent last heard from a leader.
func (v *View) Lag() time.Duration { return v.role.lastContact() }

// newReader serves reads from the state of a role.
func (s *Store) newReader(of role) *reads.Reader {
	return reads.New(reads.Config{
		State: of.state, Live: s.live.state, Readable: of.readable, Now: s.clock.Now,
		Meta: func(index uint64) berth.QueryMeta { return metaOf(of, index) },
	})
}

// metaOf goes with a result; its index is never 0.
func metaOf(r role, index uint64) berth.QueryMeta {
	return berth.QueryMeta{Index: max(index, 1), LastContact: r.lastContact(), KnownLeader: r.knowsLeader()}
}
