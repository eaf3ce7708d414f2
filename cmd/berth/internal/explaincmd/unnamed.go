package explaincmd

import (
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
)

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

// sayingTheTitle matches the parts of a detail that only repeat the title of its reason.
var sayingTheTitle = regexp.MustCompile(`(no SERVICE_NAME for this port|loopback only, which other hosts cannot reach|address mode is published)$`)

// furtherDetail is the detail without what the title says.
func (r located) furtherDetail() string {
	return strings.Join(slices.DeleteFunc(strings.Split(r.Detail, "; "), sayingTheTitle.MatchString), "; ")
}

// namingLine is the container's entry in the list of all.
func (r located) namingLine() string {
	if r.Naming == nil {
		return r.furtherDetail()
	}
	line := strings.Join(r.Naming.Labels, " ")
	if remark := strings.TrimSpace(r.Naming.Note + " " + r.furtherDetail()); remark != "" {
		line += " (" + remark + ")"
	}
	return strings.TrimSpace(line)
}
