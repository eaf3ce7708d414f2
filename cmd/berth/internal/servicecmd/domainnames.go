package servicecmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/backoff"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/domains"
	"berth/internal/failover"
	"berth/internal/proxied"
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

// showNames prints the containers' names below the domains, for people only. changed gives the hosts time for their proofs.
func showNames(e *cli.Env, list []domains.Domain, changed bool) {
	if e.Width() == 0 || e.WantsJSON() {
		return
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
	case len(names) == 0:
		e.Printf("No container has a name there.")
	default:
		names.print(e)
	}
}

func readNames(e *cli.Env, list []domains.Domain) (hostNames, error) {
	filter := fmt.Sprintf("%q in ServiceMeta or ServiceMeta[%q] matches %s",
		proxied.MetaScheme, berth.MetaNames, client.Quote(`\.( |=|$)`))
	services, err := e.Agent.Stale().Catalog().Services(e.Ctx, client.CatalogQuery{Filter: filter})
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
	if proxied.Is(x.Service.Meta) {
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
	for _, x := range slices.Concat(slices.Collect(maps.Values(n))...) {
		down := slices.ContainsFunc(x.Checks, func(c *berth.Check) bool {
			return c.CheckID == berth.DockerCheckPrefix+x.Service.ID && c.Status == berth.StatusCritical
		})
		if proxied.ProofOf(x.Service.Meta) == proxied.Pending && !down {
			return true
		}
	}
	return false
}

// print shows what the agent's DNS returns for each name, and below that why a host does not have it.
func (n hostNames) print(e *cli.Env) {
	names := slices.Sorted(maps.Keys(n))
	rows := make([][]string, len(names))
	elsewhere := make([]bool, len(names))
	failovers := sync.OnceValue(func() []failover.Status { return readFailovers(e) })
	var g errgroup.Group
	g.SetLimit(namesParallel)
	for i, name := range names {
		g.Go(func() error {
			addresses, foreign := leadsTo(e, name, n[name])
			elsewhere[i] = foreign && serviceurl.IsProxied(n[name]) && !failedOver(failovers(), name)
			rows[i] = []string{name, cmp.Or(addresses, "no address"), nameState(n[name], addresses != "", elsewhere[i])}
			return nil
		})
	}
	_ = g.Wait() // no function returns an error
	e.Table(append([][]string{{"Name", "Leads to", "State"}}, rows...))
	affected := map[string][]string{} // by the reason
	for i, name := range names {
		for _, x := range n[name] {
			why := whyNotTaken(x)
			if why == "" && elsewhere[i] && proxied.ServesAPart(x) {
				why = proxied.WhyYields(name)
			}
			if why != "" && !slices.Contains(affected[why], name) {
				affected[why] = append(affected[why], name)
			}
		}
	}
	for _, why := range slices.Sorted(maps.Keys(affected)) {
		e.Printf("")
		e.Paragraph("", plain.Line(strings.Join(affected[why], ", ")+": "+why+"."))
	}
}

func failedOver(all []failover.Status, service string) bool {
	return slices.ContainsFunc(all, func(s failover.Status) bool {
		return s.Service == service && s.FailedOver()
	})
}

// leadsTo returns the addresses of a name, each with the host whose instance has it. foreign says that one is no instance's.
func leadsTo(e *cli.Env, name string, entries []*berth.HealthEntry) (_ string, foreign bool) {
	r, err := e.Agent.Agent().Resolve(e.Ctx, "", proxied.Sample(name), "")
	if err != nil {
		return "unknown: " + err.Error(), false
	}
	var addresses []string
	for _, record := range r.Answers {
		at := func(x *berth.HealthEntry) bool { return cmp.Or(x.Service.Address, x.Node.Address) == record.Data }
		if i := slices.IndexFunc(entries, at); i >= 0 {
			addresses = append(addresses, record.Data+" ("+entries[i].Node.Name+")")
		} else if record.Type == r.Type {
			addresses, foreign = append(addresses, record.Data), true
		}
	}
	slices.Sort(addresses)
	return strings.Join(addresses, ", "), foreign
}

func nameState(entries []*berth.HealthEntry, resolves, elsewhere bool) string {
	switch claimed := len(choice.Claiming(entries)) > 0; {
	case claimed && elsewhere:
		return "left alone"
	case claimed:
		return "taken"
	case resolves && slices.ContainsFunc(entries, func(x *berth.HealthEntry) bool { return proxied.LeftAlone(x.Service.Meta) }):
		return "left alone"
	case proxied.BestProof(entries, func(*berth.HealthEntry) bool { return true }) == proxied.Pending:
		return "waiting"
	}
	return "not proven"
}

// whyNotTaken says what an instance lacks, or returns "".
func whyNotTaken(x *berth.HealthEntry) string {
	switch state, cause := (choice.Rules{}).State(x); {
	case state == choice.Up || x.Service.Meta[proxied.MetaUnproven] != "":
		return proxied.WhyUnproven(x)
	case state == choice.Drained:
		return "on " + x.Node.Name + ", it is drained"
	default:
		return "on " + x.Node.Name + ", the " + choice.Describe(cause)
	}
}
