package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

var doctorSpecs = []spec{{
	name: "doctor", synopsis: "List the cluster's problems and their remedies",
	help: "The exit status is 0 without problems, 2 with problems, and 1 if the agent cannot be\n" +
		"reached. `berth host doctor` checks this host's resolver.",
	make: func() action { return new(doctorCommand) },
}}

const (
	exitProblems  = 2
	doctorTimeout = 20 * time.Second
)

type doctorCommand struct {
	dismiss string
}

func (c *doctorCommand) flags(f *flagSet) {
	f.http()
	f.datacenter("only this datacenter; empty is all")
	f.formats()
	f.StringVar(&c.dismiss, "dismiss", "", "close a crash, by its `ID` or its container's name")
}

// diagnosis is the response of one datacenter.
type diagnosis struct {
	problems []problems.Problem
	partial  bool // the token may not read everything
	err      error
}

func (c *doctorCommand) run(e *env, args []string) int {
	if len(args) > 0 {
		return e.errorf("Error: doctor takes no arguments; got %q", args)
	}
	e.agent.Warn = nil // this command says what is missing, once
	all := diagnoseAll(e)
	if all.err != nil {
		return e.errorf("Error: %v", all.err)
	}
	if c.dismiss != "" {
		return c.dismissCrash(e, all.problems)
	}
	all.problems = append(all.problems, e.firewallProblems(e.flags.Lookup("datacenter").Value.String())...)
	problems.Sort(all.problems)
	e.result(all.problems)
	printProblems(e, all.problems, time.Now())
	if all.partial {
		e.errorf("The list may be incomplete: the token lacks node:read or service:read for some names.")
	}
	switch {
	case len(all.problems) > 0:
		return exitProblems
	case all.partial && readsNoNode(e):
		return e.errorf("Error: the token may read no host, so this needs another.\n%s", client.TokenRemedy())
	}
	e.printf("No problems.")
	return 0
}

// diagnoseAll fails only for the first datacenter. Another one's silence is a problem to report.
func diagnoseAll(e *env) diagnosis {
	ctx, cancel := context.WithTimeout(e.ctx, doctorTimeout)
	defer cancel()
	all := diagnose(ctx, e.agent, "")
	if problems.HasKind(all.problems, problems.KindLeft) { // it has no cluster to read
		return diagnosis{problems: all.problems}
	}
	var names []string
	if all.err != nil || e.flags.given("datacenter") {
		return all
	}
	err := e.agent.Get(ctx, "/v1/catalog/datacenters", nil, &names) // the agent's own is first
	if err != nil && !problems.HasKind(all.problems, problems.KindNoLeader) &&
		!problems.HasKind(all.problems, problems.KindCertificate) {
		return diagnosis{err: fmt.Errorf("list the datacenters: %w", err)}
	}
	if len(names) == 0 {
		return all
	}
	own, names := names[0], names[1:]
	others := make([]diagnosis, len(names))
	var wg sync.WaitGroup
	for i, name := range names {
		wg.Go(func() { others[i] = diagnose(ctx, e.agent, name) })
	}
	wg.Wait()
	for i, d := range others {
		if d.err != nil {
			d.problems = []problems.Problem{problems.Unreachable(names[i], d.err, time.Now())}
		}
		if client.HasStatus(d.err, http.StatusForbidden) {
			d.problems[0].Remedy += fmt.Sprintf(" It takes only global tokens. If %s was founded again, "+
				"run there: berth operator federation accept %s", own, plain.Operand(own))
		}
		all.problems, all.partial = append(all.problems, d.problems...), all.partial || d.partial
	}
	return all
}

var errNoProblemList = errors.New("the agent or the leader runs a version without `berth doctor`: upgrade it")

// diagnose asks again after a failure, which a change of leader causes.
func diagnose(ctx context.Context, agent *client.Client, datacenter string) (d diagnosis) {
	ask := func() (*http.Response, error) {
		return agent.Open(ctx, http.MethodGet, "/v1/health/problems", client.Query("dc", datacenter), nil)
	}
	resp, err := ask()
	if client.HasStatus(err, http.StatusServiceUnavailable) || client.HasStatus(err, http.StatusInternalServerError) {
		resp, err = ask()
	}
	if client.HasStatus(err, http.StatusNotFound) {
		err = errNoProblemList
	}
	if err != nil {
		return diagnosis{err: err}
	}
	defer resp.Body.Close()
	d.partial = resp.Header.Get("X-Consul-Results-Filtered-By-ACLs") != ""
	d.err = json.NewDecoder(resp.Body).Decode(&d.problems)
	return d
}

func readsNoNode(e *env) bool {
	var nodes []struct{}
	return e.agent.Get(e.ctx, "/v1/catalog/nodes", nil, &nodes) != nil || len(nodes) == 0
}

func printProblems(e *env, list []problems.Problem, now time.Time) {
	for i, p := range list {
		if i > 0 {
			e.printf("")
		}
		severity := strings.ToUpper(p.Severity)
		e.say(e.stdout, plain.Line(fmt.Sprintf("%s in %s: %s", severity, p.Datacenter, p.What)), severity)
		age := max(0, now.Sub(p.Since)).Round(time.Second)
		remedy := []string{p.Remedy}
		if p.Kind == problems.KindFirewall { // a line for each command
			remedy = strings.Split(p.Remedy, "\n")
		}
		for _, row := range [][2]string{
			{"since", fmt.Sprintf("%s (%v ago)", shortTime(p.Since, now), age)},
			{"why", p.Why},
			{"down", strings.Join(p.Down, ", ")},
			{"remedy", remedy[0]},
		} {
			if row[1] != "" {
				e.paragraph(fmt.Sprintf("  %-7s ", row[0]), row[1])
			}
		}
		for _, line := range remedy[1:] {
			e.text("        " + plain.Line(line))
		}
	}
}

func (c *doctorCommand) dismissCrash(e *env, list []problems.Problem) int {
	list = slices.DeleteFunc(list, func(p problems.Problem) bool {
		return p.ID != c.dismiss && (p.Container != c.dismiss || !p.Dismissible)
	})
	if len(list) == 0 {
		return e.errorf("Error: no open crash has the ID or container %q; `berth doctor` lists them", c.dismiss)
	}
	if len(list) > 1 {
		e.result(list)
		printProblems(e, list, time.Now())
		return e.errorf("Error: several containers are called %q: give the ID of one crash", c.dismiss)
	}
	p := list[0]
	path := "/v1/health/problem/" + client.Segment(p.ID)
	if err := e.agent.Call(e.ctx, http.MethodDelete, path, client.Query("dc", p.Datacenter), nil, nil); err != nil {
		return e.errorf("Error: %v", err)
	}
	e.printf("Dismissed: %s", p.What)
	return 0
}
