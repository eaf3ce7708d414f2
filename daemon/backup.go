package daemon

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"berth"
	"berth/daemon/internal/backup"
	"berth/daemon/internal/gcpace"
	"berth/internal/host/hostclock"
	"berth/internal/join/hostcert"
	"berth/store"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/state"
)

// backupSource is this server's own state. Each server saves its own, so that the backups outlive
// any one host.
type backupSource struct {
	store      *store.Store
	datacenter string
	inTouch    func() bool
	restores   atomic.Uint64

	// The last roster and its part of the content, because the scheduler asks every second.
	roster   *state.Roster
	ofRoster backup.Content
}

func newBackupSource(s *store.Store, datacenter string, inTouch func() bool) *backupSource {
	b := &backupSource{store: s, datacenter: datacenter, inTouch: inTouch}
	s.OnChange(func(changes []berth.Change) {
		if slices.ContainsFunc(changes, func(c berth.Change) bool { return c.All }) {
			b.restores.Add(1)
		}
	})
	return b
}

func (b *backupSource) ClusterID() string { return b.store.ClusterID() }

func (b *backupSource) Now() time.Time { return hostclock.Now(b.store.ID()) }

func (b *backupSource) Content() (backup.Content, error) {
	restores, now := b.restores.Load(), store.SnapshotState(b.store)
	if !b.current(now) {
		return backup.Content{}, backup.ErrNotCurrent
	}
	if roster := now.Roster(); roster != b.roster {
		b.roster, b.ofRoster = roster, rosterContent(roster)
	}
	content := b.ofRoster
	content.ACLIndex, content.Restores = now.ACLIndex(), restores
	return content, nil
}

func (b *backupSource) current(now *state.Reader) bool {
	if !b.inTouch() {
		return false
	}
	leads := b.store.Leader() == b.store.Addr()
	if _, err := b.store.AutopilotHealth(); err != nil && leads {
		return false // elected, but the log is not applied yet
	}
	// A backup without the roster brings no host back. A further datacenter has none while 0.3.0 leads it.
	rosterComes := leads || b.store.PrimaryDatacenter() == b.datacenter
	return now.Roster() != nil || !rosterComes || store.NewCertificates(b.store).Status().Stage != hostcert.StageEnforced
}

func rosterContent(row *state.Roster) backup.Content {
	var r hostcert.Roster
	if row == nil || json.Unmarshal(row.JSON, &r) != nil {
		return backup.Content{}
	}
	trust := sha256.Sum256(fmt.Append(nil, r.ID, r.Primary, r.Converting, r.Authorities, r.GossipKeys))
	return backup.Content{Trust: string(trust[:]), Roster: r.Serial}
}

func (b *backupSource) Save(w io.Writer, sequence int64) error {
	return store.SaveBackup(b.store, w, sequence)
}

func (*backupSource) Verify(r io.Reader) error {
	defer gcpace.Tighten()() // decoding leaves garbage for each row
	return store.VerifySnapshot(r)
}

func (*backupSource) Read(r io.Reader) (content backup.Content, err error) {
	look := func(rec state.Record) (keep bool) {
		if rec.Roster != nil { // it comes before the indexes
			content = rosterContent(rec.Roster)
		} else if rec.Index != nil && rec.Index.Kind == "acl" {
			content.ACLIndex = rec.Index.Index
		}
		return false
	}
	_, err = archive.Read(r, func(rows io.Reader, _ int64) error { return fsm.Rewrite(io.Discard, rows, 0, look, nil) })
	return content, err
}
