package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth/internal/client"
	"berth/internal/failover"
	"berth/internal/text/plain"
)

var failoverSpecs = []spec{{
	name: "failover", args: "[SERVICE [DATACENTER...]]",
	flagsAfterDashes: true,
	synopsis:         "Let a service's name fail over to other datacenters",
	help: "`berth failover web dc2 dc3` makes web.service.consul lead to dc2, or else to dc3, while this datacenter\n" +
		"has no healthy instance. It replaces an earlier list, and applies to all hosts of this datacenter.\n" +
		"Without arguments, lists the failovers and where each name leads now.",
	make: func() action { return new(failoverCommand) },
}}

// failoverLeaderWait is longer than the leader waits for other datacenters.
const failoverLeaderWait = 3 * time.Second

type failoverCommand struct {
	remove bool
}

func (c *failoverCommand) flags(f *flagSet) {
	f.server()
	f.formats()
	f.BoolVar(&c.remove, "remove", false, "end the failover of SERVICE")
}

func (c *failoverCommand) run(e *env, args []string) int {
	switch {
	case len(args) > 0 && strings.Trim(args[0], "./") == "":
		return e.errorf("Error: %q is no service name; `berth catalog services` lists them", args[0])
	case c.remove && len(args) != 1:
		return e.errorf("Error: -remove takes one service, as in `berth failover -remove web`. " +
			"To drop one datacenter, set the list again without it")
	case c.remove:
		return c.end(e, args[0])
	case len(args) == 0:
		return c.list(e)
	case len(args) == 1:
		return e.errorf("Error: name a service and a datacenter, as in `berth failover web dc2`; " +
			"`berth failover` alone lists the failovers")
	}
	return c.set(e, args[0], args[1:])
}

func (c *failoverCommand) set(e *env, service string, datacenters []string) int {
	var s failover.Status
	body := struct{ Datacenters []string }{datacenters}
	if err := e.agent.Put(e.ctx, "/v1/failover/"+client.Segment(service), nil, body, &s); err != nil {
		return failoverError(e, "setting the failover", err)
	}
	e.result(s)
	e.printf("%s fails over to %s while %s has no healthy instance.",
		s.Service, strings.Join(plain.Each(s.Targets, siteHealth), ", then "), s.Local.Datacenter)
	if s.LeadsTo != "" {
		e.printf("The name leads to %s now.", s.LeadsTo)
	} else if meant := similarService(e, s.Service); meant != "" {
		e.errorf("Warning: there is no service %s; did you mean %s? `berth failover -remove %s` undoes this",
			s.Service, plain.Line(meant), plain.Operand(s.Service))
	} else {
		e.errorf("Warning: %s leads nowhere now. If the name is wrong, `berth failover -remove %s` undoes this",
			s.Service, plain.Operand(s.Service))
	}
	return 0
}

func (c *failoverCommand) end(e *env, service string) int {
	var existed bool
	err := e.agent.Call(e.ctx, http.MethodDelete, "/v1/failover/"+client.Segment(service), nil, nil, &existed)
	switch {
	case err != nil:
		return failoverError(e, "removing the failover", err)
	case existed:
		e.printf("%s no longer fails over.", service)
	default:
		e.printf("%s has no failover; `berth failover` lists them.", service)
		e.suggestService(service)
	}
	e.result(existed)
	return 0
}

func (c *failoverCommand) list(e *env) int {
	var all []failover.Status
	ctx, cancel := context.WithTimeout(e.ctx, failoverLeaderWait)
	defer cancel()
	filtered, warn := false, e.agent.Warn
	e.agent.Warn = func(text string) {
		filtered = filtered || text == client.WarningFiltered
		warn(text)
	}
	err := e.agent.Get(ctx, "/v1/failover", nil, &all)
	if err != nil { // the agent may not have noticed yet that its leader is gone
		err = e.agent.Get(e.ctx, "/v1/failover", client.Query("stale", "true"), &all)
	}
	switch {
	case err != nil:
		return failoverError(e, "listing the failovers", err)
	case e.wantsJSON():
		return e.show(all, "")
	case len(all) == 0 && (filtered || e.agent.Hidden.Load()):
		return e.nothing("No failovers are visible: each needs service:read on its service.")
	case len(all) == 0:
		return e.nothing("No failovers. Set one with `berth failover SERVICE DATACENTER`.")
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
	e.table(rows)
	slices.Sort(failures)
	for _, text := range slices.Compact(failures) {
		e.errorf("Warning: %s", text)
	}
	return 0
}

func siteHealth(s failover.Site) string {
	if s.Error != "" {
		return s.Datacenter + " (unknown)"
	}
	return fmt.Sprintf("%s (%d healthy)", s.Datacenter, s.Healthy)
}

func failoverError(e *env, doing string, err error) int {
	if client.HasStatus(err, http.StatusNotFound) {
		return e.errorf("Error %s: this agent or the leader is too old for failovers. "+
			"Upgrade them to berth 0.3.0 or later; `berth members` shows the versions", doing)
	}
	return e.errorf("Error %s: %v", doing, err)
}
