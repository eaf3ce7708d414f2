package clustercmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/join/removal"
	"berth/internal/text/plain"
)

var removeSpec = cli.Spec{
	Name: "remove", Args: "[NODE...]", Synopsis: "Remove a live or dead host from the cluster for good",
	FlagsAfterDashes: true,
	Help: "Run it on another host that is a server. It takes the host's services out of DNS, removes its vote,\n" +
		"revokes its certificate and root token, and rotates the gossip key. It shows these steps and asks\n" +
		"first. If it is interrupted, run it again. With -datacenter and no NODE, it retires a datacenter\n" +
		"whose servers are all lost, with all its hosts. Needs operator:write and acl:write.\n\n" +
		"Several clients, by name or with -silent-for, are removed with one key rotation. -silent-for takes\n" +
		"no server and no host that responds, and exits with 0 if it finds nothing to remove.",
	New: func() cli.Action { return new(removeCommand) },
}

type removeCommand struct {
	yes       bool
	silentFor time.Duration
}

func (c *removeCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("the host's datacenter, if that has no other server left; without NODE, the one to retire")
	f.BoolVar(&c.yes, "yes", false, "do not ask")
	f.DurationVar(&c.silentFor, "silent-for", 0, "remove all clients that have been silent for this long, such as 24h")
}

func (c *removeCommand) Run(e *cli.Env, args []string) int {
	if len(args) > 1 || e.Flags.Given("silent-for") {
		return c.removeClients(e, args)
	}
	if len(args) == 0 && e.Flags.Given("datacenter") {
		args = []string{removal.AllHosts}
	} else if len(args) != 1 || args[0] == "" || args[0] == removal.AllHosts {
		return e.Errorf("Error: remove needs the name of one node, as `berth members` shows it, or several clients, " +
			"or -silent-for, or only -datacenter")
	}
	plan, err := e.Agent.Operator().PlanRemoval(e.Ctx, args[0])
	if err != nil {
		return e.Errorf("Error: %v", removalError(err))
	}
	return c.carryOut(e, plan, func() (removal.Plan, error) { return e.Agent.Operator().Remove(e.Ctx, plan.Node) })
}

func (c *removeCommand) removeClients(e *cli.Env, nodes []string) int {
	which := removal.Clients{Nodes: nodes, Attended: !c.yes}
	if e.Flags.Given("silent-for") {
		if len(nodes) > 0 {
			return e.Errorf("Error: give either names or -silent-for, not both")
		}
		which.SilentFor = &c.silentFor
	}
	plan, err := e.Agent.Operator().PlanClientRemoval(e.Ctx, which)
	switch {
	case client.HasStatus(err, http.StatusNotFound):
		return e.Errorf("Error: this agent's version removes only one host at a time: upgrade and restart it")
	case err != nil:
		return e.Errorf("Error: %v", removalError(err))
	case len(plan.Hosts) == 0:
		e.Printf("There is no client to remove.")
		for _, note := range plan.Notes {
			e.Printf("%s", note)
		}
		return 0
	}
	which.Nodes = plan.Hosts // none beyond the plan, and with -silent-for none that has returned since
	return c.carryOut(e, plan, func() (removal.Plan, error) { return e.Agent.Operator().RemoveClients(e.Ctx, which) })
}

// carryOut shows a plan, and calls remove once the operator has agreed.
func (c *removeCommand) carryOut(e *cli.Env, plan removal.Plan, remove func() (removal.Plan, error)) int {
	printRemoval(e, plan)
	if !c.yes && !e.HasKeyboard() {
		return e.Errorf("Error: there is no terminal to ask at, so nothing was changed: add -yes")
	}
	if !c.yes && !e.Ask(e.Ctx, "Remove "+plain.Line(subject(plan))+"?") {
		return e.Errorf("Nothing was changed.")
	}
	done, err := remove()
	if err != nil {
		return e.Errorf("Error: %v", removalError(err))
	}
	for _, note := range done.Notes {
		if !slices.Contains(plan.Notes, note) { // the cluster has changed meanwhile
			e.Printf("%s", note)
		}
	}
	e.Printf("Removed %s.", subject(done))
	if plan.Status == "alive" {
		e.Printf("If you keep that machine, run `berth host uninstall` there, and restart Docker if it says so.")
	}
	return 0
}

// removalError returns an error of the agent as the command prints it.
func removalError(err error) error {
	switch refusal, ok := errors.AsType[*client.StatusError](err); {
	case ok && refusal.Code == http.StatusNotFound && !errors.Is(err, client.ErrUnknownHost):
		return errors.New("this agent runs a version without `berth remove`: upgrade and restart it")
	case ok && refusal.Code != http.StatusForbidden:
		return errors.New(refusal.Text)
	}
	return err
}

func subject(plan removal.Plan) string {
	switch {
	case plan.Node == removal.AllHosts:
		return "datacenter " + plan.Datacenter
	case plan.Node != "":
		return plan.Node
	case len(plan.Hosts) == 1:
		return "1 client"
	}
	return fmt.Sprintf("%d clients", len(plan.Hosts))
}

func printRemoval(e *cli.Env, plan removal.Plan) {
	role := "client"
	if plan.Server {
		role = "server"
	}
	switch plan.Node {
	case removal.AllHosts:
		e.Printf("To remove %s and its hosts (%s), berth will:", subject(plan), cmp.Or(strings.Join(plan.Hosts, ", "), "none are left"))
	case "":
		e.Printf("To remove %s (%s) from %s, berth will:", subject(plan), strings.Join(plan.Hosts, ", "), plan.Datacenter)
	default:
		e.Printf("To remove the %s %s (%s) from %s, berth will:", role, plan.Node, plan.Status, plan.Datacenter)
	}
	for _, step := range plan.Steps {
		e.Printf("  - %s", step)
	}
	if len(plan.LastInstances) > 0 {
		e.Printf("These services lose their last instance: %s", strings.Join(plan.LastInstances, ", "))
	}
	for _, note := range plan.Notes {
		e.Printf("%s", note)
	}
}
