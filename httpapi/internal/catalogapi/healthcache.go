package catalogapi

import (
	"sync"
	"weak"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
)

// maxCachedBytes bounds the memory of a healthCache.
const maxCachedBytes = 8 << 20

// maxCachedAnswer leaves room for the compressed form. Longer answers are streamed.
const maxCachedAnswer = maxCachedBytes/2 - 1<<16

// healthCache holds JSON answers of /v1/health/service. An answer is valid while the store returns
// the same slice of entries, and the store does so until one of them changes. So most requests need
// a look-up and a write, and many waiting readers share one answer. It is safe for concurrent use.
type healthCache struct {
	adding sync.Mutex // held while an answer is made, so that readers who wake together make it once

	mu      sync.RWMutex // guards the fields below
	answers map[healthKey]*healthAnswer
	bytes   int
}

type healthKey struct {
	service string
	passing bool
}

// healthAnswer is the JSON of entries. It never changes.
type healthAnswer struct {
	// These identify the store's slice. A strong pointer would keep removed instances, which size does not count.
	first weak.Pointer[*berth.HealthEntry]
	count int

	web.Encoded // its JSON is nil if it is longer than maxCachedAnswer
}

// find returns the answer that was made from these entries, or nil.
func (h *healthCache) find(k healthKey, entries []*berth.HealthEntry) *healthAnswer {
	h.mu.RLock()
	found := h.answers[k]
	h.mu.RUnlock()
	if found == nil || found.count != len(entries) || len(entries) == 0 || found.first.Value() != &entries[0] {
		return nil
	}
	return found
}

// add makes an answer from selected, which is a part of entries, and stores it for these entries.
func (h *healthCache) add(k healthKey, entries, selected model.HealthList) *healthAnswer {
	made := &healthAnswer{count: len(entries), Encoded: web.NewEncoded(shortJSON(selected))}
	h.mu.Lock()
	defer h.mu.Unlock()
	if old := h.answers[k]; old != nil {
		h.bytes -= old.size(k)
		delete(h.answers, k)
	}
	if len(entries) == 0 {
		return made
	}
	made.first = weak.Make(&entries[0])
	h.bytes += made.size(k)
	if h.answers == nil || h.bytes > maxCachedBytes { // too many: start again with this one
		h.answers, h.bytes = make(map[healthKey]*healthAnswer), made.size(k)
	}
	if h.bytes <= maxCachedBytes {
		h.answers[k] = made
	}
	return made
}

// shortJSON returns the JSON of entries, or nil if it is longer than maxCachedAnswer.
func shortJSON(entries model.HealthList) []byte {
	b := []byte{'['}
	for i := range entries {
		if i > 0 {
			b = append(b, ',')
		}
		if b = entries.AppendJSON(b, i); len(b) > maxCachedAnswer {
			return nil
		}
	}
	return append(b, ']')
}

// size estimates the memory of an answer, with its compressed form.
func (a *healthAnswer) size(k healthKey) int { return len(k.service) + 2*len(a.JSON) + 256 }
