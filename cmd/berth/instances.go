package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/client"
)

var instancesSpecs = []spec{{
	name: "instances", args: "[NAME]", synopsis: "List service instances with their hosts and health",
	flagsAfterDashes: true,
	help: "Those that are not healthy come first. With NAME, shows only the instances of that service, host or container, or with that\n" +
		"tag or version.",
	make: func() action { return new(instancesCommand) },
}}

type instancesCommand struct {
	broken bool
}

func (c *instancesCommand) flags(f *flagSet) {
	f.server()
	f.formats()
	f.BoolVar(&c.broken, "broken", false, "only instances that are not healthy")
}

// fleet is the response of /v1/catalog/instances.
type fleet struct {
	Nodes []struct {
		Node      string
		Instances []instance
	}
}

func (f fleet) instances() (all []instance) {
	for _, n := range f.Nodes {
		for _, x := range n.Instances {
			x.Node = n.Node
			all = append(all, x)
		}
	}
	return all
}

// instance is an instance in the answer of /v1/catalog/instances.
type instance struct {
	Node, ID, Service, Address, Version, Status string
	Tags                                        []string
	Since                                       time.Time      `json:",omitzero"`
	Checks                                      []failingCheck `json:",omitempty"`
	Backup                                      bool           `json:",omitempty"`
}

type failingCheck struct {
	ID, Name, Status, Notes, Output string
	Until                           time.Time `json:",omitzero"` // end of a maintenance
}

// why says why an instance is not passing.
func (c *failingCheck) why(now time.Time) string {
	switch {
	case c.ID == berth.NodeHealthCheckID:
		return textHostFailed
	case c.Status != berth.StatusMaint:
		return c.Name + ": " + strings.TrimSpace(cmp.Or(c.Output, c.Notes, "no output"))
	}
	reason := (&berth.Check{Notes: c.Notes}).Reason()
	if c.Until.IsZero() {
		return reason
	}
	until := "until " + shortTime(c.Until, now)
	if reason == "" {
		return until
	}
	return reason + " (" + until + ")"
}

// container is the name that the container has if no label gives the instance another ID.
func (x *instance) container() string {
	if parts := strings.Split(x.ID, ":"); len(parts) > 2 {
		return parts[1]
	}
	return x.ID
}

func (x *instance) is(name string) bool {
	return slices.ContainsFunc(append([]string{x.Service, x.Node, x.ID, x.container(), x.Version, x.Address}, x.Tags...), func(s string) bool { return strings.EqualFold(s, name) })
}

// severity sorts the worst first.
func (x *instance) severity() int {
	return slices.Index([]string{berth.StatusCritical, berth.StatusWarning, "maintenance", berth.StatusPassing}, x.Status)
}

func (c *instancesCommand) run(e *env, args []string) int {
	if len(args) > 1 {
		return e.errorf("Error: give one name; got %q", args)
	}
	var all fleet
	if err := e.agent.Get(e.ctx, "/v1/catalog/instances", nil, &all); err != nil {
		e.errorf("Error reading the instances: %v", err)
		if !e.flags.client.Stale && lacksLeader(err) {
			e.errorf("Add -stale for the last known ones.")
		}
		return 1
	}
	found := slices.DeleteFunc(all.instances(), func(x instance) bool { return len(args) > 0 && !x.is(args[0]) })
	if len(found) == 0 {
		defer e.suggestIfUnknown(cmp.Or(args...))
	}
	if e.flags.client.Stale {
		markFailedHosts(e, found)
	}
	if c.broken {
		found = slices.DeleteFunc(found, func(x instance) bool { return x.Status == berth.StatusPassing })
	}
	slices.SortStableFunc(found, func(a, b instance) int {
		return cmp.Or(a.severity()-b.severity(), cmp.Compare(a.Service, b.Service), cmp.Compare(a.Node, b.Node))
	})
	switch {
	case e.wantsJSON() && len(found) == 0:
		return e.show(json.RawMessage("null"), "") // as in 0.2.0
	case e.wantsJSON():
		return e.show(found, "")
	case len(found) == 0 && c.broken:
		return e.nothing("All instances are healthy.")
	case len(found) == 0:
		return e.nothing("No instances.")
	}
	e.table(instanceRows(found, time.Now()))
	return 0
}

func lacksLeader(err error) bool {
	var refused *client.StatusError
	return errors.As(err, &refused) && (refused.Text == berth.ErrNoLeader.Error() || refused.Text == berth.ErrNoServers.Error())
}

// markFailedHosts shows the instances of failed hosts as a leader would have recorded them. Where the agent does not
// say which those are, the catalog's word stands.
func markFailedHosts(e *env, all []instance) {
	self, err := e.self(e.ctx)
	if dc := e.flags.client.Datacenter; err != nil || dc != "" && !strings.EqualFold(dc, self.Config.Datacenter) {
		return
	}
	e.agent.Warn = nil // it would be repeated for each service
	hosts := newFailedHosts(e, self.Config.NodeName)
	check := failingCheck{ID: berth.NodeHealthCheckID, Name: berth.NodeHealthCheckName, Status: berth.StatusCritical}
	for i := range all {
		x := &all[i]
		if x.Status != berth.StatusPassing && x.Status != berth.StatusWarning {
			continue
		}
		if failed, err := hosts.has(x.Node, x.Service, x.ID); err != nil {
			return
		} else if failed {
			x.Status, x.Since, x.Checks = berth.StatusCritical, time.Time{}, slices.Insert(x.Checks, 0, check)
		}
	}
}

func instanceRows(all []instance, now time.Time) [][]string {
	rows := [][]string{{"Service", "Where", "Address", "Status", "Since", "Why"}}
	for i := range all {
		x := &all[i]
		where, since, why := x.Node, "", ""
		if name := x.container(); name != x.Service {
			where += "/" + name
		}
		if !x.Since.IsZero() {
			since = shortTime(x.Since, now)
		}
		if len(x.Checks) > 0 {
			why = x.Checks[0].why(now)
		} else if x.Backup {
			why = "backup"
		}
		rows = append(rows, []string{x.Service, where, x.Address, x.Status, since, why})
	}
	return rows
}
