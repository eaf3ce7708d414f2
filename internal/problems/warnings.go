package problems

import (
	"context"
	"slices"
	"time"

	"berth"
	"berth/internal/setting"
)

// WarningStore keeps a datacenter's dismissed warnings.
type WarningStore interface {
	DismissedWarnings() DismissedWarnings
	DismissWarning(context.Context, Problem) error
	UndismissWarning(context.Context, Problem) error
}

// DismissedWarnings are the warnings that operators have accepted. Since is the time of each dismissal.
type DismissedWarnings []Problem

// subject is what a dismissal covers. The ID alone would also cover other kinds of problems of that container or host.
type subject struct {
	id            string
	kind          Kind
	node, service string
	what          string
}

func (p Problem) subject() subject {
	s := subject{id: p.ID, kind: p.Kind, node: p.Node, service: p.Service}
	if p.Kind == KindRouteUnproven { // What counts the names, and one that is accepted must not hide the next
		s.what = excerpt(p.What)
	}
	return s
}

// matcher returns a function that reports whether a problem is dismissed. One that has become critical is not.
func (d DismissedWarnings) matcher() func(Problem) bool {
	dismissed := make(map[subject]bool, len(d))
	for _, p := range d {
		dismissed[p.subject()] = true
	}
	return func(p Problem) bool { return p.Severity == Warning && dismissed[p.subject()] }
}

// Filter removes the dismissed warnings from a list, and marks the other warnings as dismissible.
func (d DismissedWarnings) Filter(list []Problem) []Problem {
	for i, p := range list {
		list[i].Dismissible = p.Dismissible || p.Severity == Warning
	}
	return slices.DeleteFunc(list, d.matcher())
}

// FilterFindings removes a node's dismissed findings, except those that make its agent unhealthy.
func (d DismissedWarnings) FilterFindings(node string, list []Finding) []Finding {
	isDismissed := d.matcher()
	return slices.DeleteFunc(list, func(f Finding) bool {
		return !table[f.Kind].unhealthy && isDismissed(f.Kind.New(Problem{Node: node}, node))
	})
}

// HostWarning returns the warning about a node that has this ID. It need not be in the leader's list, which lacks what
// only a command on that host finds.
func HostWarning(node, id string) (Problem, bool) {
	for kind, r := range table {
		if kind == kind.Listed() && r.severity == Warning && r.topic == "" && !kind.dismissedOnHost() && kind.id(node) == id {
			return kind.New(Problem{Node: node, Dismissible: true}, node), true
		}
	}
	return Problem{}, false
}

// DismissalQuery returns the stored form of a dismissed warning.
func (p Problem) DismissalQuery() *berth.PreparedQuery {
	return setting.Dismissal.Query(berth.ServiceQuery{
		Service: p.ID + "." + string(p.Kind),
		ServiceMeta: map[string]string{
			"id": p.ID, "kind": string(p.Kind), "node": p.Node, "service": p.Service, "container": p.Container,
			"what": excerpt(p.What), "since": p.Since.UTC().Format(time.RFC3339),
		},
	})
}

// ReadDismissedWarnings reverses DismissalQuery.
func ReadDismissedWarnings(datacenter string, stored []*berth.PreparedQuery) (list DismissedWarnings) {
	for _, q := range stored {
		fields := q.Service.ServiceMeta
		since, _ := time.Parse(time.RFC3339, fields["since"]) // it is only shown
		list = append(list, Problem{
			ID: fields["id"], Kind: Kind(fields["kind"]), Severity: Warning, Datacenter: datacenter,
			Node: fields["node"], Service: fields["service"], Container: fields["container"], What: fields["what"], Since: since,
		})
	}
	return list
}
