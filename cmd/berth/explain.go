package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var explainSpecs = []spec{{
	name: "explain", args: "[SERVICE|CONTAINER]", synopsis: "Show what is registered and why, and how to call it",
	help: "Without an argument, shows the containers of all hosts in the datacenter: first those that are not\n" +
		"registered, with what to do. For a container's name, ID or Compose service, shows its details. For a\n" +
		"service, or a container's services, shows the instances, what DNS gives to this host and its\n" +
		"containers, and a URL that works or why none can. It tries a TCP connection to each instance, and\n" +
		"sends no data. NAME.service.consul means the service alone. It also takes the DNS names of\n" +
		"containers, Compose projects and SERVICE_HOSTS.",
	make: func() action { return new(explainCommand) },
}}

type explainCommand struct{ node string }

func (c *explainCommand) flags(f *flagSet) {
	f.http()
	f.formats()
	f.StringVar(&c.node, "node", "", "only containers on this host, and no services")
}

// hostReports are the containers of one host.
type hostReports struct {
	Node       string // "": the agent that was asked
	Containers []berth.ContainerReport
	Error      string // why the host's agent gave no answer
	Warning    string // why containers may be missing or shown as last seen
}

// located is the report of a container, with the host on which the container is.
type located struct {
	berth.ContainerReport
	node string
}

func (c *explainCommand) run(e *env, args []string) int {
	if len(args) > 1 {
		return e.errorf("Error: name one service or container; got %q", args)
	}
	container := strings.TrimPrefix(strings.Join(args, ""), "/")
	if container != "" && c.node == "" {
		return c.explainName(e, container)
	}
	filtered := e.holdFilterWarning()
	found, allAnswered, err := c.containers(e, container)
	if *filtered && !c.readsWholeNode(e) {
		e.warnOfHiddenContainers()
	}
	if err != nil {
		return e.explainFailed(err)
	}
	e.result(newExplanation(found, nil))
	switch {
	case len(found) == 0 && container != "":
		e.nothing(fmt.Sprintf("No container %q: no host that answers knows this name or ID", container))
		return 1
	case len(found) == 0 && !allAnswered:
		return 1
	case len(found) == 0 && c.node != "":
		e.nothing(fmt.Sprintf("No containers on a host %q; `berth members` lists the hosts", c.node))
		return 1
	case len(found) == 0:
		return e.nothing("No containers.")
	case container == "":
		e.explainAll(found)
		return 0
	}
	section := e.sections()
	for _, r := range found {
		section()
		e.explainOne(r)
	}
	return 0
}

// readsWholeNode reports whether -node is the agent's own host, and ACLs hide none of its containers.
func (c *explainCommand) readsWholeNode(e *env) bool {
	agent := newCatalogLook(e, new(subject))
	if c.node == "" || agent.readAgent() != nil || !strings.EqualFold(c.node, agent.node) {
		return false
	}
	e.agent.Warn = nil // the request would repeat the warnings
	filtered := e.holdFilterWarning()
	return e.agent.Get(e.ctx, "/v1/agent/explain", nil, new([]berth.ContainerReport)) == nil && !*filtered
}

func (e *env) explainFailed(err error) int {
	var refused *client.StatusError
	if errors.As(err, &refused) && refused.Code == http.StatusNotFound && refused.Text != "" {
		return e.errorf("%s", refused.Text)
	}
	return e.errorf("Error querying agent: %v", err)
}

// containers returns those whose name or ID begins with container, and warns of hosts that may have more.
func (c *explainCommand) containers(e *env, container string) (found []located, allAnswered bool, err error) {
	hosts, err := c.ask(e, container)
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
			if !onlyByID || mayBeID(container) {
				found = append(found, x)
			}
		}
	}
	for _, n := range warnings {
		e.errorf("Warning: %s: %s", plain.Line(strings.Join(n.who, ", ")), plain.Line(n.text))
	}
	for _, n := range silent {
		e.errorf("Warning: the containers of %s are not known: %s", plain.Line(strings.Join(n.who, ", ")), plain.Line(n.text))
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

// ask returns the containers of all hosts, or of the one that -node names. When no server answers, or the agent is too old to ask
// others, they are those of the agent.
func (c *explainCommand) ask(e *env, container string) ([]hostReports, error) {
	var hosts []hostReports
	q := client.Query("container", container)
	err := e.agent.Get(e.ctx, "/v1/catalog/explain", q, &hosts)
	var refused *client.StatusError
	switch {
	case err == nil:
		return slices.DeleteFunc(hosts, func(h hostReports) bool { return c.node != "" && !strings.EqualFold(h.Node, c.node) }), nil
	case !errors.As(err, &refused) || refused.Code != http.StatusNotFound && refused.Code < 500:
		return nil, err
	case c.node != "":
		return nil, fmt.Errorf("it cannot ask other hosts now; ask the agent of %s itself, by -http-addr: %w", c.node, err)
	case refused.Code != http.StatusNotFound:
		e.errorf("Warning: these are the containers of one host only, because no server answers: %s", refused.Text)
	}
	own := hostReports{}
	err = e.agent.Get(e.ctx, "/v1/agent/explain", q, &own.Containers)
	return []hostReports{own}, err
}
