package main

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"berth/internal/client"
	"berth/internal/join/removal"
	"berth/internal/text/plain"
)

var removeSpec = spec{
	name: "remove", args: "NODE", synopsis: "Remove a live or dead host from the cluster for good",
	flagsAfterDashes: true,
	help: "Run it on another host that is a server. It takes the host's services out of DNS, removes its vote,\n" +
		"revokes its certificate and root token, and rotates the gossip key. It shows these steps and asks\n" +
		"first. If it is interrupted, run it again. Needs operator:write and acl:write.",
	make: func() action { return new(removeCommand) },
}

type removeCommand struct{ yes bool }

func (c *removeCommand) flags(f *flagSet) {
	f.http()
	f.datacenter("the host's datacenter, if that has no other server left")
	f.BoolVar(&c.yes, "yes", false, "do not ask")
}

func (c *removeCommand) run(e *env, args []string) int {
	if len(args) != 1 || args[0] == "" {
		return e.errorf("Error: remove needs the name of one node, as `berth members` shows it")
	}
	plan, err := e.requestRemoval(http.MethodGet, args[0])
	if err != nil {
		return e.errorf("Error: %v", err)
	}
	e.printRemoval(plan)
	if terminal, _ := e.stdin.(io.Writer); !c.yes && !isTerminal(terminal) {
		return e.errorf("Error: there is no terminal to ask at, so nothing was changed: add -yes")
	}
	if !c.yes && !e.ask(e.ctx, "Remove "+plain.Line(plan.Node)+"?") {
		return e.errorf("Nothing was changed.")
	}
	done, err := e.requestRemoval(http.MethodPut, plan.Node)
	if err != nil {
		return e.errorf("Error: %v", err)
	}
	for _, note := range done.Notes {
		if !slices.Contains(plan.Notes, note) { // the cluster has changed meanwhile
			e.printf("%s", note)
		}
	}
	e.printf("Removed %s.", done.Node)
	if plan.Status == "alive" {
		e.printf("If you keep that machine, run `berth host uninstall` there, and restart Docker.")
	}
	return 0
}

// requestRemoval has no time limit of its own: the agent has one, which allows for the host's drain.
func (e *env) requestRemoval(method, node string) (plan removal.Plan, err error) {
	resp, err := e.agent.Open(e.ctx, method, removal.Path+client.Segment(node), nil, nil)
	switch refusal, ok := errors.AsType[*client.StatusError](err); {
	case ok && refusal.Code == http.StatusNotFound && !strings.Contains(refusal.Text, "has no host"):
		return plan, errors.New("this agent runs a version without `berth remove`: upgrade and restart it")
	case ok && refusal.Code != http.StatusForbidden:
		return plan, errors.New(refusal.Text)
	case err != nil:
		return plan, err
	}
	defer func() { _ = resp.Body.Close() }()
	err = json.NewDecoder(resp.Body).Decode(&plan)
	return plan, err
}

func (e *env) printRemoval(plan removal.Plan) {
	role := "client"
	if plan.Server {
		role = "server"
	}
	e.printf("To remove the %s %s (%s) from %s, berth will:", role, plan.Node, plan.Status, plan.Datacenter)
	for _, step := range plan.Steps {
		e.printf("  - %s", step)
	}
	if len(plan.LastInstances) > 0 {
		e.printf("These services lose their last instance: %s", strings.Join(plan.LastInstances, ", "))
	}
	for _, note := range plan.Notes {
		e.printf("%s", note)
	}
}
