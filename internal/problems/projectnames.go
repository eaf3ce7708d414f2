package problems

import (
	"fmt"
	"slices"
	"time"
)

// ComposeProject is a Compose project on this host.
type ComposeProject struct {
	Name    string
	Names   []string           // that are its own, sorted
	Running []ComposeContainer // those that ask Docker's resolver for these names
}

// ComposeContainer is a running container of a ComposeProject.
type ComposeContainer struct {
	Name        string
	Names       []string // of the container itself, which Docker answers as long as it runs
	Started     time.Time
	DNS, Search []string // its own dns and dns_search; empty: those of the engine
}

// NameGuard is what decides whether DNS can keep a project's names from leading elsewhere.
type NameGuard struct {
	// Unguarded says why DNS cannot recognize the container's short names, and what to do; "": it can.
	Unguarded func(ComposeContainer) (why, remedy string)
	// OtherService returns the service of another application to which a short name leads, or "".
	OtherService func(name, project string) string
}

// AddProject adds a problem for each of the project's names that would lead to another application while its container
// is down. It does not wait for that, because the first request can do the harm.
func (r *Report) AddProject(node string, p ComposeProject, guard NameGuard) {
	for _, name := range p.Names {
		service := guard.OtherService(name, p.Name)
		if service == "" {
			continue
		}
		for _, c := range p.Running {
			why, remedy := guard.Unguarded(c)
			if why == "" || slices.Contains(c.Names, name) {
				continue
			}
			r.Problems = append(r.Problems, KindProjectName.New(Problem{
				Node: node, Service: service, Container: c.Name, Remedy: remedy,
				What: excerpt(fmt.Sprintf("In the Compose project %s on %s, %s can lead to another application",
					p.Name, node, name)),
				Why: excerpt(fmt.Sprintf("%s %s. While the project's own %s is down or in another network, "+
					"it gets the registered service %s", c.Name, why, name, service)),
			}, node, p.Name, name))
			break
		}
	}
}
