package problems

import (
	"slices"
	"strings"

	"berth/internal/text/redact"
)

// Source is a component that knows what is wrong with it. Findings is called often, and does not wait for the network.
type Source interface {
	Findings() []Finding
}

// Finding is a fault as a component reports it. The zero value means that nothing is wrong.
type Finding struct {
	Kind   Kind
	Node   string // only for a leader's finding about another host
	What   string // lower case; only for a kind whose row cannot say it
	Why    string // lower case, and the same from call to call: each change wakes the clients that watch the list
	Remedy string // replaces the row's
	Apart  *Apart // only for KindFork
}

// If returns a finding of this kind, or none if cause is nil.
func (k Kind) If(cause error) []Finding {
	if cause == nil {
		return nil
	}
	return []Finding{{Kind: k, Why: redact.Error(cause).Error()}}
}

// OfCluster returns a finding of KindCluster. what identifies it, and why includes the remedy.
func OfCluster(what, why string) Finding { return Finding{Kind: KindCluster, What: what, Why: why} }

// Unhealthy wraps the lines that Health has rendered elsewhere, so that it passes them on unchanged.
func Unhealthy(lines []string) (list []Finding) {
	for _, line := range lines {
		list = append(list, Finding{Kind: KindCluster, Why: line})
	}
	return list
}

// String returns the finding's own texts in one line, as for the log.
func (f Finding) String() string {
	text := f.Why
	if f.What != "" {
		text = f.What + ": " + text
	}
	if f.Remedy != "" {
		text += ". " + f.Remedy
	}
	return text
}

// Health renders an agent's findings for `berth health`.
func Health(findings []Finding) (unhealthy, warnings []string) {
	leaderless := slices.ContainsFunc(findings, func(f Finding) bool { return f.Kind == KindNoLeader })
	for _, f := range findings {
		if leaderless && f.Kind == KindStaleReplica {
			continue // a consequence
		}
		r, line := table[f.Kind], f.String()
		if r.advice {
			continue // the agent does its job, and no dismissal would end a warning here
		}
		if !r.public {
			line = f.Kind.New(Problem{Node: "this host"}).What
		}
		if r.unhealthy {
			unhealthy = append(unhealthy, line)
			continue
		}
		if !r.public || f.Remedy == "" {
			line += "; see `berth doctor`"
		}
		warnings = append(warnings, line)
	}
	return unhealthy, warnings
}

// Add lists an agent's findings as problems of its host. Of each kind the first counts, because they share an ID.
func (r *Report) Add(node string, findings []Finding) {
	for _, f := range findings {
		if !HasKind(r.Problems, f.Kind.Listed()) {
			p := Problem{Node: node, What: capitalize(f.What), Why: excerpt(f.Why), Remedy: f.Remedy}
			r.Problems = append(r.Problems, f.Kind.New(p, node))
		}
	}
}

func capitalize(text string) string {
	n := min(1, len(text))
	return strings.ToUpper(text[:n]) + text[n:]
}
