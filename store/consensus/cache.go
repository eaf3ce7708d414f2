package consensus

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

const (
	cacheEntries = 512
	cacheBytes   = 8 << 20
)

// cachedLog keeps the newest entries in memory. Unlike raft.LogCache, it also limits their bytes.
type cachedLog struct {
	raft.LogStore

	mu     sync.RWMutex
	newest []*raft.Log // in order
	bytes  int
}

// GetLog reads an entry.
func (c *cachedLog) GetLog(index uint64, into *raft.Log) error {
	if e := c.cached(index); e != nil {
		*into = *e
		return nil
	}
	return c.LogStore.GetLog(index, into)
}

func (c *cachedLog) cached(index uint64) *raft.Log {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if len(c.newest) == 0 || index < c.newest[0].Index || index > c.newest[len(c.newest)-1].Index {
		return nil
	}
	return c.newest[index-c.newest[0].Index]
}

// StoreLog appends an entry.
func (c *cachedLog) StoreLog(e *raft.Log) error { return c.StoreLogs([]*raft.Log{e}) }

// StoreLogs appends entries. The last one is cached whatever its size, because each heartbeat reads it.
func (c *cachedLog) StoreLogs(entries []*raft.Log) error {
	if err := c.LogStore.StoreLogs(entries); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range entries {
		if n := len(c.newest); n > 0 && e.Index != c.newest[n-1].Index+1 { // a snapshot has replaced the log
			c.newest, c.bytes = nil, 0
		}
		c.newest = append(c.newest, e)
		c.bytes += len(e.Data)
	}
	for len(c.newest) > cacheEntries || len(c.newest) > 1 && c.bytes > cacheBytes {
		c.bytes -= len(c.newest[0].Data)
		c.newest[0] = nil
		c.newest = c.newest[1:]
	}
	return nil
}

// DeleteRange removes entries at one end of the log.
func (c *cachedLog) DeleteRange(low, high uint64) error {
	c.forget(low, high)
	return c.LogStore.DeleteRange(low, high)
}

// forget empties the cache if it has an entry of the range.
func (c *cachedLog) forget(low, high uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.ContainsFunc(c.newest, func(e *raft.Log) bool { return low <= e.Index && e.Index <= high }) {
		c.newest, c.bytes = nil, 0
	}
}
