package registrator

import (
	"maps"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"berth/internal/problems"
	"berth/registrator/internal/engine"
)

// projects has the containers of Compose projects, running or not. Docker answers their names only while they run, and
// otherwise forwards the query to berth, where another project may have registered the same name.
type projects struct {
	mu       sync.RWMutex                // guards what follows
	members  map[string]*projectMember   // by container ID
	byName   map[string][]*projectMember // by each of Names
	expected map[projectName]int         // how many members have the name in Expects
}

type projectName struct{ project, name string }

// projectMember is a container of a Compose project. It is stored in docker.json, and never changed.
type projectMember struct {
	Project  string
	Names    []string // under which Docker answers for it or once did, in lower case
	Networks []string // by name: a container that has never run has no network IDs
	// Expects are further names of its project: those it depends on, and those of containers that were removed in its
	// lifetime. Without the Compose file, a removed service cannot be told from one that is about to be created again.
	Expects []string `json:",omitempty"`

	running *problems.ComposeContainer // nil while it is not known to run
}

// ProjectOf returns the Compose project whose container a client means by this name, or "": its own project, or one with
// which it shares a network. byDocker reports whether Docker's resolver would answer the name for that client now.
// The name is in lower case, without a final dot. ProjectOf may be called from any goroutine. A nil Registrator knows
// no projects.
func (r *Registrator) ProjectOf(client netip.Addr, name string) (project string, byDocker bool) {
	if r == nil {
		return "", false
	}
	found, known := r.addresses.m.Load(client.Unmap())
	who, _ := found.(owner)
	var networks []string
	if bridges := r.Bridges(); bridges != nil {
		ids := strings.Fields(who.networks)
		for i := range bridges.List {
			b := &bridges.List[i]
			// Queries to a published port of the agent's container come from the gateway.
			if b.Subnet.Contains(client.Unmap()) && client.Unmap() != b.Gateway || slices.ContainsFunc(ids, b.Is) {
				networks = append(networks, b.Name)
			}
		}
	}
	p := &r.projects
	p.mu.RLock()
	defer p.mu.RUnlock()
	var clients []*projectMember
	if m := p.members[who.container]; m != nil && len(m.Networks) > 0 { // or Docker has no names for it
		clients, networks = append(clients, m), append(networks, m.Networks...)
	} else if !known {
		clients = p.mayBeStarting(networks)
	}
	isNeighbour := func(m *projectMember) bool {
		return m.running != nil && m.inOneOf(networks) && slices.Contains(m.running.Names, name)
	}
	return p.defining(name, clients, networks), slices.ContainsFunc(p.byName[name], isNeighbour)
}

// ProjectsWith returns the Compose projects for which a name, in lower case, is one of their own.
func (r *Registrator) ProjectsWith(name string) (found []string) {
	for _, m := range r.projects.all() {
		if slices.Contains(m.Names, name) || slices.Contains(m.Expects, name) {
			found = append(found, m.Project)
		}
	}
	return sortedSet(found, nil)
}

// Projects returns the Compose projects of this host, by name.
func (r *Registrator) Projects() (list []problems.ComposeProject) {
	byName := map[string]problems.ComposeProject{}
	for _, m := range r.projects.all() {
		p := byName[m.Project]
		p.Names = append(append(p.Names, m.Names...), m.Expects...)
		if m.running != nil && len(m.Networks) > 0 {
			p.Running = append(p.Running, *m.running)
		}
		byName[m.Project] = p
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		p := byName[name]
		p.Name, p.Names = name, sortedSet(p.Names, nil)
		slices.SortFunc(p.Running, func(a, b problems.ComposeContainer) int { return strings.Compare(a.Name, b.Name) })
		list = append(list, p)
	}
	return list
}

// mayBeStarting returns the containers that a query from an unknown address may be from. A program's first query is often
// faster than the inspect after its start, and at boot the engine starts containers before it answers.
func (p *projects) mayBeStarting(networks []string) (out []*projectMember) {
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
func (p *projects) defining(name string, clients []*projectMember, networks []string) string {
	for _, owner := range p.byName[name] {
		sameProject := func(c *projectMember) bool { return c.Project == owner.Project }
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

func (m *projectMember) inOneOf(networks []string) bool {
	return slices.ContainsFunc(m.Networks, func(n string) bool { return slices.Contains(networks, n) })
}

// learn takes note of an inspect, and reports whether docker.json has to be written.
func (p *projects) learn(c *engine.Container) (changed bool) {
	label := func(name string) string { return strings.ToLower(c.ComposeLabel(name)) }
	if label("project") == "" || label("service") == "" {
		return false
	}
	m := &projectMember{Project: label("project"), Names: []string{label("service")}}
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
	var old projectMember
	if known := p.members[c.ID]; known != nil {
		old = *known
	}
	old.running, m.Names, m.Expects = m.running, remember(m.Names, old.Names...), remember(m.Expects, old.Expects...)
	p.put(c.ID, m)
	return !reflect.DeepEqual(&old, m)
}

// replicaNumber ends the name that Compose gives a container.
var replicaNumber = regexp.MustCompile(`[-_]\d+$`)

// interimName begins the name that a container has while Compose recreates it.
var interimName = regexp.MustCompile(`^[0-9a-f]{12}_`)

// forget takes note of a container's removal, and reports whether docker.json has to be written.
func (p *projects) forget(id string) (changed bool) {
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
			next.Expects = remember(m.Expects, names...)
			p.put(other, &next)
		}
	}
	return true
}

// put replaces a member, or removes it if m is nil. The caller holds mu.
func (p *projects) put(id string, m *projectMember) {
	if old := p.members[id]; old != nil {
		for _, name := range old.Names {
			p.byName[name] = slices.DeleteFunc(p.byName[name], func(x *projectMember) bool { return x == old })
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
		p.members, p.byName = map[string]*projectMember{}, map[string][]*projectMember{}
		p.expected = map[projectName]int{}
	}
	p.members[id] = m
	p.countExpected(m, 1)
	for _, name := range m.Names {
		p.byName[name] = append(p.byName[name], m)
	}
}

func (p *projects) countExpected(m *projectMember, change int) {
	for _, name := range m.Expects {
		key := projectName{m.Project, name}
		if p.expected[key] += change; p.expected[key] == 0 {
			delete(p.expected, key)
		}
	}
}

// all returns the members by container ID.
func (p *projects) all() map[string]*projectMember {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return maps.Clone(p.members)
}

// restore adds the members of an earlier run.
func (p *projects) restore(saved map[string]*projectMember) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, m := range saved {
		p.put(id, m)
	}
}

const maxRemembered = 256

// remember returns a copy of list with the names that it lacks. A list that gets too long loses its middle: the first
// names are the declared and long-standing ones, and the last are the likeliest to come back.
func remember(list []string, names ...string) []string {
	list = slices.Clone(list)
	for _, name := range names {
		if !slices.Contains(list, name) {
			list = append(list, name)
		}
		if len(list) > maxRemembered {
			list = slices.Delete(list, maxRemembered/2, len(list)-maxRemembered/2)
		}
	}
	return list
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
