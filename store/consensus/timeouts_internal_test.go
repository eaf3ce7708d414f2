package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

type slowVotes struct {
	raft.StableStore
	write time.Duration
}

func (s slowVotes) SetUint64(key []byte, value uint64) error {
	time.Sleep(s.write)
	return s.StableStore.SetUint64(key, value)
}

func TestTimeouts_AllowForASlowDisk(t *testing.T) {
	for write, want := range map[time.Duration]time.Duration{
		50 * time.Millisecond:  baseLease,
		300 * time.Millisecond: 1800 * time.Millisecond,
		time.Hour:              6 * baseElection,
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &Log{opt: Options{ID: "n1"}, log: hclog.NewNullLogger()}
			l.opt.Settings = Settings{Multiplier: 1, SnapshotInterval: time.Hour}
			l.timeouts.log, l.timeouts.normal, l.timeouts.short = l.log, baseElection, baseLease
			mem := raft.NewInmemStore()
			_, transport := raft.NewInmemTransport("")
			r, err := raft.NewRaft(l.config(), new(raft.MockFSM), mem, mem, raft.NewInmemSnapshotStore(), transport)
			testutil.NoError(t, err)
			defer r.Shutdown()
			l.raft.Store(r)

			testutil.NoError(t, ballots{slowVotes{mem, write}, l}.SetUint64([]byte(keyTerm), 1))
			l.expectElection()
			testutil.Equal(t, r.ReloadableConfig().HeartbeatTimeout, baseLease)
			testutil.Equal(t, r.ReloadableConfig().ElectionTimeout, want)

			time.Sleep(shortFor + time.Second)
			testutil.Equal(t, r.ReloadableConfig().ElectionTimeout, baseElection)
		})
	}
}
