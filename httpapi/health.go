package httpapi

import (
	"context"

	"berth"
)

// healthService answers GET /v1/health/service/<name>.
func healthService(c *call) (any, error) {
	passing, err := c.form.flag("passing")
	if err != nil {
		return nil, berth.Invalid("Invalid value for ?passing")
	}
	filter, err := newFilter[healthEntry](c)
	if err != nil {
		return nil, err
	}
	entries, err := readEntries(c)
	if err != nil {
		return nil, err
	}
	if c.form.get("peer") != "" {
		return healthList{}, nil // and the cached response stays
	}
	// Only entries that were neither selected nor ordered for this request can have a cached answer.
	if filter == nil && !c.partial && !c.form.has("tag") && c.opts.Near == "" && c.opts.NodeMeta == nil && !c.pretty() {
		if cached := cachedHealth(c, entries, passing); cached != nil {
			return cached, nil
		}
	}
	return selectHealth(entries, passing, filter)
}

// cachedHealth returns the answer with all entries, or with the passing ones; nil: it is too long
// to be held in memory.
func cachedHealth(c *call, entries healthList, passing bool) *healthAnswer {
	c.rest()
	cache, k := &c.s.health, healthKey{c.tail, passing}
	found := cache.find(k, entries)
	if found == nil {
		cache.adding.Lock()
		defer cache.adding.Unlock()
		if found = cache.find(k, entries); found == nil {
			selected, _ := selectHealth(entries, passing, nil) // only a filter has errors
			found = cache.add(k, entries, selected)
		}
	}
	if found.json == nil {
		return nil
	}
	return found
}

// selectHealth returns the entries that match the filter and, with passing, pass all their checks.
func selectHealth(entries healthList, passing bool, filter *filter[healthEntry]) (healthList, error) {
	if !passing && filter == nil {
		return entries, nil
	}
	out := make(healthList, 0, len(entries))
	for _, e := range entries {
		if passing && e.Status() != berth.StatusPassing {
			continue
		}
		if filter != nil {
			if ok, err := filter.match(newHealthEntry(e)); err != nil {
				return nil, err
			} else if !ok {
				continue
			}
		}
		out = append(out, e)
	}
	return out, nil
}

// healthNode answers GET /v1/health/node/<node>.
func healthNode(c *call) (any, error) {
	return checksOf(c, c.s.cfg.Store.NodeChecks)
}

// healthChecks answers GET /v1/health/checks/<service>.
func healthChecks(c *call) (any, error) {
	return checksOf(c, c.s.cfg.Store.ServiceChecks)
}

// healthState answers GET /v1/health/state/<status>.
func healthState(c *call) (any, error) {
	return checksOf(c, c.s.cfg.Store.StateChecks)
}

type checksBy func(ctx context.Context, name string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)

// checksOf answers with the checks that by finds for the name in the path.
func checksOf(c *call, by checksBy) (any, error) {
	filter, err := newFilter[berth.Check](c)
	if err != nil {
		return nil, err
	}
	checks, err := readBy(c, by, c.tail)
	if err != nil {
		return nil, err
	}
	writable := c.showsWritable() && !c.rights.Off
	checks = visible(c, checks, func(k *berth.Check) bool {
		return writable && c.writesService(k.ServiceName) || c.readsOn(k.Node, k.ServiceName)
	})
	return filter.apply(convert(checks, newCheck))
}
