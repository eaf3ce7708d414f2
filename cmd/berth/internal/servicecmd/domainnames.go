package servicecmd

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/backoff"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/domains"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

const (
	namesPoll     = time.Second
	namesPolls    = 10              // before `domain add` shows what it has
	namesParallel = 16              // lookups, which may wait for an upstream
	lostLookups   = 3 * time.Second // for all of them, before `domain remove` goes by the catalog
)

// hostNames has the instances that have or propose each name.
type hostNames map[string][]*berth.HealthEntry

// showNames prints the names below the domains for people, and returns them for JSON. changed gives the hosts time for their proofs.
func showNames(e *cli.Env, list []domains.Domain, changed bool) []listedName {
	if e.Width() == 0 && !e.WantsJSON() {
		return nil
	}
	names, err := readNames(e, list)
	for i := 0; changed && err == nil && i < namesPolls && backoff.Sleep(e.Ctx, namesPoll) == nil; i++ {
		before := len(names)
		names, err = readNames(e, list)
		changed = len(names) != before || names.awaitProof()
	}
	e.Printf("")
	switch {
	case err != nil:
		e.Errorf("Warning: the names cannot be listed: %v", err)
		return nil
	case len(names) == 0:
		e.Printf("No container has a name there.")
		return []listedName{}
	}
	return names.print(e)
}

// namesThatNeed returns the names in DNS that no other domain allows. Of registrator.allow_hosts it knows only the default.
func namesThatNeed(e *cli.Env, domain string) (lost []string) {
	others, _ := e.Agent.Stale().Domains().List(e.Ctx) // a domain can be removed without this hint
	others = slices.DeleteFunc(others, func(d domains.Domain) bool { return d.Name == domain })
	names, _ := readNames(e, []domains.Domain{{Name: domain}})
	maps.DeleteFunc(names, func(name string, entries []*berth.HealthEntry) bool {
		if serviceurl.IsHostName(entries[0]) {
			return domains.Proxied(others, name)
		}
		return domains.Allows(others, domains.Shared, name)
	})
	hurried := *e
	var cancel context.CancelFunc
	hurried.Ctx, cancel = context.WithTimeout(e.Ctx, lostLookups)
	defer cancel()
	for _, x := range names.resolve(&hurried) {
		live := len(x.Answers) > 0 && x.leftAlone == ""
		if x.err != nil {
			live = len(choice.Claiming(names[x.name])) > 0
		}
		if live || !serviceurl.IsHostName(names[x.name][0]) {
			lost = append(lost, x.name)
		}
	}
	return lost
}

func readNames(e *cli.Env, list []domains.Domain) (hostNames, error) {
	services, err := e.Agent.Stale().Catalog().Services(e.Ctx, client.WithHostNames)
	if err != nil {
		return nil, err
	}
	names := hostNames{}
	for _, service := range slices.Sorted(maps.Keys(services)) {
		entries, err := e.Agent.Stale().Health().Service(e.Ctx, service, client.CatalogQuery{})
		if err != nil {
			return nil, err
		}
		for _, x := range entries {
			names.add(x)
		}
	}
	maps.DeleteFunc(names, func(name string, _ []*berth.HealthEntry) bool {
		return !slices.ContainsFunc(list, func(d domains.Domain) bool { return d.Has(name) })
	})
	return names, nil
}

func (n hostNames) add(x *berth.HealthEntry) {
	if serviceurl.IsHostName(x) {
		n[x.Service.Name] = append(n[x.Service.Name], x)
		return
	}
	for name := range x.Service.DNSNames() {
		if name, complete := strings.CutSuffix(name, "."); complete {
			n[name] = append(n[name], x)
		}
	}
}

// awaitProof reports whether a host is about to ask its proxy. It does not for a container that is stopped or unhealthy.
func (n hostNames) awaitProof() bool {
	for _, entries := range n {
		for i, a := range (choice.Rules{}).Assess(entries) {
			down := slices.ContainsFunc(entries[i].Checks, func(c *berth.Check) bool {
				return c.CheckID == berth.DockerCheckPrefix+entries[i].Service.ID && c.Status == berth.StatusCritical
			})
			if a.Pending && !down {
				return true
			}
		}
	}
	return false
}

// resolvedName is what the agent's DNS returns for a name.
type resolvedName struct {
	berth.Resolution
	err       error
	name      string
	leftAlone string // why it keeps an address that it has elsewhere
}

// resolve looks up all names, and returns them sorted.
func (n hostNames) resolve(e *cli.Env) []resolvedName {
	all, failovers := make([]resolvedName, len(n)), inventory.Failovers(e)
	var g errgroup.Group
	g.SetLimit(namesParallel)
	for i, name := range slices.Sorted(maps.Keys(n)) {
		g.Go(func() error {
			r, err := inventory.Resolve(e, name)
			all[i] = resolvedName{r, err, name, inventory.WhyLeftAlone(e, r, name, n[name], failovers)}
			return nil
		})
	}
	_ = g.Wait() // no function returns an error
	return all
}

// print shows what the agent's DNS returns for each name, and below that why a host does not have it.
func (n hostNames) print(e *cli.Env) (listed []listedName) {
	rows := [][]string{{"Name", "Leads to", "State"}}
	affected := map[string][]string{} // by the reason
	for _, x := range n.resolve(e) {
		entries := n[x.name]
		state := nameState(entries, x.leftAlone != "")
		rows = append(rows, []string{x.name, leadsTo(x.Resolution, x.err, entries), state})
		listed = append(listed, listedName{x.name, state})
		for k, a := range (choice.Rules{}).Assess(entries) {
			why := cmp.Or(whyNotTaken(entries[k].Node.Name, a), x.leftAlone)
			if why != "" && !slices.Contains(affected[why], x.name) {
				affected[why] = append(affected[why], x.name)
			}
		}
	}
	e.Table(rows)
	for _, why := range slices.Sorted(maps.Keys(affected)) {
		e.Printf("")
		e.Paragraph("", plain.Line(strings.Join(affected[why], ", ")+": "+why+"."))
	}
	return listed
}

// leadsTo returns the addresses of a response, each with the host whose instance has it.
func leadsTo(r berth.Resolution, err error, entries []*berth.HealthEntry) string {
	if err != nil {
		return "unknown: " + err.Error()
	}
	var addresses []string
	for _, record := range r.Answers {
		if node := inventory.HostAt(entries, record.Data); node != "" {
			addresses = append(addresses, record.Data+" ("+node+")")
		} else if record.Type == r.Type {
			addresses = append(addresses, record.Data)
		}
	}
	slices.Sort(addresses)
	return cmp.Or(strings.Join(addresses, ", "), "no address")
}

func nameState(entries []*berth.HealthEntry, leftAlone bool) string {
	assessed := (choice.Rules{}).Assess(entries)
	asked := func(a choice.Assessment) bool { return !a.Pending }
	broken := func(a choice.Assessment) bool { return a.Lapsed && a.Verdict == choice.Chosen }
	switch {
	case !slices.ContainsFunc(assessed, asked):
		return "waiting"
	case leftAlone:
		return "left alone"
	case slices.ContainsFunc(assessed, broken):
		return "broken"
	case len(choice.Claiming(entries)) > 0:
		return "taken"
	}
	return "not proven"
}

// whyNotTaken says what the instance of a node lacks, or returns "".
func whyNotTaken(node string, a choice.Assessment) string {
	switch failedProof := a.Unproven != "" && !a.Pending; {
	case a.State == choice.Up || failedProof:
		return a.Unproven
	case a.State == choice.Drained:
		return "on " + node + ", it is drained"
	default:
		return "on " + node + ", the " + choice.Describe(a.Cause)
	}
}
