package snapshot

import (
	"cmp"
	"fmt"
	"io"
	"reflect"

	"berth"
	"berth/store/fsm"
	"berth/store/internal/hosttoken"
	"berth/store/state"
)

const (
	indexOfACL  = "acl" // the kind of its state.IndexRow
	maxRewrites = 3
)

// Refresh repeats the rewriting of the state if hosts' tokens have changed since Stage. Call it just before the restore.
func (s *Staged) Refresh(to Target) error {
	for rewrites := 0; ; rewrites++ {
		running := to.State().Read()
		// With an equal index, other datacenters would see no change in the restore.
		if s.trust.Equal(hosttoken.TrustOf(running, to.Datacenter)) && running.ACLIndex() != s.raised {
			return nil
		}
		if rewrites == maxRewrites {
			return berth.Rejected("hosts' tokens keep changing: restore again when no host joins or is removed")
		}
		if err := s.keepTrust(to); err != nil {
			return fmt.Errorf("restore snapshot: %w", err)
		}
	}
}

// keepTrust rewrites the state, so that it admits the same hosts as the running one. Doing that after the restore would
// let revoked tokens work in between.
func (s *Staged) keepTrust(to Target) error {
	running := to.State().Read()
	s.trust = hosttoken.TrustOf(running, to.Datacenter)
	s.raised = max(s.Index, running.Index(), running.ACLIndex()) + 1
	r := rewriting{
		hosts: s.trust.Exchange(to.Datacenter, s.Meta.Datacenter), running: running.ACLSettings(), index: s.raised,
	}
	f, err := newScratch(to.Dir)
	if err != nil {
		return err
	}
	var size int64
	if err = fsm.Rewrite(f, s.State(), r.index, r.keep, r.added); err == nil {
		size, err = f.Seek(0, io.SeekCurrent)
	}
	if err != nil || !r.changed {
		f.close()
		return err
	}
	s.file.close()
	s.file, s.Index, s.Size = f, r.index, size
	return nil
}

// rewriting is one pass over a snapshot's state.
type rewriting struct {
	hosts          *hosttoken.Exchange
	running, saved state.ACLSettings
	index          uint64 // of the result, and of its access control
	changed        bool   // else the result is of no use, and a state without ACL records must not get their index
}

func (r *rewriting) keep(rec state.Record) bool {
	switch {
	case rec.ACLSettings != nil:
		r.saved = *rec.ACLSettings
		return false
	case rec.Index != nil:
		return rec.Index.Kind != indexOfACL
	}
	kept := r.hosts.Keeps(rec)
	r.changed = r.changed || !kept
	return kept
}

// added also keeps the mode and the bootstrap: a snapshot from before either would open the cluster to anybody.
func (r *rewriting) added() []state.Record {
	records, settings := r.hosts.Added(), r.saved
	settings.Mode = cmp.Or(r.running.Mode, settings.Mode)
	settings.Bootstrapped = cmp.Or(settings.Bootstrapped, r.running.Bootstrapped)
	r.changed = r.changed || len(records) > 0 || !reflect.DeepEqual(settings, r.saved)
	return append(records,
		state.Record{ACLSettings: &settings}, state.Record{Index: &state.IndexRow{Kind: indexOfACL, Index: r.index}})
}
