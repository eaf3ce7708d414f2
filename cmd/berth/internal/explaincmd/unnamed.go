package explaincmd

import (
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
)

const reasonUnnamed = "explicit-no-name"

// explainUnnamed says once for all ports that a container has no name. It returns the ports that have another reason.
func explainUnnamed(e *cli.Env, r located) []berth.PortReport {
	if r.Naming == nil {
		unregistered(e, r.Reason, r.furtherDetail(), r.Advice)
	} else {
		unregistered(e, r.Reason, r.furtherDetail(), berth.Advice{Title: r.Title})
		r.Naming = r.namingAmongAll(e)
		fields(e, "Add the label", r.Naming.Labels)
		field(e, "Note", r.Naming.Note)
	}
	return slices.DeleteFunc(slices.Clone(r.Ports), func(p berth.PortReport) bool { return p.Reason == r.Reason })
}

// namingAmongAll returns the naming in the list of all hosts' containers, where other hosts' projects count too.
func (r located) namingAmongAll(e *cli.Env) *berth.Naming {
	if r.Naming.Qualified == nil {
		return r.Naming
	}
	agent := *e.Agent
	agent.Warn = nil
	hosts, _ := agent.Catalog().Containers(e.Ctx, "") // without a server, the host's own suggestion stands
	for _, h := range hosts {
		for _, listed := range h.Containers {
			if listed.Container == r.Container && listed.Naming != nil {
				return listed.Naming
			}
		}
	}
	return r.Naming
}

// furtherDetail is the detail without what the title says.
func (r located) furtherDetail() string {
	parts := strings.Split(r.Detail, "; ")
	repeats := func(part string) bool { return strings.HasSuffix(part, "no SERVICE_NAME for this port") }
	return strings.Join(slices.DeleteFunc(parts, repeats), "; ")
}

// namingLine is the container's entry in the list of all.
func (r located) namingLine() string {
	line := strings.Join(r.Naming.Labels, " ")
	if remark := strings.TrimSpace(r.Naming.Note + " " + r.furtherDetail()); remark != "" {
		line += " (" + remark + ")"
	}
	return strings.TrimSpace(line)
}
