package explaincmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var waitSpecs = []cli.Spec{{
	Name: "wait", Args: "SERVICE|CONTAINER...",
	FlagsAfterDashes: true,
	Synopsis:         "Wait until a service or container is healthy in DNS",
	Help: "A container is given by its name, its ID or its Compose service. If this host has such a\n" +
		"container, its current run must be healthy, also when a service has the same name. Otherwise\n" +
		"any host's instance will do, as it always does for NAME.service.consul. After a redeploy, name\n" +
		"the new containers: berth wait $(docker compose ps -aq web). Meanwhile the command prints the\n" +
		"problems that concern it. The exit status is 1 after the timeout, and at once for the ID of a\n" +
		"container whose labels keep it out. Where ACLs refuse the request, it queries DNS instead.",
	New: func() cli.Action { return new(waitCommand) },
}}

// waitPoll is the pause between two looks. What is waited for is in Docker, the agent and DNS, and
// no blocking query covers all three.
const waitPoll = 100 * time.Millisecond

// causesPoll is the pause between two requests for the list of problems.
const causesPoll = time.Second

type waitCommand struct {
	timeout time.Duration
	count   int
	dns     resolveCommand

	subject
	denied bool     // ACLs keep the catalog from this command
	reader *cli.Env // asks for the causes then, as a member of the group docker may; nil once that is refused too

	localDomain string // domain with its datacenter, so that DNS does not fail over
}

// subject is the argument of `berth wait` and `berth explain`: a service, a Compose service or a container.
type subject struct {
	name        string
	serviceOnly bool        // the argument was a service's full name
	domain      string      // what follows .service. in its DNS name; "" until it is known
	engine      *waitEngine // nil: Docker cannot be asked
}

func parseSubject(arg string) (s subject) {
	s.name, s.domain, s.serviceOnly = inventory.ParseName(arg)
	return s
}

func (c *waitCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.DurationVar(&c.timeout, "timeout", time.Minute, "how long to wait; 0 is unlimited")
	f.IntVar(&c.count, "count", 1, "how many instances of the service, or containers, must be healthy")
	f.StringVar(&c.dns.addr, "dns-addr", "",
		"DNS server to query where ACLs refuse the request; BERTH_DNS_ADDR, then 127.0.0.1:8600")
}

// candidate is an instance or a container that the name can mean.
type candidate struct {
	name   string
	faults []string // why it is not healthy in DNS; none if it is
	final  bool     // its labels or ports keep the container out, and it cannot get others
	inDNS  []string // its names there, unless the argument is one of them
}

// sighting is what the name means at one moment.
type sighting struct {
	local   []candidate // containers of this host
	service []candidate // instances of the service, or else of containers on other hosts

	look *catalogLook // nil if DNS was asked

	repeated  []string // the names in service that are instances of the containers in local
	unserved  []string // this host's running containers that ask for the service, if only other hosts serve it
	notes     []string // on what is healthy
	leftAlone []string // the names that keep the address that they have elsewhere
}

func (c *waitCommand) Run(e *cli.Env, args []string) int {
	e.Agent = e.Agent.Live()
	switch {
	case len(args) == 0 || slices.ContainsFunc(args, func(arg string) bool { return strings.Trim(arg, "/.") == "" }):
		return e.Errorf("Error: name one service or container, or several; got %q", args)
	case c.count < 1:
		return e.Errorf("Error: -count is %d: give 1 or more", c.count)
	case c.count > 1 && len(args) > 1:
		return e.Errorf("Error: each of several arguments must be healthy: leave out -count")
	case c.timeout < 0:
		return e.Errorf("Error: -timeout is %v: give a time such as 30s, or 0 for no limit", c.timeout)
	case e.Agent.Err() != nil:
		return e.Errorf("Error: %v", e.Agent.Err())
	}
	e.Agent.Warn = nil // it would be repeated at each look
	var engine *waitEngine
	if _, local := e.Agent.LocalPort(); local {
		engine = openWaitEngine(e)
		defer engine.close()
	}
	began := time.Now()
	for _, arg := range args {
		c.subject, c.denied, c.localDomain = parseSubject(arg), false, ""
		c.engine, c.reader = engine, e.AsReader()
		if status := c.await(e, began); status != 0 {
			return status
		}
	}
	return 0
}

// await waits for the present subject. The timeout counts from began.
func (c *waitCommand) await(e *cli.Env, began time.Time) int {
	said, asked := map[string]bool{}, time.Now()
	for {
		seen, err := c.look(e)
		if healthy, enough := c.verdict(seen); err == nil && enough {
			c.report(e, healthy, seen.unserved, seen.leftAlone...)
			for _, note := range seen.notes {
				e.Errorf("Note: %s", plain.Line(note))
			}
			return 0
		}
		if errors.Is(err, errOtherDomain) {
			return e.Errorf("Error: %v", err)
		}
		asker, seen, cancel := c.withCauses(e, seen, err)
		hopeless := c.isID() && len(seen.local) == 1 && seen.local[0].final // a name may pass to another container
		timedOut := c.timeout > 0 && time.Since(began) >= c.timeout
		if hopeless || timedOut || backoff.Sleep(e.Ctx, waitPoll) != nil {
			defer cancel()
			return c.giveUp(asker, seen, err, time.Since(began))
		}
		if err == nil && seen.look != nil && time.Since(asked) >= causesPoll {
			sayCauses(asker, seen, said)
			asked = time.Now()
		}
		cancel()
	}
}

// readerLimit bounds the search for causes beside a look in DNS, so that a slow server hardly delays the command.
const readerLimit = 500 * time.Millisecond

// withCauses repeats a look in DNS as a member of the group docker, and returns the environment for further requests.
// Success stays that of DNS, whose line scripts read.
func (c *waitCommand) withCauses(e *cli.Env, seen sighting, err error) (*cli.Env, sighting, context.CancelFunc) {
	if !c.denied || c.reader == nil || err != nil {
		return e, seen, func() {}
	}
	reader := *c.reader
	var cancel context.CancelFunc
	reader.Ctx, cancel = context.WithTimeout(e.Ctx, readerLimit)
	detailed, err := c.lookInCatalog(&reader)
	if isDenial(err) {
		c.reader = nil
	}
	if _, enough := c.verdict(detailed); err != nil || enough {
		return e, seen, cancel
	}
	e.Agent.Refused(nil) // a token would show no more, so a failure must not ask for one
	return &reader, detailed, cancel
}

func isDenial(err error) bool {
	return client.HasStatus(err, http.StatusForbidden) || errors.Is(err, errHidden)
}

func (c *waitCommand) giveUp(e *cli.Env, seen sighting, err error, waited time.Duration) int {
	name := c.shown(e, plain.Each(seen.local, func(x candidate) string { return x.name })...)
	e.Errorf("Error: %s is not healthy in DNS after %v:", plain.Line(name), waited.Round(waitPoll))
	for _, line := range c.whyNot(e, seen, err) {
		e.Errorf("  %s", plain.Line(line))
	}
	if err == nil && len(seen.local)+len(seen.service) == 0 {
		inventory.SuggestService(e, c.name)
	}
	return 1
}

// lookLimit bounds one look, so that an agent that hangs cannot outlast the timeout by much.
const lookLimit = 3 * time.Second

// look asks the agent's API, or DNS once the API has refused.
func (c *waitCommand) look(outer *cli.Env) (sighting, error) {
	e := *outer
	var cancel context.CancelFunc
	e.Ctx, cancel = context.WithTimeout(e.Ctx, lookLimit)
	defer cancel()
	if !c.denied {
		seen, err := c.lookInCatalog(&e)
		if c.denied = isDenial(err); !c.denied {
			return seen, err
		}
	}
	return c.lookInDNS(&e)
}

// shortID is the length of a container's ID as Docker prints it.
const shortID = 12

// isID reports whether the argument is a container's ID, which nobody takes for a name in DNS.
func (c *waitCommand) isID() bool { return len(c.name) >= shortID && inventory.MayBeID(c.name) }

// shown returns the argument. In place of an ID, a terminal gets the names that it stands for.
func (c *waitCommand) shown(e *cli.Env, names ...string) string {
	if c.isID() && len(names) > 0 && e.Width() > 0 {
		return enumerate(names)
	}
	return c.name
}

func enumerate(names []string) string {
	if len(names) > few {
		return plain.Some(names, few, plain.Line)
	}
	return strings.Join(names, " and ")
}

// report says what is healthy. Scripts read that line, so what the argument has turned out to mean is a note.
func (c *waitCommand) report(e *cli.Env, healthy []candidate, unserved []string, leftAlone ...string) {
	var names, inDNS []string
	for _, x := range healthy {
		names, inDNS = append(names, x.name), append(inDNS, x.inDNS...)
	}
	slices.Sort(names)
	slices.Sort(inDNS)
	alone := func(name string) bool { return slices.Contains(leftAlone, strings.ToLower(name)) }
	if alone(c.name) {
		e.Printf("%s does not lead to its healthy instances: %s", c.name, strings.Join(names, ", "))
		return
	}
	inDNS = slices.DeleteFunc(slices.Compact(inDNS), alone)
	e.Printf("%s is healthy in DNS: %s", c.shown(e, inDNS...), strings.Join(names, ", "))
	if !c.isID() && len(inDNS) > 0 {
		e.Errorf("Note: its name in DNS is %s", plain.Line(enumerate(inDNS)))
	}
	if len(unserved) > 0 {
		e.Errorf("Note: no instance on this host is healthy yet; to wait for that, run `berth wait %s`",
			plain.Line(strings.Join(unserved, " ")))
	}
}

func onlyHealthy(list []candidate) []candidate {
	return slices.DeleteFunc(slices.Clone(list), func(x candidate) bool { return len(x.faults) > 0 })
}

// verdict returns what is healthy, and whether that is enough. Where a name means a service and
// containers of this host, the instances of other hosts count but cannot stand in for those: a
// rolling redeploy would go on too early.
func (c *waitCommand) verdict(seen sighting) (healthy []candidate, enough bool) {
	local, service := onlyHealthy(seen.local), onlyHealthy(seen.service)
	if healthy = service; len(local) >= c.count || len(local) > len(service) {
		healthy = local
	}
	return healthy, len(healthy) >= c.count && (len(seen.local) == 0 || len(local) > 0)
}

// whyNot explains the last look.
func (c *waitCommand) whyNot(e *cli.Env, seen sighting, err error) (lines []string) {
	if err != nil {
		return []string{err.Error()}
	}
	all := slices.DeleteFunc(slices.Concat(seen.local, seen.service), func(x candidate) bool {
		return slices.Contains(seen.repeated, x.name)
	})
	healthy, _ := c.verdict(seen)
	switch {
	case len(all) == 0 && seen.look == nil:
		lines = append(lines, "DNS has no service or container of this name")
	case len(all) == 0:
		lines = c.unregistered(e)
	case len(healthy) >= c.count:
		lines = append(lines, fmt.Sprintf("the service is healthy, but not this host's container; "+
			"to accept any instance, run `berth wait %s.service.%s`", c.name, c.domain))
	default:
		lines = append(lines, fmt.Sprintf("%d healthy, %d wanted", len(healthy), c.count))
	}
	var said []string
	for _, x := range all {
		for _, fault := range x.faults {
			if line := x.name + ": " + fault; !slices.Contains(said, line) {
				said = append(said, line)
			}
		}
	}
	if m := (nameMatch{catalogLook: newCatalogLook(e, &c.subject)}); seen.look != nil && m.readAgent() == nil { // for the name's datacenter
		said = append(said, m.whyAbsent()...)
	}
	if seen.look == nil {
		said = append(said, "ACLs hide the checks: a token that may read the agent, nodes and "+
			"services (-token, BERTH_HTTP_TOKEN) shows why")
	}
	return append(lines, said...)
}
