package notify

import (
	"slices"
	"time"

	"berth"
	"berth/internal/problems"
)

// serviceLookup returns the result of Cluster.Services, which is fetched only if a step needs it.
type serviceLookup func() (problems.ServiceStates, error)

// hostStatus has the members of gossip by name.
type hostStatus map[string]berth.MemberStatus

func (s hostStatus) hasLeft(node string) bool {
	return s[node] == berth.MemberLeft || s[node] == berth.MemberLeaving
}

// leftWithHost reports whether a problem is missing because its host has left, as a client does
// when it shuts down. For a silent host that is the repair.
func leftWithHost(e Event, status hostStatus) bool {
	if e.isGone() && slices.ContainsFunc(e.Problem.Nodes, status.hasLeft) {
		return true
	}
	return e.Problem.Kind != problems.KindHostSilent && status.hasLeft(e.Problem.Node)
}

// awaitsEnd reports whether the receiver of an event still has to be told of a recovery.
func awaitsEnd(last Event) bool {
	return last.Event == Opened || last.isGone() && time.Since(last.Time) < followUpTime
}

// closing returns the event for a problem that has left the list, with the subjects that have not recovered.
func closing(last Event, status hostStatus, services serviceLookup) (Event, error) {
	p := last.Problem
	e, names := Event{Event: Closed, Problem: p}, p.Down
	if p.IsAbsence() && status[p.Node] != berth.MemberAlive {
		e.Gone = []string{p.Node}
		return e, nil
	}
	if p.IsOutage() && p.Service != "" && !slices.Contains(names, p.Service) {
		names = append(slices.Clip(names), p.Service)
	}
	for _, name := range names {
		states, err := services()
		if states == nil {
			e.Gone = last.Gone
			return e, err
		}
		handedOver := states.Of(name).Down && last.Event == Opened // Another problem reports the service now.
		if !states.Of(name).Serves && !handedOver {
			e.Gone = append(e.Gone, name)
		}
	}
	return e, nil
}
