package kvcmd

import (
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
)

var eventSpecs = []cli.Spec{{
	Name: "event", Args: "[PAYLOAD]", Synopsis: "Fire a user event",
	Help: "The filters are regular expressions. Agents that do not match ignore the event.",
	New:  func() cli.Action { return new(eventCommand) },
}}

type eventCommand struct {
	name, node, service, tag string
}

func (c *eventCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Datacenter("datacenter to fire in; empty is the agent's own")
	f.StringVar(&c.name, "name", "", "name of the event")
	f.StringVar(&c.node, "node", "", "only on nodes whose name matches")
	f.StringVar(&c.service, "service", "", "only on nodes with a service that matches")
	f.StringVar(&c.tag, "tag", "", "only where that service has a tag that matches")
}

func (c *eventCommand) Run(e *cli.Env, args []string) int {
	switch {
	case c.name == "":
		return e.Errorf("Error: Must specify event name using -name")
	case c.tag != "" && c.service == "":
		return e.Errorf("Error: Cannot provide tag filter without service filter")
	case len(args) > 1:
		return e.Errorf("Error: only one payload can be given, in quotes if it has blanks")
	}
	filter := client.EventFilter{Node: c.node, Service: c.service, Tag: c.tag}
	out, err := e.Agent.Event().Fire(e.Ctx, c.name, []byte(strings.Join(args, "")), filter)
	if err != nil {
		return e.Errorf("Error firing event: %v", err)
	}
	e.Printf("Event ID: %s", out.ID)
	return 0
}
