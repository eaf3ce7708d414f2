package catalogapi

import (
	"fmt"
	"strings"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// Changes answers GET /v1/catalog/changes with the history of the catalog, newest first.
func (h *Handlers) Changes(c *web.Call) (any, error) {
	f, err := historyFilter(c.Form)
	if err != nil {
		return nil, err
	}
	limit, err := web.OptionalNumber(c.Form, "limit")
	if err != nil {
		return nil, err
	}
	all, err := web.ReadBy(c, h.cfg.Store.History, f)
	if err != nil {
		return nil, err
	}
	all = web.Visible(c, all, func(e *berth.HistoryEntry) bool { return c.ReadsOn(e.Node, e.Service) })
	if limit > 0 && limit < uint64(len(all)) {
		all = all[:limit]
	}
	return h.withTokenNames(c, all)
}

func historyFilter(f web.Form) (out berth.HistoryFilter, err error) {
	out.About = f.Get("about")
	if out.After, err = web.OptionalNumber(f, "after"); err != nil {
		return out, err
	}
	since := f.Get("since")
	if since == "" {
		return out, nil
	}
	if d, err := time.ParseDuration(since); err == nil && d >= 0 {
		out.Since = time.Now().Add(-d)
	} else if out.Since, err = time.Parse(time.RFC3339, since); err != nil {
		return out, berth.Invalid(fmt.Sprintf("Invalid since=%q: use a duration such as 1h30m, or a time such as 2026-12-20T07:00:00Z", since))
	}
	return out, nil
}

// withTokenNames adds the present descriptions of the tokens that asked for changes: with acl:read of all, else
// of the client's own. The entries belong to the store, so those are copies.
func (h *Handlers) withTokenNames(c *web.Call, all []*berth.HistoryEntry) ([]*berth.HistoryEntry, error) {
	out, names := make([]*berth.HistoryEntry, len(all)), map[string]string{"": ""}
	for i, e := range all {
		name, known := names[e.By]
		if !known && (e.By == c.Rights.Accessor || c.Rights.Off || c.Rights.Allows(acl.ACL, acl.Read, "")) {
			t, _, err := h.cfg.Store.ACLToken(c.Ctx, e.By, berth.QueryOptions{Consistency: berth.ConsistencyStale})
			if err != nil {
				return nil, err
			}
			if t != nil {
				name = t.Description
			}
			names[e.By] = name
		}
		out[i] = shownEntry(*e, name)
	}
	return out, nil
}

// shownEntry completes a stored entry for the API, whose clients expect a name in Container only if ServiceID has it.
func shownEntry(e berth.HistoryEntry, byName string) *berth.HistoryEntry {
	e.ByName = byName
	defaultID := strings.HasPrefix(strings.ToLower(e.ServiceID), strings.ToLower(e.Node+":"+e.Container+":"))
	if !defaultID && e.ContainerID != "" && e.Container != e.ContainerID {
		e.Container, e.ContainerName = e.ContainerID, e.Container
	}
	return &e
}
