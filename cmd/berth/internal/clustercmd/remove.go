package clustercmd

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/join/removal"
	"berth/internal/text/plain"
)

var removeSpec = cli.Spec{
	Name: "remove", Args: "[NODE]", Synopsis: "Remove a live or dead host from the cluster for good",
	FlagsAfterDashes: true,
	Help: "Run it on another host that is a server. It takes the host's services out of DNS, removes its vote,\n" +
		"revokes its certificate and root token, and rotates the gossip key. It shows these steps and asks\n" +
		"first. If it is interrupted, run it again. With -datacenter and no NODE, it retires a datacenter\n" +
		"whose servers are all lost, with all its hosts. Needs operator:write and acl:write.",
	New: func() cli.Action { return new(removeCommand) },
}

type removeCommand struct{ yes bool }

func (c *removeCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("the host's datacenter, if that has no other server left; without NODE, the one to retire")
	f.BoolVar(&c.yes, "yes", false, "do not ask")
}

func (c *removeCommand) Run(e *cli.Env, args []string) int {
	if len(args) == 0 && e.Flags.Given("datacenter") {
		args = []string{removal.AllHosts}
	} else if len(args) != 1 || args[0] == "" || args[0] == removal.AllHosts {
		return e.Errorf("Error: remove needs the name of one node, as `berth members` shows it, or only -datacenter")
	}
	plan, err := e.Agent.Operator().PlanRemoval(e.Ctx, args[0])
	if err != nil {
		return e.Errorf("Error: %v", removalError(err))
	}
	printRemoval(e, plan)
	if !c.yes && !e.HasKeyboard() {
		return e.Errorf("Error: there is no terminal to ask at, so nothing was changed: add -yes")
	}
	if !c.yes && !e.Ask(e.Ctx, "Remove "+plain.Line(subject(plan))+"?") {
		return e.Errorf("Nothing was changed.")
	}
	done, err := e.Agent.Operator().Remove(e.Ctx, plan.Node)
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
		e.Printf("If you keep that machine, run `berth host uninstall` there, and restart Docker.")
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
	if plan.Node == removal.AllHosts {
		return "datacenter " + plan.Datacenter
	}
	return plan.Node
}

func printRemoval(e *cli.Env, plan removal.Plan) {
	role := "client"
	if plan.Server {
		role = "server"
	}
	if plan.Node == removal.AllHosts {
		e.Printf("To remove %s and its hosts (%s), berth will:", subject(plan), cmp.Or(strings.Join(plan.Hosts, ", "), "none are left"))
	} else {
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
