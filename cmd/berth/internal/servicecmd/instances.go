package servicecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/apitypes"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/serviceurl"
)

var instancesSpecs = []cli.Spec{{
	Name: "instances", Args: "[NAME]", Synopsis: "List service instances with their hosts and health",
	FlagsAfterDashes: true,
	Help: "Those that are not healthy come first. With NAME, shows only the instances of that service, host or container, or with that\n" +
		"tag or version.",
	New: func() cli.Action { return new(instancesCommand) },
}}

type instancesCommand struct {
	broken bool
}

func (c *instancesCommand) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.BoolVar(&c.broken, "broken", false, "only instances that are not healthy")
}

// listedInstance is an instance as -format=json prints it.
type listedInstance struct {
	Node, ID, Service, Address, Version, Status string
	Tags                                        []string
	Since                                       time.Time     `json:",omitzero"`
	Checks                                      []listedCheck `json:",omitempty"`
	Backup                                      bool          `json:",omitempty"`
	Unproven, State, Verdict, Reason            string        `json:",omitempty"`
}

type listedCheck struct {
	ID, Name, Status, Notes, Output string
	Until                           time.Time `json:",omitzero"` // end of a maintenance
}

func listedInstances(all []inventory.Instance) (list []listedInstance) {
	for _, x := range all {
		var checks []listedCheck
		for _, c := range x.Checks {
			checks = append(checks, listedCheck{c.ID, c.Name, c.Status, c.Notes, c.Output, orZero(c.Until)})
		}
		list = append(list, listedInstance{
			x.Node, x.ID, x.Service, x.Address, x.Version, x.Status, x.Tags, orZero(x.Since), checks, x.Backup, x.Unproven,
			string(x.State), x.Verdict, x.Reason,
		})
	}
	return list
}

func orZero(t *time.Time) time.Time { return *cmp.Or(t, new(time.Time)) }

// whyFailing says why an instance is not passing.
func whyFailing(c *apitypes.FailingCheck, now time.Time) string {
	switch {
	case c.ID == berth.NodeHealthCheckID:
		return choice.TextLost
	case c.Status != berth.StatusMaint:
		return c.Name + ": " + strings.TrimSpace(cmp.Or(c.Output, c.Notes, "no output"))
	}
	reason := (&berth.Check{Notes: c.Notes}).Reason()
	if orZero(c.Until).IsZero() {
		return reason
	}
	until := "until " + cli.ShortTime(*c.Until, now)
	if reason == "" {
		return until
	}
	return reason + " (" + until + ")"
}

// severity sorts the worst first.
func severity(x *inventory.Instance) int {
	return slices.Index([]string{berth.StatusCritical, berth.StatusWarning, "maintenance", berth.StatusPassing}, x.Status)
}

func (c *instancesCommand) Run(e *cli.Env, args []string) int {
	if len(args) > 1 {
		return e.Errorf("Error: give one name; got %q", args)
	}
	e.Agent = e.Agent.Live()
	agent, quiet := e.Agent, e.Agent.Stale()
	quiet.Warn, quiet.Refused = nil, nil
	self, err := quiet.Agent().Self(e.Ctx)
	own := err == nil && strings.EqualFold(cmp.Or(e.Flags.Client.Datacenter, self.Config.Datacenter), self.Config.Datacenter)
	if own { // the verdicts are those of the agent's DNS, also if the leader responds
		agent = agent.OnlyPassing(self.DebugConfig.DNSOnlyPassing)
	}
	all, err := agent.Catalog().Fleet(e.Ctx)
	if err != nil {
		e.Errorf("Error reading the instances: %v", err)
		if !e.Flags.Client.Stale && errors.Is(err, client.ErrNoLeader) {
			e.Errorf("Add -stale for the last known ones.")
		}
		return 1
	}
	found := slices.DeleteFunc(inventory.Instances(all), func(x inventory.Instance) bool { return len(args) > 0 && !x.HasName(args[0]) })
	if len(found) == 0 {
		defer inventory.SuggestIfUnknown(e, cmp.Or(args...))
	}
	if own && (e.Flags.Client.Stale || self.Stats["consul"]["leader_addr"] == "") {
		askOlderAgent(e.Ctx, quiet, self.Config.NodeName, found)
	}
	markFailedHosts(found)
	if c.broken {
		found = slices.DeleteFunc(found, func(x inventory.Instance) bool { return x.Status == berth.StatusPassing })
	}
	slices.SortStableFunc(found, func(a, b inventory.Instance) int {
		return cmp.Or(severity(&a)-severity(&b), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Node, b.Node))
	})
	switch {
	case e.WantsJSON() && len(found) == 0:
		return e.Show(json.RawMessage("null"), "") // as in 0.2.0
	case e.WantsJSON():
		return e.Show(listedInstances(found), "")
	case len(found) == 0 && c.broken:
		return e.Nothing("All instances are healthy.")
	case len(found) == 0:
		return e.Nothing("No instances.")
	}
	e.Table(instanceRows(found, time.Now(), e.Width() > 0))
	return 0
}

// askOlderAgent finds the failed hosts if the list has no states. Before 0.6.0, only a service's report shows them.
func askOlderAgent(ctx context.Context, agent *client.Client, node string, all []inventory.Instance) {
	reports := map[string]serviceurl.Report{}
	for i, x := range all {
		if x.State != "" || x.Node == node || x.Status == berth.StatusCritical {
			continue
		}
		if _, known := reports[x.Service]; !known {
			reports[x.Service], _ = agent.Agent().Reach(ctx, x.Service) // without it, the catalog's word stands
		}
		for _, in := range reports[x.Service].Instances {
			if in.Node == x.Node && in.ID == x.ID && in.Status == berth.StatusCritical {
				all[i].State = choice.Lost
			}
		}
	}
}

// markFailedHosts shows the instances of failed hosts as a leader would have recorded them.
func markFailedHosts(all []inventory.Instance) {
	check := apitypes.FailingCheck{ID: berth.NodeHealthCheckID, Name: berth.NodeHealthCheckName, Status: berth.StatusCritical}
	for i := range all {
		if x := &all[i]; x.State == choice.Lost && x.Status != berth.StatusCritical {
			x.Status, x.Since, x.Checks = berth.StatusCritical, nil, slices.Insert(x.Checks, 0, check)
		}
	}
}

func instanceRows(all []inventory.Instance, now time.Time, terminal bool) [][]string {
	rows := [][]string{{"Service", "Where", "Address", "Status", "Since", "Why"}}
	for i := range all {
		x := &all[i]
		where, since := x.Node, ""
		switch id := x.ShortID(); {
		case terminal && x.ContainerName != "" && x.ContainerName != id:
			where += "/" + x.ContainerName
		case id != x.Service:
			where += "/" + id
		}
		if !orZero(x.Since).IsZero() {
			since = cli.ShortTime(*x.Since, now)
		}
		rows = append(rows, []string{x.Service, where, x.Address, x.Status, since, whyNotChosen(x, now)})
	}
	return rows
}

// whyNotChosen says what is wrong with an instance, and what DNS does with it if its status would mislead.
func whyNotChosen(x *inventory.Instance, now time.Time) string {
	switch {
	case x.Status == berth.StatusWarning && x.Verdict == choice.NotHealthy.Name():
		return "not in DNS: " + x.Reason
	case len(x.Checks) > 0 && x.State != choice.Up && (x.Verdict == choice.Chosen.Name() || x.Verdict == choice.Yields.Name()):
		return whyFailing(&x.Checks[0], now) + " (in DNS as a last resort)"
	case len(x.Checks) > 0:
		return whyFailing(&x.Checks[0], now)
	case x.Unproven != "":
		return "not proven: " + x.Unproven
	case x.Backup:
		return "backup"
	}
	return x.Reason
}
