package httpapi

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/internal/limits"
)

// eventVersion is the version of the event format that clients see.
const eventVersion = 1

// eventFire answers PUT /v1/event/fire/<name>.
func eventFire(c *call) (any, error) {
	e := &berth.UserEvent{Name: c.tail, NodeFilter: c.form.get("node"), ServiceFilter: c.form.get("service"),
		TagFilter: c.form.get("tag"), Version: eventVersion}
	if e.TagFilter != "" && e.ServiceFilter == "" {
		return nil, berth.Rejected("Cannot provide tag filter without service filter")
	}
	for what, expr := range map[string]string{"node": e.NodeFilter, "service": e.ServiceFilter, "tag": e.TagFilter} {
		if _, err := limits.Regexp(expr); err != nil {
			return nil, berth.Rejected(fmt.Sprintf("Invalid %s filter: %v", what, err))
		}
	}
	payload, err := c.body()
	if err != nil {
		return nil, err
	}
	if len(payload) > 0 {
		e.Payload = payload
	}
	if err := c.s.cfg.Store.FireEvent(c.ctx, e); err != nil {
		return nil, err
	}
	fired := *e
	fired.LTime = 0 // gossip sets it later
	return &fired, nil
}

// eventList answers GET /v1/event/list with the events that this agent has received. The index is made
// from the ID of the last event, so a client waits for another index, not for a larger one.
func eventList(c *call) (any, error) {
	index, limit, err := c.indexAndWait()
	if err != nil {
		return nil, err
	}
	if c.form.get("wait") == "" {
		limit = c.s.cfg.MaxQueryTime
	}
	name := c.form.get("name")
	var events []*berth.UserEvent
	current := uint64(1)
	named := func(e *berth.UserEvent) bool { return name == "" || e.Name == name }
	readable := func(e *berth.UserEvent) bool { return c.reads(acl.Event, e.Name) }
	waitFor(c.ctx, limit, c.s.cfg.Store.EventsChanged, func() bool {
		events = visible(c, list(where(c.s.cfg.Store.Events(), named)), readable)
		current = 1
		if len(events) > 0 {
			current = eventIndex(events[len(events)-1].ID)
		}
		return index == 0 || current != index
	})
	if index != 0 { // the token may have been deleted, or may read less, since the request began to wait
		if err := c.resolve(); err != nil {
			return nil, err
		}
		events = visible(c, events, readable)
	}
	c.w.Header().Set("X-Consul-Index", strconv.FormatUint(current, 10))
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
