package diagcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/hostinit"
	"berth/cmd/berth/internal/thishost"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

var doctorSpecs = []cli.Spec{{
	Name: "doctor", Synopsis: "List the cluster's problems and their remedies",
	Help: "The exit status is 0 without problems, 2 with problems, and 1 if the agent cannot be\n" +
		"reached. Notes, and warnings such as route-lost, leave it at 0.\n" +
		"On the agent's host it includes the faults that `berth host doctor` finds.\n" +
		"On a terminal, or with -verbose, it prints the command that dismisses each warning.",
	New: func() cli.Action { return new(doctorCommand) },
}}

const (
	exitProblems  = 2
	doctorTimeout = 20 * time.Second

	incompleteList = "The list may be incomplete: the token lacks node:read or service:read for some names."
)

type doctorCommand struct {
	dismiss, undismiss string
	dismissed          bool
}

func (c *doctorCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("only this datacenter; empty is all")
	f.Formats()
	f.Verbose()
	f.StringVar(&c.dismiss, "dismiss", "", "close a warning or a crash, by its `ID` or its container's name")
	f.BoolVar(&c.dismissed, "dismissed", false, "list the dismissed warnings of this datacenter, or of -datacenter")
	f.StringVar(&c.undismiss, "undismiss", "", "bring a dismissed warning back, by its `ID` or its container's name")
}

// diagnosis is the response of one datacenter.
type diagnosis struct {
	problems []problems.Problem
	partial  bool // the token may not read everything
	err      error
}

func (c *doctorCommand) Run(e *cli.Env, args []string) int {
	e.Agent = e.Agent.Live()
	if len(args) > 0 {
		return e.Errorf("Error: doctor takes no arguments; got %q", args)
	}
	e.Agent.Warn = nil // this command says what is missing, once
	switch {
	case c.dismiss != "" && c.undismiss != "", c.dismissed && c.dismiss+c.undismiss != "":
		return e.Errorf("Error: give only one of -dismiss, -dismissed and -undismiss")
	case c.dismissed:
		return listDismissed(e)
	case e.Flags.Given("undismiss"):
		return undismiss(e, c.undismiss)
	}
	defer thishost.WarnOfHook(e)
	all := diagnoseAll(e)
	if all.err != nil {
		e.Errorf("Error: %v", all.err)
		if _, local := e.Agent.LocalPort(); local && !errors.As(all.err, new(*client.StatusError)) {
			for _, text := range configErrors(hostinit.ConfigDir, true) {
				e.Errorf("Error: %s", text)
			}
		}
		return cli.ExitFailed
	}
	if c.dismiss != "" {
		return dismiss(e, c.dismiss, all)
	}
	defer printNotes(e, all.problems)
	all.problems = slices.DeleteFunc(slices.Clone(all.problems), problems.Problem.IsNote)
	all.problems = withHostProblems(e, all.problems, e.Flags.Lookup("datacenter").Value.String(), false)
	problems.Sort(all.problems)
	e.Result(all.problems)
	if e.Brief() {
		all.problems = sumUpAbsentHosts(all.problems)
	}
	printProblems(e, all.problems, time.Now())
	if all.partial {
		e.Errorf(incompleteList)
	}
	switch {
	case slices.ContainsFunc(all.problems, problems.Problem.FailsDoctor):
		return exitProblems
	case len(all.problems) > 0:
		return 0
	case all.partial && readsNoNode(e):
		return e.Errorf("Error: the token may read no host, so this needs another.\n%s", client.TokenRemedy())
	}
	e.Printf("No problems.")
	noteDismissed(e)
	return 0
}

// isPrimary is false for a token that may not read the agent.
func isPrimary(e *cli.Env, datacenter string) bool {
	ctx, cancel := context.WithTimeout(e.Ctx, doctorTimeout)
	defer cancel()
	self, err := e.Agent.Agent().Self(ctx)
	return err == nil && self.Config.PrimaryDatacenter == datacenter
}

// diagnoseAll fails only for the first datacenter. Another one's silence is a problem to report.
func diagnoseAll(e *cli.Env) diagnosis {
	ctx, cancel := context.WithTimeout(e.Ctx, doctorTimeout)
	defer cancel()
	all := diagnose(ctx, e.Agent, "")
	if problems.HasKind(all.problems, problems.KindLeft) { // it has no cluster to read
		return diagnosis{problems: all.problems}
	}
	if all.err != nil || e.Flags.Given("datacenter") {
		return all
	}
	names, err := e.Agent.Catalog().Datacenters(ctx) // the agent's own is first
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
		wg.Go(func() { others[i] = diagnose(ctx, e.Agent, name) })
	}
	wg.Wait()
	conflict := slices.ContainsFunc(all.problems, problems.Problem.IsConflict)
	for i, d := range others {
		if conflict && client.HasStatus(d.err, http.StatusForbidden) { // a consequence
			continue
		}
		if d.err != nil {
			d.problems = []problems.Problem{problems.Unreachable(names[i], isPrimary(e, names[i]), d.err, time.Now())}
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
	health := agent.In(datacenter).Health()
	d.problems, d.partial, d.err = health.Problems(ctx)
	if client.HasStatus(d.err, http.StatusServiceUnavailable) || client.HasStatus(d.err, http.StatusInternalServerError) {
		d.problems, d.partial, d.err = health.Problems(ctx)
	}
	if client.HasStatus(d.err, http.StatusNotFound) {
		d.err = errNoProblemList
	}
	return d
}

func readsNoNode(e *cli.Env) bool {
	nodes, err := e.Agent.Catalog().Nodes(e.Ctx, client.CatalogQuery{})
	return err != nil || len(nodes) == 0
}

func printProblems(e *cli.Env, list []problems.Problem, now time.Time) {
	showIDs := e.Width() > 0 || e.Flags.Given("verbose") || e.Flags.Given("dismiss") // scripts read the other rows
	for i, p := range list {
		if i > 0 {
			e.Printf("")
		}
		severity := strings.ToUpper(p.Severity)
		e.Say(e.Stdout, plain.Line(fmt.Sprintf("%s in %s: %s", severity, p.Datacenter, p.Title())), severity)
		age := max(0, now.Sub(p.Since)).Round(time.Second)
		advice, command := p.AdviceAndCommand()
		remedy, host := []string{advice}, ""
		if p.Title() != p.What {
			host = p.Node
		}
		if p.Kind == problems.KindFirewall { // a line for each command
			remedy = strings.Split(p.Remedy, "\n")
		}
		for _, row := range [][2]string{
			{"since", fmt.Sprintf("%s (%v ago)", cli.ShortTime(p.Since, now), age)},
			{"why", p.Why},
			{"down", strings.Join(p.Down, ", ")},
			{"remedy", remedy[0]},
			{"", command},
			{"host", host},
		} {
			if row[1] != "" {
				e.Paragraph(fmt.Sprintf("  %-7s ", row[0]), row[1])
			}
		}
		for _, line := range remedy[1:] {
			e.Text("        " + plain.Line(line))
		}
		if showIDs && p.Dismissible && !strings.Contains(p.Remedy, p.ID) {
			e.Paragraph("  dismiss ", "`"+dismissCommand(p, list)+"`")
		}
	}
}
