package diagcmd

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

var errNoDismissals = errors.New("the agent or the leader runs a version that cannot dismiss every warning: upgrade it")

// dismiss closes the problem that has this ID or container.
func dismiss(e *cli.Env, name string, all diagnosis) int {
	list := named(all.problems, name)
	if len(list) == 0 {
		list = named(withHostProblems(e, nil, e.Flags.Lookup("datacenter").Value.String(), false), name)
	}
	list = prefer(list, func(p problems.Problem) bool { return p.Dismissible })
	list = prefer(list, func(p problems.Problem) bool { return p.Kind == problems.KindCrash })
	if len(list) == 0 {
		return dismissUnlisted(e, name, all.partial)
	}
	if len(list) > 1 {
		e.Result(list)
		printProblems(e, list, time.Now())
		if list[0].ID == name {
			return e.Errorf("Error: several datacenters have the problem %s: choose one with -datacenter", name)
		}
		return e.Errorf("Error: several containers are called %q, or one has several problems: give the ID of one", name)
	}
	p := list[0]
	if p.Severity == problems.Warning && !p.Dismissible {
		return e.Errorf("Error: %v", errNoDismissals)
	}
	if err := e.Agent.In(p.Datacenter).Health().Dismiss(e.Ctx, p); err != nil {
		return e.Errorf("Error: %v", err)
	}
	e.Printf("Dismissed: %s", p.Title())
	return 0
}

// dismissUnlisted succeeds for a warning that is dismissed already, so that a script can run again.
func dismissUnlisted(e *cli.Env, name string, partial bool) int {
	dismissed, _ := tryDismissed(e)
	if found := named(dismissed, name); len(found) > 0 {
		e.Printf("Already dismissed: %s", found[0].Title())
		return 0
	}
	if partial {
		e.Errorf(incompleteList)
	}
	return e.Errorf("Error: no open problem has the ID or container %q; `berth doctor -verbose` lists them", name)
}

// dismissCommand names the datacenter if the ID alone is ambiguous in the list.
func dismissCommand(p problems.Problem, list []problems.Problem) string {
	command := "berth doctor -dismiss " + plain.Operand(p.ID)
	if slices.ContainsFunc(list, func(q problems.Problem) bool { return q.ID == p.ID && q.Datacenter != p.Datacenter }) {
		command += " -datacenter " + plain.Operand(p.Datacenter)
	}
	return command
}

// noteDismissed reminds a person at a terminal that the list may be empty only because of dismissals.
func noteDismissed(e *cli.Env) {
	if e.Width() == 0 {
		return
	}
	if list, _ := tryDismissed(e); len(list) > 0 {
		e.Printf("Dismissed warnings: %d. `berth doctor -dismissed` lists them.", len(list))
	}
}

// undismiss brings back all warnings that have this ID or container.
func undismiss(e *cli.Env, name string) int {
	list, err := dismissedWarnings(e)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	if list = named(list, name); len(list) == 0 {
		return e.Errorf("Error: no dismissed warning of this datacenter has the ID or container %q; "+
			"`berth doctor -dismissed` lists them", name)
	}
	for _, p := range list {
		// One request ends all dismissals with that ID.
		if err := e.Agent.Health().Undismiss(e.Ctx, p.ID); err != nil && !client.HasStatus(err, http.StatusNotFound) {
			return e.Errorf("Error: %v", err)
		}
		e.Printf("No longer dismissed: %s", p.Title())
	}
	return 0
}

func listDismissed(e *cli.Env) int {
	list, err := dismissedWarnings(e)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	if e.Result(list); len(list) == 0 {
		e.Printf("No warning is dismissed.")
		return 0
	}
	rows := [][]string{{"ID", "Node", "Dismissed", "Warning"}}
	for _, p := range list {
		rows = append(rows, []string{p.ID, cmp.Or(p.Node, "-"), cli.ShortTime(p.Since, time.Now()), p.Title()})
	}
	e.Table(rows)
	return 0
}

func dismissedWarnings(e *cli.Env) ([]problems.Problem, error) {
	ctx, cancel := context.WithTimeout(e.Ctx, doctorTimeout)
	defer cancel()
	list, partial, err := e.Agent.Health().Dismissed(ctx)
	if client.HasStatus(err, http.StatusNotFound) {
		return nil, errNoDismissals
	}
	if partial {
		e.Errorf(incompleteList)
	}
	return list, err
}

// tryDismissed is for callers that can do without the dismissed warnings, as with an older agent.
func tryDismissed(e *cli.Env) (list problems.DismissedWarnings, ok bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(e.Ctx), statusTimeout)
	defer cancel()
	list, _, err := e.Agent.Health().Dismissed(ctx)
	return list, err == nil
}

// withoutDismissed filters the problems of the agent's datacenter again, since its leader has not seen what this
// command has found on the host. If the dismissals cannot be read, all problems stay.
func withoutDismissed(e *cli.Env, list []problems.Problem, datacenter string) []problems.Problem {
	dismissed, ok := tryDismissed(e)
	if !ok {
		return list
	}
	own := where(list, func(p problems.Problem) bool { return p.Datacenter == datacenter })
	others := where(list, func(p problems.Problem) bool { return p.Datacenter != datacenter })
	return append(dismissed.Filter(own), others...)
}

func named(list []problems.Problem, name string) []problems.Problem {
	return where(list, func(p problems.Problem) bool { return p.ID == name || p.Container == name && name != "" })
}

// prefer narrows a list to the problems that match, if any does.
func prefer(list []problems.Problem, matches func(problems.Problem) bool) []problems.Problem {
	if slices.ContainsFunc(list, matches) {
		return where(list, matches)
	}
	return list
}

func where(list []problems.Problem, matches func(problems.Problem) bool) []problems.Problem {
	return slices.DeleteFunc(slices.Clone(list), func(p problems.Problem) bool { return !matches(p) })
}
