package explaincmd

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var explainSpecs = []cli.Spec{{
	Name: "explain", Args: "[SERVICE|CONTAINER|URL]", Synopsis: "Show what is registered and why, and how to call it",
	Help: "Without an argument, shows the containers of all hosts in the datacenter: first those that are not\n" +
		"registered, with what to do. For a service, or a container's name, ID or Compose service, shows a\n" +
		"URL that works, or the cause and the remedy. -verbose adds the container's details, and what\n" +
		"DNS gives to this host and its containers. It tries a TCP connection to each instance, and\n" +
		"sends no data. NAME.service.consul means the service alone. It also takes the DNS names of\n" +
		"containers and Compose projects. It traces any other host name, or that of a URL, to its instances,\n" +
		"or shows which record, rule or upstream it has its address from. The exit status is then 1.",
	New: func() cli.Action { return new(explainCommand) },
}}

type explainCommand struct {
	node    string
	fromURL bool // the name is the host of a URL
}

func (c *explainCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	f.Verbose()
	f.StringVar(&c.node, "node", "", "only containers on this host, and no services")
}

// located is the report of a container, with the host on which the container is.
type located struct {
	berth.ContainerReport
	node string
}

func (c *explainCommand) Run(e *cli.Env, args []string) int {
	e.Agent = e.Agent.Live()
	if len(args) > 1 {
		return e.Errorf("Error: name one service or container; got %q", plain.Each(args, withoutSecrets))
	}
	container := strings.TrimPrefix(strings.Join(args, ""), "/")
	if c.fromURL = isURL(e, container); c.fromURL {
		var err error
		if container, err = hostOfURL(container); err != nil {
			return e.Errorf("Error: %v", err)
		}
	}
	if container != "" && c.node == "" {
		return c.explainName(e, container)
	}
	filtered := e.HoldFilterWarning()
	found, allAnswered, err := c.containers(e, container)
	if *filtered && !c.readsWholeNode(e) {
		warnOfHiddenContainers(e)
	}
	if err != nil {
		return explainFailed(e, err)
	}
	e.Result(newExplanation(found, nil))
	switch {
	case len(found) == 0 && container != "":
		e.Nothing(fmt.Sprintf("No container %q: no host that answers knows this name or ID", container))
		return 1
	case len(found) == 0 && !allAnswered:
		return 1
	case len(found) == 0 && c.node != "":
		e.Nothing(fmt.Sprintf("No containers on a host %q; `berth members` lists the hosts", c.node))
		return 1
	case len(found) == 0:
		return e.Nothing("No containers.")
	case container == "":
		explainAll(e, found)
		return 0
	case e.Brief():
		printContainersBriefly(e, sections(e), found, false)
		return 0
	}
	section := sections(e)
	for _, r := range found {
		section()
		explainOne(e, r)
	}
	return 0
}

// readsWholeNode reports whether -node is the agent's own host, and ACLs hide none of its containers.
func (c *explainCommand) readsWholeNode(e *cli.Env) bool {
	agent := newCatalogLook(e, new(subject))
	if c.node == "" || agent.readAgent() != nil || !strings.EqualFold(c.node, agent.node) {
		return false
	}
	e.Agent.Warn = nil // the request would repeat the warnings
	filtered := e.HoldFilterWarning()
	_, err := e.Agent.Agent().Containers(e.Ctx, client.ContainerQuery{})
	return err == nil && !*filtered
}

func explainFailed(e *cli.Env, err error) int {
	var refused *client.StatusError
	if errors.As(err, &refused) && refused.Code == http.StatusNotFound && refused.Text != "" {
		return e.Errorf("%s", refused.Text)
	}
	return e.Errorf("Error querying agent: %v", err)
}

// containers returns those whose name or ID begins with container, and warns of hosts that may have more.
func (c *explainCommand) containers(e *cli.Env, container string) (found []located, allAnswered bool, err error) {
	hosts, err := inventory.Containers(e, c.node, container)
	if err != nil {
		return nil, false, err
	}
	silent, warnings := notes{}, notes{}
	for _, h := range hosts {
		if h.Error != "" {
			silent.add(h.Error, h.Node)
		}
		if h.Warning != "" {
			warnings.add(h.Warning, h.Node)
		}
		for _, r := range h.Containers {
			x := located{r, h.Node}
			onlyByID := strings.HasPrefix(r.Container, container) && !strings.HasPrefix(x.name(), container)
			if !onlyByID || inventory.MayBeID(container) {
				found = append(found, x)
			}
		}
	}
	for _, n := range warnings {
		e.Errorf("Warning: %s: %s", plain.Line(strings.Join(n.who, ", ")), plain.Line(n.text))
	}
	for _, n := range silent {
		e.Errorf("Warning: the containers of %s are not known: %s", plain.Line(strings.Join(n.who, ", ")), plain.Line(n.text))
	}
	return withoutBystanders(found), len(silent) == 0, nil
}

const reasonConstraint = "constraint"

// withoutBystanders drops the reports of agents whose constraint leaves a container to another agent on its engine.
func withoutBystanders(found []located) []located {
	admitted := map[string]bool{}
	for _, r := range found {
		admitted[r.Container] = admitted[r.Container] || r.Reason != reasonConstraint
	}
	return slices.DeleteFunc(found, func(r located) bool { return r.Reason == reasonConstraint && admitted[r.Container] })
}

// warnOfHiddenContainers says that ACLs have filtered a list of containers. Root on a client has given no token, so a
// warning about one would mislead.
func warnOfHiddenContainers(e *cli.Env) {
	if e.Agent.Agent().AddsHostToken(e.Ctx) {
		e.Errorf("A client shows only its own containers; a server shows those of all hosts.")
		return
	}
	e.Errorf("Warning: %s", client.WarningFiltered)
}
