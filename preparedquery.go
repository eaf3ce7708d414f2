package berth

import (
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// PreparedQuery is a stored query for a service, with failover to other datacenters.
type PreparedQuery struct {
	ID          string
	Name        string
	Session     string
	Token       string
	Template    QueryTemplate
	Service     ServiceQuery
	DNS         QueryDNSOptions
	CreateIndex uint64
	ModifyIndex uint64
}

// QueryTemplate lets one prepared query answer for all names with a prefix.
type QueryTemplate struct {
	Type            string // "" or "name_prefix_match"
	Regexp          string
	RemoveEmptyTags bool
}

// placeholder matches one at the start of a text.
var placeholder = regexp.MustCompile(`^\$\{\s*(?:(name\.full|name\.prefix|name\.suffix|agent\.segment)|match\(\s*([0-9]+)\s*\))\s*\}`)

// ExpandTemplate replaces the placeholders ${name.full}, ${name.prefix}, ${name.suffix}, ${agent.segment}
// and ${match(N)} in text by what value returns for them. For the last one, value gets "match" and N.
// Write $${ for the text ${.
func ExpandTemplate(text string, value func(name string, n int) string) (string, error) {
	var out strings.Builder
	for rest := text; ; {
		before, _, found := strings.Cut(rest, "${")
		if !found {
			out.WriteString(rest)
			return out.String(), nil
		}
		rest = rest[len(before):]
		if literal, ok := strings.CutSuffix(before, "$"); ok {
			out.WriteString(literal + "${")
			rest = rest[len("${"):]
			continue
		}
		m := placeholder.FindStringSubmatch(rest)
		if m == nil {
			return "", fmt.Errorf("Bad format '%s': use ${name.full}, ${name.prefix}, ${name.suffix} or ${match(N)}", text)
		}
		name, n := m[1], 0
		if name == "" {
			name = "match"
			n, _ = strconv.Atoi(m[2]) // fails only for a number that is too large for any group
		}
		out.WriteString(before + value(name, n))
		rest = rest[len(m[0]):]
	}
}

// ServiceQuery says which instances a prepared query returns.
type ServiceQuery struct {
	Service        string
	Failover       QueryFailover
	OnlyPassing    bool
	IgnoreCheckIDs []string
	Near           string
	Tags           []string // "!tag" excludes
	NodeMeta       map[string]string
	ServiceMeta    map[string]string
	Connect        bool
}

// QueryFailover says where to look when the local datacenter has no instance.
type QueryFailover struct {
	NearestN    int
	Datacenters []string
	Targets     []QueryFailoverTarget
}

// QueryFailoverTarget is one datacenter to ask.
type QueryFailoverTarget struct {
	Peer       string
	Datacenter string
}

// QueryDNSOptions are DNS settings of a prepared query; TTL is a Go duration or "".
type QueryDNSOptions struct {
	TTL string
}

// QuerySource says from where a prepared query is executed. Results are sorted by the distance from there.
type QuerySource struct {
	Near  string     // node that the client has named; "" is Near of the query
	Agent string     // node of the agent that was asked, for "_agent" in Near
	IP    netip.Addr // address of the client, for "_ip" in Near
}

// QueryResult is the result of a prepared query.
type QueryResult struct {
	Service    string
	Nodes      []*HealthEntry
	DNS        QueryDNSOptions
	Datacenter string
	Failovers  int
	Sorted     bool `json:"-"` // Nodes are ordered by their distance from Near, and must not be shuffled
}
