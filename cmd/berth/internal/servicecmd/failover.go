package servicecmd

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/failover"
	"berth/internal/text/plain"
)

var failoverSpecs = []cli.Spec{{
	Name: "failover", Args: "[SERVICE [DATACENTER...]]",
	FlagsAfterDashes: true,
	Synopsis:         "Let a service's name fail over to other datacenters",
	Help: "`berth failover web dc2 dc3` makes web.service.consul lead to dc2, or else to dc3, while this datacenter\n" +
		"has no healthy instance. It replaces an earlier list, and applies to all hosts of this datacenter.\n" +
		"SERVICE may be a host name in proxy labels, such as wiki.example.com.\n" +
		"Without arguments, lists the failovers and where each name leads now.",
	New: func() cli.Action { return new(failoverCommand) },
}}

// failoverLeaderWait is longer than the leader waits for other datacenters.
const failoverLeaderWait = 3 * time.Second

type failoverCommand struct {
	remove bool
}

func (c *failoverCommand) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.BoolVar(&c.remove, "remove", false, "end the failover of SERVICE")
}

func (c *failoverCommand) Run(e *cli.Env, args []string) int {
	switch {
	case len(args) > 0 && strings.Trim(args[0], "./") == "":
		return e.Errorf("Error: %q is no service name; `berth catalog services` lists them", args[0])
	case c.remove && len(args) != 1:
		return e.Errorf("Error: -remove takes one service, as in `berth failover -remove web`. " +
			"To drop one datacenter, set the list again without it")
	case c.remove:
		return c.end(e, args[0])
	case len(args) == 0:
		return c.list(e)
	case len(args) == 1:
		return e.Errorf("Error: name a service and a datacenter, as in `berth failover web dc2`; " +
			"`berth failover` alone lists the failovers")
	}
	return c.set(e, args[0], args[1:])
}

func (c *failoverCommand) set(e *cli.Env, service string, datacenters []string) int {
	s, err := e.Agent.Failover().Set(e.Ctx, service, datacenters)
	if err != nil {
		return failoverError(e, "setting the failover", err)
	}
	e.Result(s)
	e.Printf("%s fails over to %s while %s has no healthy instance.",
		s.Service, strings.Join(plain.Each(s.Targets, siteHealth), ", then "), s.Local.Datacenter)
	if s.LeadsTo != "" {
		e.Printf("The name leads to %s now.", s.LeadsTo)
	} else if meant := inventory.SimilarService(e, s.Service); meant != "" {
		e.Errorf("Warning: there is no service %s; did you mean %s? `berth failover -remove %s` undoes this",
			s.Service, plain.Line(meant), plain.Operand(s.Service))
	} else {
		e.Errorf("Warning: %s leads nowhere now. If the name is wrong, `berth failover -remove %s` undoes this",
			s.Service, plain.Operand(s.Service))
	}
	return 0
}

func (c *failoverCommand) end(e *cli.Env, service string) int {
	existed, err := e.Agent.Failover().Remove(e.Ctx, service)
	switch {
	case err != nil:
		return failoverError(e, "removing the failover", err)
	case existed:
		e.Printf("%s no longer fails over.", service)
	default:
		e.Printf("%s has no failover; `berth failover` lists them.", service)
		inventory.SuggestService(e, service)
	}
	e.Result(existed)
	return 0
}

func (c *failoverCommand) list(e *cli.Env) int {
	ctx, cancel := context.WithTimeout(e.Ctx, failoverLeaderWait)
	defer cancel()
	filtered, warn := false, e.Agent.Warn
	e.Agent.Warn = func(text string) {
		filtered = filtered || text == client.WarningFiltered
		warn(text)
	}
	all, err := e.Agent.Failover().List(ctx)
	if err != nil { // the agent may not have noticed yet that its leader is gone
		all, err = e.Agent.Stale().Failover().List(e.Ctx)
	}
	switch {
	case err != nil:
		return failoverError(e, "listing the failovers", err)
	case e.WantsJSON():
		return e.Show(all, "")
	case len(all) == 0 && (filtered || e.Agent.Hidden.Load()):
		return e.Nothing("No failovers are visible: each needs service:read on its service.")
	case len(all) == 0:
		return e.Nothing("No failovers. Set one with `berth failover SERVICE DATACENTER`.")
	}
	rows := [][]string{{"Service", "Here", "Fails over to", "Leads to"}}
	var failures []string
	for _, s := range all {
		for _, site := range s.Targets {
			if site.Error != "" {
				failures = append(failures, site.Datacenter+" cannot be asked now: "+site.Error)
			}
		}
		targets := strings.Join(plain.Each(s.Targets, siteHealth), ", ")
		rows = append(rows, []string{s.Service, siteHealth(s.Local), targets, cmp.Or(s.LeadsTo, "nothing")})
	}
	e.Table(rows)
	slices.Sort(failures)
	for _, text := range slices.Compact(failures) {
		e.Errorf("Warning: %s", text)
	}
	return 0
}

func siteHealth(s failover.Site) string {
	if s.Error != "" {
		return s.Datacenter + " (unknown)"
	}
	return fmt.Sprintf("%s (%d healthy)", s.Datacenter, s.Healthy)
}

func failoverError(e *cli.Env, doing string, err error) int {
	if client.HasStatus(err, http.StatusNotFound) {
		return e.Errorf("Error %s: this agent or the leader is too old for failovers. "+
			"Upgrade them to berth 0.3.0 or later; `berth members` shows the versions", doing)
	}
	return e.Errorf("Error %s: %v", doing, err)
}
