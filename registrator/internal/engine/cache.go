package engine

import "sync"

const maxCached = 256

// cache holds by ID what is known about a network or an image.
type cache[T any] struct {
	mu   sync.Mutex // guards byID
	byID map[string]T
}

func (c *cache[T]) get(id string) (T, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	value, ok := c.byID[id]
	return value, ok
}

func (c *cache[T]) put(id string, value T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID == nil || len(c.byID) >= maxCached { // most of these have been removed
		c.byID = map[string]T{}
	}
	c.byID[id] = value
}
