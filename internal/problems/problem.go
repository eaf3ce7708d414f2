// Package problems works out what is wrong in a datacenter. The API, the web UI, `berth doctor`,
// the metrics and the notifications all show this one list. DESIGN.md says how it is made.
package problems

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	"berth/internal/text/plain"
)

// Problem is one cause that needs an operator. Its texts may contain users' text.
type Problem struct {
	ID         string // the same for as long as the problem is open
	Kind       Kind
	Severity   string
	Datacenter string
	Node       string `json:",omitempty"`
	Service    string `json:",omitempty"`
	Container  string `json:",omitempty"`
	// Nodes are the hosts that Why names, besides Node.
	Nodes []string `json:",omitempty"`
	// Services are the names that What counts for a proxy, or those that misspelt labels were meant to give.
	Services []string `json:",omitempty"`
	// Down are the services that the problem leaves without a healthy instance.
	Down        []string `json:",omitempty"`
	What        string
	Why         string
	Remedy      string
	Since       time.Time
	ExitCode    *int `json:",omitempty"`
	Dismissible bool `json:",omitempty"`
}

// Values of Problem.Severity.
const (
	Critical = "critical" // something does not work
	Warning  = "warning"
)

// WithoutNodes returns the problem for a token that may not read all of its Nodes.
func (p Problem) WithoutNodes() Problem {
	p.Nodes, p.Why = nil, "the details need node:read"
	if p.Kind == KindServiceDown || p.Kind == KindServiceDegraded { // their next step names a host
		p.Remedy = p.Kind.New(Problem{Service: p.Service}).Remedy
	}
	return p
}

// Title returns What without the host that follows a container's title, because scripts match the commands' lines.
func (p Problem) Title() string { return strings.TrimSuffix(p.What, " (on "+p.Node+")") }

var closingCommand = regexp.MustCompile(" (With Compose, run|Try) `")

// AdviceAndCommand splits the command off the Remedy of a container, for the same reason.
func (p Problem) AdviceAndCommand() (advice, command string) {
	if at := closingCommand.FindStringIndex(p.Remedy); at != nil && p.Container != "" {
		return p.Remedy[:at[0]], p.Remedy[at[0]+1:]
	}
	return p.Remedy, ""
}

// HasKind reports whether the list has a problem of that kind.
func HasKind(list []Problem, kind Kind) bool {
	return slices.ContainsFunc(list, func(p Problem) bool { return p.Kind == kind })
}

// IsAbsence reports whether the problem is that its host is not there.
func (p Problem) IsAbsence() bool { return p.Kind == KindHostSilent || p.Kind == KindHostMissing }

// FailsDoctor reports whether the problem decides the exit status of `berth doctor`.
func (p Problem) FailsDoctor() bool { return !table[p.Kind].advice }

// IsNote reports whether `berth doctor` keeps the problem out of its result, and only remarks on it.
func (p Problem) IsNote() bool { return table[p.Kind].note }

// IsOutage reports whether the problem is that a service or a host fails, as opposed to a wrong setting.
func (p Problem) IsOutage() bool {
	return len(p.Down) > 0 || slices.Contains([]Kind{
		KindServiceDown, KindServiceDegraded, KindOnBackups, KindFailedOver, KindCrash, KindOverdue,
		KindRouteBroken, KindHostSilent, KindHostCheck, KindDockerUnreachable, KindNoLeader,
	}, p.Kind)
}

// Sort puts conflicts first, then outages, and within a severity the newest.
func Sort(list []Problem) {
	slices.SortFunc(list, func(a, b Problem) int {
		return cmp.Or(
			a.rank()-b.rank(),
			strings.Compare(a.Severity, b.Severity),
			b.Since.Compare(a.Since),
			strings.Compare(a.ID, b.ID))
	})
}

const (
	maxExcerpt = 300 // characters
	maxNames   = 5
)

// excerpt makes one short line of a text such as a check's output.
func excerpt(text string) string {
	runes := []rune(strings.Join(strings.Fields(text), " "))
	if len(runes) > maxExcerpt {
		runes = append(runes[:maxExcerpt], '…')
	}
	return plain.Line(string(runes))
}

// Names lists the first few names in a sentence.
func Names(names []string) string {
	if len(names) > maxNames {
		return strings.Join(names[:maxNames], ", ") + " and others"
	}
	return strings.Join(names, ", ")
}

func sortedSet(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
