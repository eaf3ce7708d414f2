package eventapi

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/limits"
)

// eventVersion is the version of the event format that clients see.
const eventVersion = 1

// Fire answers PUT /v1/event/fire/<name>.
func (h *Handlers) Fire(c *web.Call) (any, error) {
	e := &berth.UserEvent{Name: c.Tail, NodeFilter: c.Form.Get("node"), ServiceFilter: c.Form.Get("service"),
		TagFilter: c.Form.Get("tag"), Version: eventVersion}
	if e.TagFilter != "" && e.ServiceFilter == "" {
		return nil, berth.Rejected("Cannot provide tag filter without service filter")
	}
	for what, expr := range map[string]string{"node": e.NodeFilter, "service": e.ServiceFilter, "tag": e.TagFilter} {
		if _, err := limits.Regexp(expr); err != nil {
			return nil, berth.Rejected(fmt.Sprintf("Invalid %s filter: %v", what, err))
		}
	}
	payload, err := c.Body()
	if err != nil {
		return nil, err
	}
	if len(payload) > 0 {
		e.Payload = payload
	}
	if err := h.cfg.Store.FireEvent(c.Ctx, e); err != nil {
		return nil, err
	}
	fired := *e
	fired.LTime = 0 // gossip sets it later
	return &fired, nil
}

// List answers GET /v1/event/list with the events that this agent has received. The index is made
// from the ID of the last event, so a client waits for another index, not for a larger one.
func (h *Handlers) List(c *web.Call) (any, error) {
	index, limit, err := c.IndexAndWait()
	if err != nil {
		return nil, err
	}
	if c.Form.Get("wait") == "" {
		limit = h.cfg.MaxQueryTime
	}
	name := c.Form.Get("name")
	var events []*berth.UserEvent
	current := uint64(1)
	named := func(e *berth.UserEvent) bool { return name == "" || e.Name == name }
	readable := func(e *berth.UserEvent) bool { return c.Reads(acl.Event, e.Name) }
	web.WaitFor(c.Ctx, limit, h.cfg.Store.EventsChanged, func() bool {
		events = web.Visible(c, web.List(web.Where(h.cfg.Store.Events(), named)), readable)
		current = 1
		if len(events) > 0 {
			current = eventIndex(events[len(events)-1].ID)
		}
		return index == 0 || current != index
	})
	if index != 0 { // the token may have been deleted, or may read less, since the request began to wait
		if err := c.ResolveToken(); err != nil {
			return nil, err
		}
		events = web.Visible(c, events, readable)
	}
	c.Writer.Header().Set("X-Consul-Index", strconv.FormatUint(current, 10))
	return events, nil
}

// eventIndex returns the XOR of the two halves of an event's ID, which is a UUID; never 0.
func eventIndex(id string) uint64 {
	digits := strings.ReplaceAll(id, "-", "")
	if len(digits) != 32 {
		return math.MaxInt64
	}
	high, err1 := strconv.ParseUint(digits[:16], 16, 64)
	low, err2 := strconv.ParseUint(digits[16:], 16, 64)
	if err1 != nil || err2 != nil {
		return math.MaxInt64
	}
	return max(high^low, 1)
}
