package model

import (
	"cmp"
	"fmt"
	"strings"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/limits"
)

// InstanceIndex is a Store that finds an instance with its checks without listing the node.
type InstanceIndex interface {
	InstanceChecks(node, id string) (*berth.ServiceInstance, []*berth.Check)
}

// TagCopies adds up what a write makes of instances and their checks. The catalog copies an
// instance's tags to each of its checks, so a small request about stored ones can expand too.
type TagCopies map[instanceKey]*instanceWrite

type instanceKey struct{ node, id string }

type instanceWrite struct {
	service *berth.ServiceInstance // nil: only checks are written
	checks  map[string]bool        // by lower-case ID
}

func (t TagCopies) of(node, id string) *instanceWrite {
	key := instanceKey{strings.ToLower(node), strings.ToLower(id)}
	if t[key] == nil {
		t[key] = &instanceWrite{checks: map[string]bool{}}
	}
	return t[key]
}

// AddService notes that the write stores an instance, which may be nil.
func (t TagCopies) AddService(node string, s *berth.ServiceInstance) {
	if s != nil {
		t.of(node, cmp.Or(s.ID, s.Name)).service = s
	}
}

// AddChecks notes that the write stores checks.
func (t TagCopies) AddChecks(node string, checks ...*berth.Check) {
	for _, k := range checks {
		if k != nil && k.ServiceID != "" {
			t.of(node, k.ServiceID).checks[strings.ToLower(cmp.Or(k.CheckID, k.Name))] = true
		}
	}
}

// LimitCopies refuses the write if it takes an instance above the limits, or copies too much in all. The
// existing checks of an instance that is above them already can still be updated.
func (rules *CatalogRules) LimitCopies(t TagCopies) error {
	store := rules.cfg.Instances
	copied := 0
	for key, w := range t {
		s, written, added := w.service, len(w.checks), len(w.checks)
		var stored *berth.ServiceInstance
		var have []*berth.Check
		if store != nil {
			stored, have = store.InstanceChecks(key.node, key.id)
		}
		for _, k := range have {
			if w.checks[strings.ToLower(k.CheckID)] {
				added--
			} else if s != nil {
				written++ // it gets the new tags
			}
		}
		if s = cmp.Or(s, stored); s == nil {
			continue // the catalog refuses these checks
		}
		if w.service != nil || added > 0 {
			if err := limits.CheckInstance(s.Tags, len(have)+added); err != nil {
				return web.OverLimit(err)
			}
		}
		if copied += written * limits.TagSize(s.Tags); copied > limits.TagCopies {
			return web.OverLimit(fmt.Errorf("its checks repeat the tags of their instances, and the limit is "+
				"%d bytes in all: send several requests", limits.TagCopies))
		}
	}
	return nil
}
