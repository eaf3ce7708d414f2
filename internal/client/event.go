package client

import (
	"context"
	"net/http"

	"berth"
)

// Event has the calls for user events.
type Event struct{ c *Client }

// Event returns the calls for user events.
func (c *Client) Event() Event { return Event{c} }

// EventFilter has regular expressions for the agents that take an event. An empty one matches all.
type EventFilter struct{ Node, Service, Tag string }

// Fire sends an event to the agents of the datacenter.
func (e Event) Fire(ctx context.Context, name string, payload []byte, f EventFilter) (berth.UserEvent, error) {
	q := Query("node", f.Node, "service", f.Service, "tag", f.Tag)
	return call[berth.UserEvent](ctx, e.c, http.MethodPut, "/v1/event/fire/"+Segment(name), q, payload)
}
