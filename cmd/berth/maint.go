package main

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/client"
)

var maintSpecs = []spec{{
	name: "maint", synopsis: "Set maintenance mode for this node or one of its services",
	help: "Without options, shows what is in maintenance.",
	make: func() action { return new(maintCommand) },
}}

type maintCommand struct {
	enable, disable bool
	reason, service string
	lasts           time.Duration
}

func (c *maintCommand) flags(f *flagSet) {
	f.http()
	f.formats()
	f.BoolVar(&c.enable, "enable", false, "enable maintenance mode")
	f.BoolVar(&c.disable, "disable", false, "disable maintenance mode")
	f.StringVar(&c.reason, "reason", "", "reason, shown to operators")
	f.lasting(&c.lasts)
	f.StringVar(&c.service, "service", "", "ID of the service; empty is the whole node")
}

func (c *maintCommand) run(e *env, args []string) int {
	switch {
	case len(args) > 0:
		return e.errorf("Error: unexpected argument %q", args[0])
	case c.enable && c.disable:
		return e.errorf("Only one of -enable or -disable may be provided")
	case !c.enable && !c.disable && (c.service != "" || c.reason != ""):
		return e.errorf("-service and -reason need -enable or -disable")
	case !c.enable && c.lasts > 0:
		return e.errorf("-for needs -enable")
	}
	if !c.enable && !c.disable {
		return c.list(e)
	}
	path, what := "/v1/agent/maintenance", "Node maintenance is now "
	if c.service != "" {
		path, what = "/v1/agent/service/maintenance/"+client.Segment(c.service), "Service maintenance is now "
	}
	q := client.Query("enable", strconv.FormatBool(c.enable), "reason", c.reason, "for", lastsText(c.lasts))
	if err := e.agent.Put(e.ctx, path, q, nil, nil); err != nil {
		if client.HasStatus(err, http.StatusNotFound) {
			defer e.suggestInstance(c.service)
		}
		return e.errorf("Error changing maintenance: %v", err)
	}
	state, suffix := "disabled", ""
	if c.enable {
		state = "enabled"
	}
	if c.service != "" {
		suffix = " for " + strconv.Quote(c.service)
	}
	e.printf("%s%s%s", what, state, suffix)
	return 0
}

func (c *maintCommand) list(e *env) int {
	self, err := e.self(e.ctx)
	if err != nil {
		return e.errorf("Error querying agent: %v", err)
	}
	var checks map[string]berth.Check
	if err := e.agent.Get(e.ctx, "/v1/agent/checks", nil, &checks); err != nil {
		return e.errorf("Error querying checks: %v", err)
	}
	var found []berth.Check
	for _, id := range slices.Sorted(maps.Keys(checks)) {
		ch := checks[id]
		switch {
		case id == berth.NodeMaintenanceCheckID:
			e.printf("Node:\n  Name:   %s\n  Reason: %s", self.Config.NodeName, ch.Notes)
		case strings.HasPrefix(id, berth.ServiceMaintenancePrefix):
			e.printf("Service:\n  ID:     %s\n  Reason: %s", ch.ServiceID, ch.Notes)
		default:
			continue
		}
		found = append(found, ch)
		if ch.Until != 0 {
			e.printf("  Until:  %s", untilText(ch.Until))
		}
		e.printf("")
	}
	e.result(found)
	if len(found) == 0 {
		return e.nothing("Nothing is in maintenance on this host. `berth drain` shows all hosts.")
	}
	return 0
}
