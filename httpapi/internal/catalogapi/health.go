package catalogapi

import (
	"context"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
	"berth/internal/wanaddr"
)

// HealthService answers GET /v1/health/service/<name>.
func (h *Handlers) HealthService(c *web.Call) (any, error) {
	passing, err := c.Form.Flag("passing")
	if err != nil {
		return nil, berth.Invalid("Invalid value for ?passing")
	}
	filter, err := web.NewFilter[apitypes.HealthEntry](c)
	if err != nil {
		return nil, err
	}
	entries, err := h.readEntries(c)
	if err != nil {
		return nil, err
	}
	if c.Form.Get("peer") != "" {
		return model.HealthList{}, nil // and the cached response stays
	}
	if view := c.Addresses(h.cfg.Datacenter); view != wanaddr.Registered {
		selected, err := selectHealth(entries, passing, filter)
		return model.HealthList(web.Convert(selected, view.Entry)), err
	}
	// Only entries that were neither selected nor ordered for this request can have a cached answer.
	if filter == nil && !c.Partial && !c.Form.Has("tag") && c.Opts.Near == "" && c.Opts.NodeMeta == nil && !c.Pretty() {
		if cached := h.cachedHealth(c, entries, passing); cached != nil {
			return cached, nil
		}
	}
	return selectHealth(entries, passing, filter)
}

// cachedHealth returns the answer with all entries, or with the passing ones; nil: it is too long
// to be held in memory.
func (h *Handlers) cachedHealth(c *web.Call, entries model.HealthList, passing bool) *web.Encoded {
	c.Rest()
	cache, k := &h.health, healthKey{c.Tail, passing}
	found := cache.find(k, entries)
	if found == nil {
		cache.adding.Lock()
		defer cache.adding.Unlock()
		if found = cache.find(k, entries); found == nil {
			selected, _ := selectHealth(entries, passing, nil) // only a filter has errors
			found = cache.add(k, entries, selected)
		}
	}
	if found.JSON == nil {
		return nil
	}
	return &found.Encoded
}

// selectHealth returns the entries that match the filter and, with passing, pass all their checks.
func selectHealth(entries model.HealthList, passing bool, filter *web.Filter[apitypes.HealthEntry]) (model.HealthList, error) {
	if !passing && filter == nil {
		return entries, nil
	}
	out := make(model.HealthList, 0, len(entries))
	for _, e := range entries {
		if passing && e.Status() != berth.StatusPassing {
			continue
		}
		if filter != nil {
			if ok, err := filter.Match(model.NewHealthEntry(e)); err != nil {
				return nil, err
			} else if !ok {
				continue
			}
		}
		out = append(out, e)
	}
	return out, nil
}

// HealthNode answers GET /v1/health/node/<node>.
func (h *Handlers) HealthNode(c *web.Call) (any, error) {
	return checksOf(c, h.cfg.Store.NodeChecks)
}

// HealthChecks answers GET /v1/health/checks/<service>.
func (h *Handlers) HealthChecks(c *web.Call) (any, error) {
	return checksOf(c, h.cfg.Store.ServiceChecks)
}

// HealthState answers GET /v1/health/state/<status>.
func (h *Handlers) HealthState(c *web.Call) (any, error) {
	return checksOf(c, h.cfg.Store.StateChecks)
}

type checksBy func(ctx context.Context, name string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)

// checksOf answers with the checks that by finds for the name in the path.
func checksOf(c *web.Call, by checksBy) (any, error) {
	filter, err := web.NewFilter[berth.Check](c)
	if err != nil {
		return nil, err
	}
	checks, err := web.ReadBy(c, by, c.Tail)
	if err != nil {
		return nil, err
	}
	writable := model.ShowsWritable(c) && !c.Rights.Off
	checks = web.Visible(c, checks, func(k *berth.Check) bool {
		return writable && c.WritesService(k.ServiceName) || c.ReadsOn(k.Node, k.ServiceName)
	})
	return filter.Apply(web.Convert(checks, model.NewCheck))
}
