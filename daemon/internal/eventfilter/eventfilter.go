// Package eventfilter decides which user events are addressed to a node. It has no state and does no I/O.
package eventfilter

import (
	"slices"

	"berth"
	"berth/internal/limits"
)

// Matches reports whether an event is for this node: its filters are regular expressions for the node's name and for one
// of its services by ID or name, with a tag. Each agent decides for itself, since the sender does not know which node has
// which service. An expression that does not compile matches nothing.
func Matches(e *berth.UserEvent, node string, services []*berth.ServiceInstance) bool {
	if !matcher(e.NodeFilter)(node) {
		return false
	}
	if e.ServiceFilter == "" {
		return true
	}
	service, tag := matcher(e.ServiceFilter), matcher(e.TagFilter)
	return slices.ContainsFunc(services, func(s *berth.ServiceInstance) bool {
		return service(s.ID, s.Name) && tag(s.Tags...)
	})
}

// matcher returns a function that reports whether expr matches one of texts. An empty expr always matches.
func matcher(expr string) func(texts ...string) bool {
	re, err := limits.Regexp(expr)
	return func(texts ...string) bool {
		return expr == "" || err == nil && slices.ContainsFunc(texts, re.MatchString)
	}
}
