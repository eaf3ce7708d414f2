// Package projects knows the containers of Compose projects, running or not. Docker answers their names only while they
// run, and otherwise forwards the query to berth, where another project may have registered the same name.
package projects

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"berth/internal/limits"
	"berth/internal/problems"
	"berth/registrator/internal/engine"
)

// Index has the members of all projects on a host. Its zero value is empty, and its methods may be called from any goroutine.
type Index struct {
	mu       sync.RWMutex         // guards what follows
	members  map[string]*Member   // by container ID
	byName   map[string][]*Member // by each of Names
	expected map[projectName]int  // how many members have the name in Expects
}

type projectName struct{ project, name string }

// Member is a container of a Compose project. It is stored in docker.json, and never changed.
type Member struct {
	Project  string
	Names    []string // under which Docker answers for it or once did, in lower case
	Networks []string // by name: a container that has never run has no network IDs
	// Expects are further names of its project: those it depends on, and those of containers that were removed in its
	// lifetime. Without the Compose file, a removed service cannot be told from one that is about to be created again.
	Expects []string `json:",omitempty"`

	running *problems.ComposeContainer // nil while it is not known to run
}

// Client is the sender of a DNS query.
type Client struct {
	Known     bool     // its address is that of an inspected container
	Container string   // the ID of that container
	Networks  []string // the names of the bridge networks from which the query may come
}

// Of returns the project whose container a client means by a name in lower case, or "": its own project, or one with which
// it shares a network. byDocker reports whether Docker's resolver would answer the name for that client now.
func (p *Index) Of(name string, from Client) (project string, byDocker bool) {
	networks := slices.Clip(from.Networks)
	p.mu.RLock()
	defer p.mu.RUnlock()
	var clients []*Member
	if m := p.members[from.Container]; m != nil && len(m.Networks) > 0 { // or Docker has no names for it
		clients, networks = append(clients, m), append(networks, m.Networks...)
	} else if !from.Known {
		clients = p.mayBeStarting(networks)
	}
	isNeighbour := func(m *Member) bool {
		return m.running != nil && m.inOneOf(networks) && slices.Contains(m.running.Names, name)
	}
	return p.defining(name, clients, networks), slices.ContainsFunc(p.byName[name], isNeighbour)
}

// With returns the Compose projects for which a name, in lower case, is one of their own.
func (p *Index) With(name string) (found []string) {
	for _, m := range p.All() {
		if slices.Contains(m.Names, name) || slices.Contains(m.Expects, name) {
			found = append(found, m.Project)
		}
	}
	return sortedSet(found, nil)
}

// List returns the Compose projects of this host, by name.
func (p *Index) List() (list []problems.ComposeProject) {
	byName := map[string]problems.ComposeProject{}
	for _, m := range p.All() {
		project := byName[m.Project]
		project.Names = append(append(project.Names, m.Names...), m.Expects...)
		if m.running != nil && len(m.Networks) > 0 {
			project.Running = append(project.Running, *m.running)
		}
		byName[m.Project] = project
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		project := byName[name]
		project.Name, project.Names = name, sortedSet(project.Names, nil)
		slices.SortFunc(project.Running, func(a, b problems.ComposeContainer) int { return strings.Compare(a.Name, b.Name) })
		list = append(list, project)
	}
	return list
}

// mayBeStarting returns the containers that a query from an unknown address may be from. A program's first query is often
// faster than the inspect after its start, and at boot the engine starts containers before it answers.
func (p *Index) mayBeStarting(networks []string) (out []*Member) {
	if len(networks) == 0 {
		return nil
	}
	for _, m := range p.members {
		if m.running == nil && m.inOneOf(networks) {
			out = append(out, m)
		}
	}
	return out
}

// defining returns the project that has name: that of one of clients, or of a container in one of networks.
func (p *Index) defining(name string, clients []*Member, networks []string) string {
	for _, owner := range p.byName[name] {
		sameProject := func(c *Member) bool { return c.Project == owner.Project }
		if owner.inOneOf(networks) || slices.ContainsFunc(clients, sameProject) {
			return owner.Project
		}
	}
	for _, c := range clients {
		if p.expected[projectName{c.Project, name}] > 0 {
			return c.Project
		}
	}
	return ""
}

func (m *Member) inOneOf(networks []string) bool {
	return slices.ContainsFunc(m.Networks, func(n string) bool { return slices.Contains(networks, n) })
}

// Learn takes note of an inspect, and reports whether docker.json has to be written.
func (p *Index) Learn(c *engine.Container) (changed bool) {
	label := func(name string) string { return strings.ToLower(c.ComposeLabel(name)) }
	if label("project") == "" || label("service") == "" {
		return false
	}
	m := &Member{Project: label("project"), Names: []string{label("service")}}
	if label("oneoff") != "true" { // whose name is random
		m.Names = sortedSet(m.Names, c.Aliases)
	}
	if c.State.Up() {
		m.running = &problems.ComposeContainer{
			Name: c.Name, Names: m.Names, Started: c.Stamps.Started, DNS: c.DNS, Search: c.DNSSearch,
		}
	}
	for _, n := range c.Networks {
		if n.Name != "bridge" && n.Name != "host" && n.Name != "none" { // Docker answers no names there
			m.Networks = append(m.Networks, n.Name)
		}
	}
	for dependency := range strings.SplitSeq(label("depends_on"), ",") {
		service, _, _ := strings.Cut(dependency, ":")
		m.Expects = append(m.Expects, service)
	}
	m.Expects = sortedSet(m.Expects, c.Links)

	p.mu.Lock()
	defer p.mu.Unlock()
	var old Member
	if known := p.members[c.ID]; known != nil {
		old = *known
	}
	old.running, m.Names, m.Expects = m.running, limits.Remember(m.Names, old.Names...), limits.Remember(m.Expects, old.Expects...)
	p.put(c.ID, m)
	return !reflect.DeepEqual(&old, m)
}

// replicaNumber ends the name that Compose gives a container.
var replicaNumber = regexp.MustCompile(`[-_]\d+$`)

// interimName begins the name that a container has while Compose recreates it.
var interimName = regexp.MustCompile(`^[0-9a-f]{12}_`)

// Forget takes note of a container's removal, and reports whether docker.json has to be written.
func (p *Index) Forget(id string) (changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	gone := p.members[id]
	if gone == nil {
		return false
	}
	p.put(id, nil)
	// Each redeploy brings new numbers, so keeping these would have no end.
	names := slices.DeleteFunc(slices.Clone(gone.Names), func(name string) bool {
		return strings.HasPrefix(name, gone.Project) && replicaNumber.MatchString(name) || interimName.MatchString(name)
	})
	for other, m := range p.members {
		isNew := func(name string) bool { return !slices.Contains(m.Expects, name) }
		if m.Project == gone.Project && slices.ContainsFunc(names, isNew) {
			next := *m
			next.Expects = limits.Remember(m.Expects, names...)
			p.put(other, &next)
		}
	}
	return true
}

// put replaces a member, or removes it if m is nil. The caller holds mu.
func (p *Index) put(id string, m *Member) {
	if old := p.members[id]; old != nil {
		for _, name := range old.Names {
			p.byName[name] = slices.DeleteFunc(p.byName[name], func(x *Member) bool { return x == old })
			if len(p.byName[name]) == 0 {
				delete(p.byName, name)
			}
		}
		p.countExpected(old, -1)
	}
	if m == nil {
		delete(p.members, id)
		return
	}
	if p.members == nil {
		p.members, p.byName = map[string]*Member{}, map[string][]*Member{}
		p.expected = map[projectName]int{}
	}
	p.members[id] = m
	p.countExpected(m, 1)
	for _, name := range m.Names {
		p.byName[name] = append(p.byName[name], m)
	}
}

func (p *Index) countExpected(m *Member, change int) {
	for _, name := range m.Expects {
		key := projectName{m.Project, name}
		if p.expected[key] += change; p.expected[key] == 0 {
			delete(p.expected, key)
		}
	}
}

// All returns the members by container ID.
func (p *Index) All() map[string]*Member {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return maps.Clone(p.members)
}

// Restore adds the members of an earlier run.
func (p *Index) Restore(saved map[string]*Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, m := range saved {
		p.put(id, m)
	}
}

// sortedSet returns the names of both lists in lower case, each once, and without the empty one.
func sortedSet(a, b []string) (set []string) {
	for _, name := range slices.Concat(a, b) {
		if name != "" {
			set = append(set, strings.ToLower(name))
		}
	}
	slices.Sort(set)
	return slices.Compact(set)
}
