package servicecmd

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var drainSpecs = []cli.Spec{{
	Name: "drain", Args: "[NAME...]", Synopsis: "Remove services or containers from DNS on any host, or restore them",
	FlagsAfterDashes: true,
	Help: "NAME is a service, a container (its name or ID) or an instance ID. Shows how many healthy instances will be\n" +
		"left and which clients have looked the service up, and prompts if no instance will be left.\n" +
		"Without a NAME, shows what is drained in the datacenter.",
	New: func() cli.Action { return new(drainCommand) },
}}

type drainCommand struct {
	lasts      time.Duration
	reason     string
	node, kind string
	end, yes   bool
	wait       bool
	timeout    time.Duration
	services   map[string][]*berth.HealthEntry // all instances of the services that were read, by name in lower case
}

func (c *drainCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	f.Datacenter("datacenter to query; empty is the agent's own")
	lastingFlag(f, &c.lasts, "-end")
	f.StringVar(&c.reason, "reason", "", "reason, shown to operators")
	f.StringVar(&c.node, "node", "", "only on this host")
	f.StringVar(&c.kind, "type", "", "what NAME is, if it can be several things: service, container or instance")
	f.BoolVar(&c.end, "end", false, "end the drain")
	f.BoolVar(&c.wait, "wait", false, "return only when every live agent of the datacenter has dropped the instances")
	f.DurationVar(&c.timeout, "timeout", time.Minute, "with -wait: how long; 0 is unlimited")
	f.BoolVar(&c.yes, "yes", false, "do not prompt for confirmation")
}

func (c *drainCommand) Run(e *cli.Env, names []string) int {
	e.Agent = e.Agent.Live()
	switch {
	case c.kind != "" && !slices.Contains(drainKinds, c.kind):
		return e.Errorf("Error: -type %q: use service, container or instance", c.kind)
	case c.end && (c.lasts > 0 || c.reason != ""):
		return e.Errorf("Error: -for and -reason are for a drain, not for its end")
	case c.end && c.wait:
		return e.Errorf("Error: -wait is for a drain; after its end, `berth wait` waits for the instance")
	case c.timeout < 0:
		return e.Errorf("Error: -timeout is %v: give a time such as 30s, or 0 for no limit", c.timeout)
	case len(names) > 0:
	case c.end || c.wait || c.lasts > 0 || c.reason != "":
		return e.Errorf("Error: name a service, a container or an instance; `berth drain` shows what is drained")
	default:
		return c.list(e)
	}
	c.services = map[string][]*berth.HealthEntry{}
	hidden := e.HoldFilterWarning() // a token for one service never sees all
	var chosen []*berth.HealthEntry
	for _, name := range names {
		found, err := c.find(e, name)
		if err != nil {
			e.Nothing("Error: " + err.Error())
			if errors.Is(err, errNoSuchName) {
				inventory.SuggestIfUnknown(e, name)
			}
			if *hidden {
				e.Errorf("The token may not read everything, and a drain needs service:write.")
			}
			return 1
		}
		for _, x := range found {
			if err := c.needsAgent(x); err != nil {
				return e.Errorf("Error: %v", err)
			}
			if !slices.Contains(chosen, x) {
				chosen = append(chosen, x)
			}
		}
	}
	if c.end {
		return c.putBack(e, chosen)
	}
	if !c.confirmed(e, chosen) {
		return e.Errorf("Nothing was drained. With -yes, this command does not ask.")
	}
	if status := c.drain(e, chosen); status != 0 || !c.wait {
		return status
	}
	return c.awaitDropped(e, chosen)
}

// confirmed says what will be left of each service, and asks if that is nothing.
func (c *drainCommand) confirmed(e *cli.Env, chosen []*berth.HealthEntry) bool {
	if e.WantsJSON() { // or else a refusal would come without its reason
		e = new(*e)
		e.Stdout = e.Stderr
	}
	ask := false
	failovers := inventory.Failovers(e)
	var seen []string
	for _, x := range chosen {
		name := x.Service.Name
		if slices.Contains(seen, name) {
			continue
		}
		seen = append(seen, name)
		all := c.services[strings.ToLower(name)]
		rules, _ := inventory.Rules(e, all) // without them, the catalog's word stands
		text, none := drainOutlook(name, rules, all, chosen, failovers)
		if other, hosts := otherRules(e, rules, all); !none && hosts != "" {
			if there, empty := drainOutlook(name, other, all, chosen, failovers); empty {
				text, none = "on "+hosts+", "+there, true
			}
		}
		if (none || text == textNoProvenNow) && isLeftAlone(e, name, all, failovers) {
			text, none = textLeftAlone, false
		}
		e.Printf("%s: %s", name, text)
		if lost := namesLost(rules, all, chosen); !none && len(lost) > 0 { // no prompt: a redeploy drains the last of a tag
			e.Errorf("Note: no healthy instance of %s will be left with %s", plain.Line(name), plain.Some(lost, 10, plain.Line))
		}
		ask = ask || none
	}
	nameClients(e, seen)
	if !ask || c.yes {
		return true
	}
	for _, x := range chosen { // a name such as db may be another application's
		e.Printf("This would drain %s", inventory.Shown(e, x))
	}
	return !e.WantsJSON() && canAsk(e) && e.Ask(e.Ctx, "Drain all the same?")
}

// canAsk tells whether somebody may answer a question. A script has a pipe or a file as its input.
func canAsk(e *cli.Env) bool {
	f, ok := e.Stdin.(*os.File)
	if !ok {
		return true
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

func (c *drainCommand) drain(e *cli.Env, chosen []*berth.HealthEntry) (status int) {
	for _, x := range chosen {
		until := "until `berth drain -end` puts it back"
		if c.lasts > 0 {
			until = "until " + untilText(time.Now().Add(c.lasts).UnixNano())
		}
		if err := c.maintain(e, x); err != nil {
			status = e.Errorf("Error draining %s: %v", inventory.Shown(e, x), err)
			continue
		}
		e.Printf("Drained %s %s", inventory.Shown(e, x), until)
	}
	return status
}

func (c *drainCommand) putBack(e *cli.Env, chosen []*berth.HealthEntry) (status int) {
	drained := 0
	var hosts []string
	for _, x := range chosen {
		if has(x, berth.NodeMaintenanceCheckID) && !slices.Contains(hosts, x.Node.Name) {
			hosts = append(hosts, x.Node.Name)
			e.Errorf("Warning: the whole host %s is in maintenance; `berth maint -disable` on that host ends it", plain.Line(x.Node.Name))
		}
		if !has(x, berth.ServiceMaintenancePrefix+x.Service.ID) {
			continue
		}
		drained++
		if err := c.maintain(e, x); err != nil {
			status = e.Errorf("Error putting back %s: %v", inventory.Shown(e, x), err)
			continue
		}
		e.Printf("Put back %s", inventory.Shown(e, x))
	}
	if drained == 0 {
		return e.Nothing("None of these instances is drained.")
	}
	return status
}

// maintain has the agent of an instance begin or end its maintenance.
func (c *drainCommand) maintain(e *cli.Env, x *berth.HealthEntry) error {
	m := client.Maintenance{Enable: !c.end, Reason: c.reason, For: c.lasts, Node: x.Node.Name}
	err := e.Agent.Agent().MaintainService(e.Ctx, x.Service.ID, m)
	if errors.Is(err, client.ErrNoLeader) {
		return fmt.Errorf("%w; without a server, run this command on %s", err, plain.Line(x.Node.Name))
	}
	return err
}

func has(x *berth.HealthEntry, check string) bool {
	return slices.ContainsFunc(x.Checks, func(k *berth.Check) bool { return k.CheckID == check })
}

// needsAgent returns an error that says what to do, if an instance is on a node without an agent.
func (c *drainCommand) needsAgent(x *berth.HealthEntry) error {
	if has(x, berth.NodeHealthCheckID) {
		return nil
	}
	id := berth.ServiceMaintenancePrefix + x.Service.ID
	what, path, body := "Register", "register", map[string]any{"Node": x.Node.Name, "SkipNodeUpdate": true, "Check": map[string]string{
		"CheckID": id, "Name": "Service Maintenance Mode", "ServiceID": x.Service.ID, "Status": berth.StatusCritical, "Notes": c.reason}}
	if c.end {
		what, path, body = "Deregister", "deregister", map[string]any{"Node": x.Node.Name, "CheckID": id}
	}
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	return fmt.Errorf("%s: this node has no agent. %s the check of the maintenance yourself:\n  curl -X PUT http://127.0.0.1:8500/v1/catalog/%s -d '%s'",
		inventory.Place(x), what, path, strings.ReplaceAll(string(text), "'", `\u0027`))
}

// list shows what is drained in the datacenter.
func (c *drainCommand) list(e *cli.Env) int {
	checks, err := e.Agent.Health().Checks(e.Ctx, berth.StatusCritical, client.CatalogQuery{Writable: true})
	if err != nil {
		return e.Errorf("Error listing what is drained: %v", err)
	}
	checks = slices.DeleteFunc(checks, func(k berth.Check) bool {
		return !choice.IsMaintenance(&k) || c.node != "" && k.Node != c.node
	})
	e.Result(checks)
	if len(checks) == 0 {
		return e.Nothing("Nothing is drained.")
	}
	slices.SortFunc(checks, func(x, y berth.Check) int {
		return cmp.Or(strings.Compare(x.ServiceName, y.ServiceName), strings.Compare(x.Node, y.Node), strings.Compare(x.ServiceID, y.ServiceID))
	})
	var who map[string]string
	if slices.ContainsFunc(checks, func(k berth.Check) bool { return k.By != "" }) {
		who = aclview.TokenDescriptions(e)
	}
	rows := [][]string{{"Service", "Instance", "Node", "Until", "By", "Reason"}}
	for _, k := range checks {
		until := "-"
		if k.Until != 0 {
			until = untilText(k.Until)
		}
		rows = append(rows, []string{
			cmp.Or(k.ServiceName, "(all)"), cmp.Or(k.ServiceID, "(all)"), k.Node, until,
			cmp.Or(who[k.By], aclview.ShortAccessor(k.By), "-"), k.Reason(),
		})
	}
	e.Table(rows)
	return 0
}

// untilText returns when a maintenance ends, for people. The agent ends it, so one that is over waits for its agent.
func untilText(unixNano int64) string {
	at, now := time.Unix(0, unixNano), time.Now()
	if now.After(at) {
		return "its agent is back"
	}
	return cli.ShortTime(at, now)
}
