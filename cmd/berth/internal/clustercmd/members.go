package clustercmd

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
)

var memberSpecs = []cli.Spec{{
	Name: "members", Synopsis: "List the members of the cluster",
	Help: "Servers come first, then clients by name. When no member matches, nothing is printed\nand the exit status is 2.",
	New:  func() cli.Action { return new(membersCommand) },
}}

type membersCommand struct {
	detailed bool
	wan      bool
	status   string
	filter   string
}

func (c *membersCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	f.BoolVar(&c.detailed, "detailed", false, "show all tags, and what is wrong with a member if something is")
	f.BoolVar(&c.wan, "wan", false, "list the servers of all datacenters")
	f.StringVar(&c.status, "status", ".*", "only members whose status matches this regular expression")
	f.String("segment", "", "accepted; there are no network segments")
	f.StringVar(&c.filter, "filter", "", "only members for which this expression is true")
}

// exitNoMembers is the exit status when no member matches.
const exitNoMembers = 2

func (c *membersCommand) Run(e *cli.Env, _ []string) int {
	status, err := regexp.Compile(c.status)
	if err != nil {
		return e.Errorf("Error: -status: %v", err)
	}
	members, err := e.Agent.Agent().Members(e.Ctx, client.MemberQuery{WAN: c.wan, Filter: c.filter})
	if err != nil {
		return e.Errorf("Error retrieving members: %v", err)
	}
	members = slices.DeleteFunc(members, func(m berth.Member) bool { return !status.MatchString(m.Status.String()) })
	slices.SortFunc(members, func(a, b berth.Member) int {
		return cmp.Or(cmp.Compare(memberRank(a), memberRank(b)), cmp.Compare(a.Name, b.Name))
	})
	e.Result(listedMembers(members))
	if len(members) == 0 {
		if e.Agent.Hidden.Load() {
			e.Nothing("No members match.")
		}
		return exitNoMembers
	}
	if c.detailed {
		e.Table(detailedMembers(members))
		return 0
	}
	rows := [][]string{{"Node", "Address", "Status", "Type", "Build", "Protocol", "DC", "Partition", "Segment"}}
	for _, m := range members {
		build := strings.TrimSuffix(m.Tags["build"], ":") // version:commit, if the commit is known
		protocol := cmp.Or(m.Tags["vsn"], fmt.Sprint(m.ProtocolCur))
		rows = append(rows, []string{
			m.Name, memberAddr(m), m.Status.String(), memberType(m), build, protocol, m.Tags["dc"],
			cmp.Or(m.Tags["ap"], "default"), memberSegment(m),
		})
	}
	e.Table(rows)
	return 0
}

// listedMember is a member as the API has it, but with the words of the table in place of numbers.
type listedMember struct {
	berth.Member
	Status, Type string
}

func listedMembers(members []berth.Member) (list []listedMember) {
	for _, m := range members {
		list = append(list, listedMember{m, m.Status.String(), memberType(m)})
	}
	return list
}

// detailedMembers adds a column for remarks if a member has one.
func detailedMembers(members []berth.Member) [][]string {
	remarks := slices.ContainsFunc(members, func(m berth.Member) bool { return m.Remark != "" })
	rows := [][]string{{"Node", "Address", "Status", "Tags"}}
	if remarks {
		rows[0] = append(rows[0], "Remark")
	}
	for _, m := range members {
		var tags []string
		for _, k := range slices.Sorted(maps.Keys(m.Tags)) {
			tags = append(tags, k+"="+strings.ReplaceAll(m.Tags[k], ",", "+")) // commas separate the tags
		}
		row := []string{m.Name, memberAddr(m), m.Status.String(), strings.Join(tags, ",")}
		if remarks {
			row = append(row, cmp.Or(m.Remark, "-"))
		}
		rows = append(rows, row)
	}
	return rows
}

func memberAddr(m berth.Member) string {
	return net.JoinHostPort(m.Addr, strconv.Itoa(int(m.Port)))
}

func memberType(m berth.Member) string {
	switch m.Tags["role"] {
	case "consul":
		return "server"
	case "node":
		return "client"
	}
	return "unknown"
}

// memberRank sorts servers first.
func memberRank(m berth.Member) int {
	return slices.Index([]string{"server", "client", "unknown"}, memberType(m))
}

func memberSegment(m berth.Member) string {
	switch memberType(m) {
	case "server":
		return "<all>"
	case "client":
		return "<default>"
	}
	return ""
}
