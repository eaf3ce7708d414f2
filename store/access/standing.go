package access

import (
	"crypto/sha256"
	"sync"
	"sync/atomic"

	"berth/internal/acl"
)

// maxStanding bounds the tokens whose rights are kept. Any change of access control ends those of further ones.
const maxStanding = 20_000

// standing keeps each token's rights until one of the objects changes that they were made of.
type standing struct {
	changes atomic.Uint64 // how often access control has changed

	mu       sync.Mutex // guards the maps, and is held while changes grows
	byHash   map[[sha256.Size]byte]*grant
	byObject map[string]map[*grant]bool
}

// grant is the rights of one token.
type grant struct {
	answer
	ended chan struct{}
}

// keep returns the rights that the token of a already has, or else those of a, which it keeps if it can.
func (s *standing) keep(a *answer) *acl.Rights {
	s.mu.Lock()
	defer s.mu.Unlock()
	if g := s.byHash[a.hash]; g != nil {
		return g.rights
	}
	if a.changes != s.changes.Load() || len(s.byHash) >= maxStanding { // the change that ends them may be past
		return a.rights
	}
	if s.byHash == nil {
		s.byHash, s.byObject = map[[sha256.Size]byte]*grant{}, map[string]map[*grant]bool{}
	}
	g := &grant{*a, make(chan struct{})}
	g.rights.Ended = g.ended
	s.byHash[g.hash] = g
	for _, object := range g.objects {
		if s.byObject[object] == nil {
			s.byObject[object] = map[*grant]bool{}
		}
		s.byObject[object][g] = true
	}
	return g.rights
}

// end ends the rights that were made of one of the objects.
func (s *standing) end(objects []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes.Add(1)
	for _, changed := range objects {
		for g := range s.byObject[changed] {
			close(g.ended)
			delete(s.byHash, g.hash)
			for _, object := range g.objects {
				if delete(s.byObject[object], g); len(s.byObject[object]) == 0 {
					delete(s.byObject, object)
				}
			}
		}
	}
}

func (s *standing) endAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes.Add(1)
	for _, g := range s.byHash {
		close(g.ended)
	}
	s.byHash, s.byObject = nil, nil
}
