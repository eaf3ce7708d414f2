package servicecmd

import (
	"cmp"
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
	namesPolls    = 10 // before `domain add` shows what it has
	namesParallel = 16 // lookups, which may wait for an upstream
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
func namesThatNeed(e *cli.Env, domain string) []string {
	others, _ := e.Agent.Stale().Domains().List(e.Ctx) // a domain can be removed without this hint
	others = slices.DeleteFunc(others, func(d domains.Domain) bool { return d.Name == domain })
	names, _ := readNames(e, []domains.Domain{{Name: domain}})
	return slices.DeleteFunc(slices.Sorted(maps.Keys(names)), func(name string) bool {
		if serviceurl.IsHostName(names[name][0]) {
			r, _ := inventory.Resolve(e, name)
			live := len(r.Answers) > 0 && inventory.WhyLeftAlone(e, r, name, names[name], inventory.Failovers(e)) == ""
			return !live || domains.Proxied(others, name)
		}
		return domains.Allows(others, domains.Shared, name)
	})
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

// print shows what the agent's DNS returns for each name, and below that why a host does not have it.
func (n hostNames) print(e *cli.Env) (listed []listedName) {
	names := slices.Sorted(maps.Keys(n))
	rows, leftAlone := make([][]string, len(names)), make([]string, len(names))
	failovers := inventory.Failovers(e)
	var g errgroup.Group
	g.SetLimit(namesParallel)
	for i, name := range names {
		g.Go(func() error {
			r, err := inventory.Resolve(e, name)
			leftAlone[i] = inventory.WhyLeftAlone(e, r, name, n[name], failovers)
			rows[i] = []string{name, leadsTo(r, err, n[name]), nameState(n[name], leftAlone[i] != "")}
			return nil
		})
	}
	_ = g.Wait() // no function returns an error
	e.Table(append([][]string{{"Name", "Leads to", "State"}}, rows...))
	affected := map[string][]string{} // by the reason
	for i, name := range names {
		listed = append(listed, listedName{name, rows[i][2]})
		for k, a := range (choice.Rules{}).Assess(n[name]) {
			why := cmp.Or(whyNotTaken(n[name][k].Node.Name, a), leftAlone[i])
			if why != "" && !slices.Contains(affected[why], name) {
				affected[why] = append(affected[why], name)
			}
		}
	}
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
