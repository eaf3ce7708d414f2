package lookups

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/host/hostclock"
)

// Host is what the API has about one agent.
type Host struct {
	Node    string
	Status  string
	Since   time.Time `json:",omitzero"`  // when recording began
	Dropped bool      `json:",omitempty"` // a row was evicted, or a query got none
	Warning string    `json:",omitempty"` // why lookups are missing
	Lookups []Lookup
}

// Values of Host.Status.
const (
	StatusOK          = "ok"
	StatusOff         = "off"
	StatusUnsupported = "unsupported"
	StatusUnreachable = "unreachable"
)

// Without returns a host whose status is the reason that it has no lookups.
func Without(node, status string) Host {
	return Host{Node: node, Status: status, Lookups: []Lookup{}, Warning: map[string]string{
		StatusOff:         "lookups are not recorded, because dns_config.record_lookups is false",
		StatusUnsupported: "lookups are not recorded, because berth is too old there",
		StatusUnreachable: "no response, so the clients there are missing",
	}[status]}
}

// Lookup sums up one client's queries for one name.
type Lookup struct {
	Service    string
	Datacenter string `json:",omitempty"` // if the name states another one
	Name       string
	Container  string `json:",omitempty"`
	Stopped    bool   `json:",omitempty"` // the container no longer runs
	Address    string
	Result     string // of the last query
	Count      uint64
	Last       time.Time
	Suggestion string `json:",omitempty"` // the service that the client probably means

	// ClientServices are the container's own. A token must be able to read them.
	ClientServices []string `json:",omitempty"`
}

// Client is the container, or else the address.
func (l Lookup) Client() string { return cmp.Or(l.Container, l.Address) }

var resultNames = [...]string{
	Answered: "ok", NoData: "no-data", Down: "no-healthy-instance", Failed: "server-failure", NotFound: "not-found",
}

// Catalog is what unknown names are compared with.
type Catalog struct {
	Services func() []string        // sorted
	Has      func(name string) bool // as a service, an alias, a node or a container
}

// entry is a copy of a client's rows for a name.
type entry struct {
	*row
	stopped    bool
	wasService bool
	suggestion string
}

// entries merges the rows that match, and leaves out the noise of search lists.
func (t *Table) entries(catalog Catalog, now int64, match func(*row) bool) (list []entry) {
	copies := t.copyRows(now, match)
	slices.SortFunc(copies, func(a, b entry) int { return cmp.Compare(b.last.Load(), a.last.Load()) })
	latest := map[rowKey]*row{}
	services := sync.OnceValue(catalog.Services)
	for _, e := range copies {
		if later := latest[e.key()]; later != nil && slices.Equal(later.Services, e.Services) {
			later.absorb(e.row)
			continue
		}
		latest[e.key()] = e.row
		unknown := !e.Exists && !e.wasService && e.result() == NotFound
		if unknown && e.Datacenter == "" && !e.Query && !catalog.Has(e.Services[0]) {
			e.suggestion = closest(e.Services[0], services())
		}
		list = append(list, e)
	}
	return slices.DeleteFunc(list, func(e entry) bool {
		return !e.Exists && (e.elsewhere || e.Short && !e.wasService && e.suggestion == "")
	})
}

func (t *Table) copyRows(now int64, match func(*row) bool) (list []entry) {
	t.mu.Lock()
	defer t.mu.Unlock()
	running := map[string]bool{"": true}
	for _, c := range t.owners {
		running[c.Name] = true
	}
	for _, r := range t.rows(func(r *row) bool { return match(r) && !r.expired(now) }) {
		e := entry{row: r.clone(), stopped: !running[r.container]}
		if !r.Exists {
			e.wasService = now-t.changed[hashService(r.Services[0])] < int64(rememberRemoved)
			e.elsewhere = e.elsewhere || !e.wasService && t.isDockers(r.Services[0])
		}
		list = append(list, e)
	}
	return list
}

// queryID matches the ID of a prepared query, which allows anyone who knows it to execute the query.
var queryID = regexp.MustCompile(`([0-9a-f]{4})[0-9a-f]{4}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

func (e entry) lookup(service string, now time.Time) Lookup {
	var labels []string
	for rest := e.name; rest[0] != 0; rest = rest[1+rest[0]:] {
		labels = append(labels, firstLabel(rest))
	}
	name := strings.Join(labels, ".")
	if e.Query {
		name = queryID.ReplaceAllString(name, "$1*")
	}
	return Lookup{
		Service: service, Datacenter: e.Datacenter, Name: name,
		Container: e.container, Stopped: e.stopped, Address: e.addr.String(), Suggestion: e.suggestion,
		Result: resultNames[e.result()], Count: e.count.Load(),
		Last: date(e.last.Load(), now),
	}
}

// date shows a time of the table on the wall clock as that is set now.
func date(at int64, now time.Time) time.Time {
	return now.Add(time.Duration(at - hostclock.Steady(now))).UTC().Truncate(time.Second)
}

// Compare orders lookups by service, client and name.
func Compare(a, b Lookup) int {
	return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.Client(), b.Client()), cmp.Compare(a.Name, b.Name))
}

// Report returns the lookups of a service and its misspellings, or with "" all.
func (t *Table) Report(node, service string, catalog Catalog, now time.Time) Host {
	if !t.On() {
		return Without(node, StatusOff)
	}
	h := Without(node, StatusOK)
	wanted := func(name string) bool { return service == "" || canonical(name) == canonical(service) }
	for _, e := range t.entries(catalog, hostclock.Steady(now), func(*row) bool { return true }) {
		for _, name := range e.Services {
			if wanted(name) || wanted(e.suggestion) {
				h.Lookups = append(h.Lookups, e.lookup(name, now))
			}
		}
	}
	slices.SortFunc(h.Lookups, Compare)
	t.mu.Lock()
	defer t.mu.Unlock()
	if h.Since, h.Dropped = date(t.since, now), t.dropped.Load(); h.Dropped {
		h.Warning = "rows were dropped at a limit of the table, so clients or names may be missing"
	}
	return h
}

// Misspelt returns the lookups of containers that keep asking for an unknown name that is close to a service's.
func (t *Table) Misspelt(catalog Catalog, now time.Time) (list []Lookup) {
	for _, e := range t.entries(catalog, hostclock.Steady(now), func(r *row) bool { return !r.Exists && r.container != "" }) {
		if e.suggestion != "" && e.attempts.ongoing(hostclock.Steady(now)) {
			list = append(list, e.lookup(e.Services[0], now))
		}
	}
	slices.SortFunc(list, Compare)
	return list
}
