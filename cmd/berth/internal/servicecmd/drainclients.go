package servicecmd

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/lookups"
	"berth/internal/text/plain"
)

// drainLookupsWait is how long a drain waits for the hosts' lookups. Drains are often urgent, and a host is often down.
const drainLookupsWait = 500 * time.Millisecond

// nameClients says who has looked the services up. It writes to stderr, because scripts read stdout. The drain does
// not depend on it, so errors are dropped; and it says nothing without a client, which would read as "unused".
func nameClients(e *cli.Env, services []string) {
	ctx, cancel := context.WithTimeout(e.Ctx, 2*drainLookupsWait)
	defer cancel()
	quiet := e.Agent.Stale()
	var filtered atomic.Bool
	quiet.Warn = func(text string) { filtered.CompareAndSwap(false, text == client.WarningFiltered) }
	hosts := make([][]lookups.Host, len(services))
	var g errgroup.Group
	g.SetLimit(8)
	for i, service := range services {
		g.Go(func() (err error) {
			hosts[i], err = quiet.Catalog().Lookups(ctx, service, drainLookupsWait)
			return err
		})
	}
	_ = g.Wait()
	for i, service := range services {
		clients := affectedClients(hosts[i])
		if len(clients) > 0 {
			e.Errorf("%s: looked up by %s; see `berth lookups %s`",
				plain.Line(service), plain.Some(clients, 10, plain.Line), plain.Operand(service))
		}
		gaps := lookupWarnings(hosts[i])
		if filtered.Load() && len(clients) > 0 { // a token that may only drain needs no warning at each deploy
			gaps = append(gaps, "ACLs may hide some")
		}
		if len(gaps) > 0 {
			e.Errorf("%s: the list of its clients is incomplete: %s", plain.Line(service), strings.Join(gaps, "; "))
		}
	}
}

// affectedClients leaves out stopped containers, misspellings and the names of other datacenters.
func affectedClients(hosts []lookups.Host) (clients []string) {
	for _, h := range hosts {
		for _, l := range h.Lookups {
			if !l.Stopped && l.Suggestion == "" && l.Datacenter == "" {
				clients = append(clients, l.Client()+" on "+h.Node)
			}
		}
	}
	slices.Sort(clients)
	return slices.Compact(clients)
}
