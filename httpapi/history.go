package httpapi

import (
	"fmt"
	"time"

	"berth"
	"berth/internal/acl"
)

// catalogChanges answers GET /v1/catalog/changes with the history of the catalog, newest first.
func catalogChanges(c *call) (any, error) {
	f, err := historyFilter(c.form)
	if err != nil {
		return nil, err
	}
	limit, err := optionalNumber(c.form, "limit")
	if err != nil {
		return nil, err
	}
	all, err := readBy(c, c.s.cfg.Store.History, f)
	if err != nil {
		return nil, err
	}
	all = visible(c, all, func(e *berth.HistoryEntry) bool { return c.readsOn(e.Node, e.Service) })
	if limit > 0 && limit < uint64(len(all)) {
		all = all[:limit]
	}
	return withTokenNames(c, all)
}

func historyFilter(f form) (out berth.HistoryFilter, err error) {
	out.About = f.get("about")
	if out.After, err = optionalNumber(f, "after"); err != nil {
		return out, err
	}
	since := f.get("since")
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

// optionalNumber reads a parameter; 0 when it is not there.
func optionalNumber(f form, name string) (uint64, error) {
	if f.get(name) == "" {
		return 0, nil
	}
	n, err := f.number(name)
	if err != nil {
		return 0, berth.Invalid(fmt.Sprintf("Invalid %s=%q: use a whole number", name, f.get(name)))
	}
	return n, nil
}

// withTokenNames adds the present descriptions of the tokens that asked for changes: with acl:read of all, else
// of the client's own. The entries belong to the store, so those are copies.
func withTokenNames(c *call, all []*berth.HistoryEntry) ([]*berth.HistoryEntry, error) {
	out, names := make([]*berth.HistoryEntry, len(all)), map[string]string{"": ""}
	for i, e := range all {
		name, known := names[e.By]
		if !known && (e.By == c.rights.Accessor || c.rights.Off || c.rights.Allows(acl.ACL, acl.Read, "")) {
			t, _, err := c.s.cfg.Store.ACLToken(c.ctx, e.By, berth.QueryOptions{Consistency: berth.ConsistencyStale})
			if err != nil {
				return nil, err
			}
			if t != nil {
				name = t.Description
			}
			names[e.By] = name
		}
		if out[i] = e; name != "" {
			named := *e
			named.ByName = name
			out[i] = &named
		}
	}
	return out, nil
}
