package consensus

import (
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// A restore may begin its snapshot at the same moment as the periodic one.
func TestSnapshots_BeginAtOnce(t *testing.T) {
	d := &storage{lib: hclog.NewNullLogger()}
	d.opt.Dir = t.TempDir()
	s := &snapshots{disk: d}
	var all sync.WaitGroup
	for term := range uint64(4) {
		all.Go(func() {
			for index := range uint64(25) {
				sink, err := s.Create(1, index, term, raft.Configuration{}, 0, nil)
				if err != nil {
					t.Error(err)
					return
				}
				_ = sink.Cancel()
			}
		})
	}
	all.Wait()
}
