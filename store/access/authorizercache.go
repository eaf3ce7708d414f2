package access

import (
	"crypto/sha256"
	"sync"
	"sync/atomic"

	"berth/internal/acl"
)

// maxCachedTokens bounds the cache. The permissions of a token that does not fit are invalidated by any ACL change.
const maxCachedTokens = 20_000

// authorizerCache caches each token's permissions until an ACL object from which they were compiled changes.
type authorizerCache struct {
	changes atomic.Uint64 // how often access control has changed

	mu       sync.Mutex // guards the maps, and is held while changes grows
	byHash   map[[sha256.Size]byte]*grant
	byObject map[string]map[*grant]bool
}

// grant is the cache entry of one token.
type grant struct {
	answer
	ended chan struct{}
}

// keep returns the cached permissions of the answer's token. On a miss it returns the answer's permissions, and caches
// them unless they are stale or the cache is full.
func (c *authorizerCache) keep(a *answer) *acl.Rights {
	c.mu.Lock()
	defer c.mu.Unlock()
	if g := c.byHash[a.hash]; g != nil {
		return g.rights
	}
	if a.changes != c.changes.Load() || len(c.byHash) >= maxCachedTokens { // the change that ends them may be past
		return a.rights
	}
	if c.byHash == nil {
		c.byHash, c.byObject = map[[sha256.Size]byte]*grant{}, map[string]map[*grant]bool{}
	}
	g := &grant{*a, make(chan struct{})}
	g.rights.Ended = g.ended
	c.byHash[g.hash] = g
	for _, object := range g.objects {
		if c.byObject[object] == nil {
			c.byObject[object] = map[*grant]bool{}
		}
		c.byObject[object][g] = true
	}
	return g.rights
}

// end invalidates the permissions that were compiled from any of the objects.
func (c *authorizerCache) end(objects []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes.Add(1)
	for _, changed := range objects {
		for g := range c.byObject[changed] {
			close(g.ended)
			delete(c.byHash, g.hash)
			for _, object := range g.objects {
				if delete(c.byObject[object], g); len(c.byObject[object]) == 0 {
					delete(c.byObject, object)
				}
			}
		}
	}
}

func (c *authorizerCache) endAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changes.Add(1)
	for _, g := range c.byHash {
		close(g.ended)
	}
	c.byHash, c.byObject = nil, nil
}
