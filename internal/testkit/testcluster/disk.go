package testcluster

import (
	"path/filepath"
	"sync"
	"time"

	"berth/internal/datadir/disk"
)

// slowSync is how long an fsync takes on a slow disk.
const slowSync = 300 * time.Millisecond

var disks sync.Map // *Node by data directory

func init() {
	disk.SimulateSync = func(raftDir string) {
		if n, ok := disks.Load(filepath.Dir(raftDir)); ok && n.(*Node).slowDisks.Load() > 0 {
			time.Sleep(slowSync)
		}
	}
}

// mountDisk runs at each start, because Kill gives a node another directory.
func (c *Cluster) mountDisk(n *Node) {
	dir := n.cfg.DataDir
	disks.Store(dir, n)
	c.t.Cleanup(func() { disks.Delete(dir) })
}

// SlowDisk makes each write of a server's raft entries, term or vote take 300 ms, also after a restart. It needs Options.Disk.
func (c *Cluster) SlowDisk(i int) (mend func()) {
	n := c.Nodes[i]
	n.slowDisks.Add(1)
	return func() { n.slowDisks.Add(-1) }
}
