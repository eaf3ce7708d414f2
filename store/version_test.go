package store_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

// Of writers that set one key at the same time, only the last one holds its version.
func TestTxn_ConcurrentWritersGetDistinctIndexes(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Disk: true})
		n := c.Nodes[c.WaitLeader(20*time.Second)]
		for round := range 50 {
			indexes := make([]uint64, 8)
			var writers sync.WaitGroup
			for w := range indexes {
				writers.Go(func() {
					e := berth.KVEntry{Key: "k", Value: fmt.Append(nil, round, w)}
					set := berth.TxnOp{KV: &berth.KVOp{Verb: berth.KVSet, Entry: e}}
					res, err := n.Txn(t.Context(), []berth.TxnOp{set})
					if err != nil {
						t.Error(err)
						return
					}
					indexes[w] = res.Results[0].KV.ModifyIndex
				})
			}
			writers.Wait()
			seen := map[uint64]bool{}
			for _, index := range indexes {
				seen[index] = true
			}
			testutil.Equal(t, len(seen), len(indexes))
		}
	})
}
