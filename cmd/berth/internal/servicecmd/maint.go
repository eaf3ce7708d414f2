package servicecmd

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/text/duration"
)

var maintSpecs = []cli.Spec{{
	Name: "maint", Synopsis: "Set maintenance mode for this node or one of its services",
	Help: "Without options, shows what is in maintenance.",
	New:  func() cli.Action { return new(maintCommand) },
}}

type maintCommand struct {
	enable, disable bool
	reason, service string
	lasts           time.Duration
}

func (c *maintCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	f.BoolVar(&c.enable, "enable", false, "enable maintenance mode")
	f.BoolVar(&c.disable, "disable", false, "disable maintenance mode")
	f.StringVar(&c.reason, "reason", "", "reason, shown to operators")
	lastingFlag(f, &c.lasts, "-disable")
	f.StringVar(&c.service, "service", "", "ID of the service; empty is the whole node")
}

func (c *maintCommand) Run(e *cli.Env, args []string) int {
	switch {
	case len(args) > 0:
		return e.Errorf("Error: unexpected argument %q", args[0])
	case c.enable && c.disable:
		return e.Errorf("Only one of -enable or -disable may be provided")
	case !c.enable && !c.disable && (c.service != "" || c.reason != ""):
		return e.Errorf("-service and -reason need -enable or -disable")
	case !c.enable && c.lasts > 0:
		return e.Errorf("-for needs -enable")
	}
	if !c.enable && !c.disable {
		return c.list(e)
	}
	var err error
	m, what := client.Maintenance{Enable: c.enable, Reason: c.reason, For: c.lasts}, "Node maintenance is now "
	if c.service == "" {
		err = e.Agent.Agent().MaintainNode(e.Ctx, m)
	} else {
		what = "Service maintenance is now "
		err = e.Agent.Agent().MaintainService(e.Ctx, c.service, m)
	}
	if err != nil {
		if client.HasStatus(err, http.StatusNotFound) {
			defer inventory.SuggestInstance(e, c.service)
		}
		return e.Errorf("Error changing maintenance: %v", err)
	}
	state, suffix := "disabled", ""
	if c.enable {
		state = "enabled"
	}
	if c.service != "" {
		suffix = " for " + strconv.Quote(c.service)
	}
	e.Printf("%s%s%s", what, state, suffix)
	return 0
}

func (c *maintCommand) list(e *cli.Env) int {
	self, err := e.Agent.Agent().Self(e.Ctx)
	if err != nil {
		return e.Errorf("Error querying agent: %v", err)
	}
	checks, err := e.Agent.Agent().Checks(e.Ctx)
	if err != nil {
		return e.Errorf("Error querying checks: %v", err)
	}
	var found []berth.Check
	for _, id := range slices.Sorted(maps.Keys(checks)) {
		ch := checks[id]
		switch {
		case id == berth.NodeMaintenanceCheckID:
			e.Printf("Node:\n  Name:   %s\n  Reason: %s", self.Config.NodeName, ch.Notes)
		case strings.HasPrefix(id, berth.ServiceMaintenancePrefix):
			e.Printf("Service:\n  ID:     %s\n  Reason: %s", ch.ServiceID, ch.Notes)
		default:
			continue
		}
		found = append(found, ch)
		if ch.Until != 0 {
			e.Printf("  Until:  %s", untilText(ch.Until))
		}
		e.Printf("")
	}
	e.Result(found)
	if len(found) == 0 {
		return e.Nothing("Nothing is in maintenance on this host. `berth drain` shows all hosts.")
	}
	return 0
}

// lastingFlag adds the flag for the duration of a maintenance. end is the command's flag that ends one.
func lastingFlag(f *cli.FlagSet, to *time.Duration, end string) {
	f.Func("for", "duration, such as 30m; the default is until "+end, func(text string) (err error) {
		if *to, err = duration.Parse(text); err != nil || *to <= 0 {
			return errors.New("use a duration such as 30m")
		}
		return nil
	})
}
