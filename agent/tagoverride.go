package agent

import (
	"encoding/json"
	"slices"

	"berth"
	"berth/internal/datadir"
	"berth/internal/signal"
)

// keyTags, with a service's ID, is the key of its sentTags in the journal. Older versions keep it and ignore it.
const keyTags = "tags:"

// sentTags says which of its own tags this host has given the catalog for a service with EnableTagOverride. Other tags
// there are another client's only if they came later; else they are this host's outdated ones. The zero value is for
// a definition that the catalog has not got yet.
type sentTags struct {
	Version uint64
	Sent    bool     `json:",omitempty"`
	Tags    []string `json:",omitempty"` // of the definition
	Owner   string   `json:",omitempty"` // of the definition
	Index   uint64   `json:",omitempty"` // a row with a lower ModifyIndex is from before, as in a restored backup
}

func (t sentTags) isOf(w *wantedService) bool {
	return t.Sent && t.Owner == w.owner() && slices.Equal(t.Tags, w.row.Tags)
}

func (h *host) loadSentTags(id string, value []byte) error {
	if err := datadir.SentTags.In(h.cfg.DataDir).CheckVersion(value); err != nil {
		return err
	}
	var t sentTags
	err := json.Unmarshal(value, &t)
	h.sentTags[id] = t
	return err
}

// setSentTags notes that the catalog has the tags of w; with nil, that it lacks those of the service's definition.
func (h *host) setSentTags(id string, w *wantedService, index uint64) {
	last, known := h.sentTags[id]
	t := sentTags{Version: datadir.SentTags.Version, Index: index}
	if w != nil {
		t.Sent, t.Tags, t.Owner = true, w.row.Tags, w.owner()
	}
	if known && last.Index == index && (w == nil && !last.Sent || w != nil && last.isOf(w)) {
		return
	}
	h.sentTags[id] = t
	_ = h.registrations.Set(keyTags+id, t) // strings and numbers can be encoded
	signal.Wake(h.flush)
}

// tagsChanged notes that this host has accepted a change of the service, which the catalog's tags must not undo.
func (h *host) tagsChanged(id string, row *berth.ServiceInstance) {
	if row.EnableTagOverride {
		h.setSentTags(id, nil, h.sentTags[id].Index)
	}
}

// redefineTags notes what the definition svc, which replaces old or nil, means for the tags in the catalog.
func (h *host) redefineTags(id string, old, svc *localService) {
	sent := h.sentTags[id]
	switch {
	case old == nil && (svc.src.name != berth.SourceAPI || h.loading): // it may only have come back after a restart
	case old != nil && sent.isOf(old.want) && old.want.owner() == svc.want.owner() && slices.Equal(old.row.Tags, svc.row.Tags):
		h.setSentTags(id, svc.want, sent.Index) // it changes something else
	case old == nil || !sameService(old.row, svc.row):
		h.tagsChanged(id, svc.row)
	}
}

// tagsWritten notes that the catalog has accepted row.
func (h *host) tagsWritten(row *berth.ServiceInstance) {
	svc := h.services.get(row.ID)
	if svc == nil || svc.row != row || !row.EnableTagOverride {
		return
	}
	index := h.sentTags[row.ID].Index
	if index > 0 {
		index++
	}
	h.setSentTags(row.ID, svc.want, index)
}

// compareTags takes over the tags that others have set in r, the catalog's row of svc or nil. They may leave out
// EnableTagOverride when they write.
func (h *host) compareTags(id string, svc *localService, r *berth.ServiceInstance) {
	sent, known := h.sentTags[id]
	switch {
	case r == nil:
		h.setSentTags(id, nil, 0)
		return
	case !known: // the service is older than this record
		owner := r.Meta[berth.MetaOwner]
		sent.Sent = r.EnableTagOverride && (owner == "" || owner == svc.want.owner())
	case sameService(svc.row, r):
		sent.Sent = true
	default:
		sent.Sent = sent.isOf(svc.want) && r.ModifyIndex >= sent.Index
	}
	if !sent.Sent {
		h.setSentTags(id, nil, r.ModifyIndex)
		return
	}
	h.setSentTags(id, svc.want, r.ModifyIndex)
	if slices.Equal(svc.row.Tags, r.Tags) {
		return
	}
	row := *svc.row
	row.Tags = r.Tags
	svc.row = &row
	for cid := range h.byService.get(id) {
		h.checks.get(cid).setService(&row)
	}
	h.notify()
}

// trimSentTags forgets the services that are gone from this host and the catalog, or have lost the option.
func (h *host) trimSentTags(inCatalog idMap[*berth.ServiceInstance]) {
	for id := range h.sentTags {
		if svc := h.services.get(id); svc == nil && inCatalog.get(id) == nil || svc != nil && !svc.row.EnableTagOverride {
			delete(h.sentTags, id)
			h.registrations.Remove(keyTags + id)
			signal.Wake(h.flush)
		}
	}
}
