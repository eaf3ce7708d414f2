package acl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"berth"
)

// Policy is a set of rules that was read.
type Policy struct {
	Name  string // for Explain
	rules []rule
}

type rule struct {
	policy *Policy // nil: the default
	what   Resource
	prefix bool   // for all names that begin with name
	name   string // "" with prefix for resources without names
	level  Level
}

// String is the rule as text that Parse reads.
func (r *rule) String() string {
	if !r.what.named() {
		return fmt.Sprintf("%s = %q", r.what, r.level)
	}
	kind := r.what.String()
	if r.prefix {
		kind += "_prefix"
	}
	name := strings.ReplaceAll(strconv.Quote(r.name), "${", `$\x7b`) // HCL would look for an expression there
	return fmt.Sprintf("%s %s { policy = %q }", kind, name, r.level)
}

// Parse reads rules in HCL or JSON. hints are about rules that are valid and have no effect.
func Parse(name, text string) (p *Policy, hints []string, err error) {
	return parse(name, text, false)
}

// ParseLastWins is Parse for rules that may set a value twice. Older versions of Consul accepted
// that, and newer ones still read such a policy if it is stored.
func ParseLastWins(name, text string) (*Policy, error) {
	p, _, err := parse(name, text, true)
	return p, err
}

func parse(name, text string, lastWins bool) (p *Policy, hints []string, err error) {
	r := reader{text: strings.ReplaceAll(text, "\r\n", "\n"), policy: &Policy{Name: name}, lastWins: lastWins}
	members, err := r.members()
	if err == nil {
		err = r.once(members)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, m := range members {
		if err := r.resource(m); err != nil {
			return nil, nil, err
		}
	}
	return r.policy, r.hints, nil
}

// reader makes rules of what the text says.
type reader struct {
	text   string
	policy *Policy
	hints  []string

	lastWins bool
}

// failed is the error for text that is no rule.
func (r *reader) failed(format string, args ...any) error {
	return berth.Rejected("Failed to parse ACL rules: " + fmt.Sprintf(format, args...))
}

// once refuses a value that is set twice, since it would not be clear which one counts.
func (r *reader) once(members []member) error {
	seen := map[string]bool{}
	for _, m := range members {
		if !m.object && seen[m.word()] && !r.lastWins {
			return r.failed("The argument %q at %s was already set. Each argument can only be defined once", m.name, r.place(m.at))
		}
		seen[m.word()] = seen[m.word()] || !m.object
	}
	return nil
}

// resource reads a member of the top level: all rules for one kind of names, or the level of a resource without names.
func (r *reader) resource(m member) error {
	word := m.word()
	kind, prefix := strings.CutSuffix(word, "_prefix")
	if kind == "namespace" || kind == "partition" || word == "sentinel" { // Consul Enterprise
		return nil
	}
	i := slices.Index(resourceNames[:], kind)
	what := Resource(i)
	switch {
	case i < 0, prefix && !what.named():
		return r.failed("unknown resource %q at %s", m.name, r.place(m.at))
	case !what.named():
		if m.object {
			return r.failed(`%s at %s needs a level: %[1]s = "read"`, word, r.place(m.at))
		}
		if r.lastWins {
			r.policy.rules = slices.DeleteFunc(r.policy.rules, func(earlier rule) bool { return earlier.what == what })
		}
		if m.value == "" {
			return nil
		}
		return r.add(m, word, rule{what: what, prefix: true})
	case !m.object:
		return r.failed(`%s at %s needs a name: %[1]s "web" { policy = "read" }`, word, r.place(m.at))
	}
	for _, n := range m.members {
		if !n.object {
			return r.failed(`%s at %s needs a name: %[1]s "web" { policy = "read" }`, word, r.place(m.at))
		}
		if err := r.named(n, word, rule{what: what, prefix: prefix, name: n.name}); err != nil {
			return err
		}
	}
	return nil
}

// named reads the rule for one name.
func (r *reader) named(m member, word string, to rule) error {
	if err := r.once(m.members); err != nil {
		return err
	}
	policy := member{at: m.at}
	for _, n := range m.members {
		switch {
		case n.word() == "policy":
			policy = n
		case n.word() == "intentions" && (to.what == Service || to.what == identity):
			if _, _, ok := Named("service", n.value); !ok && n.value != "" {
				return berth.Rejected(fmt.Sprintf("Invalid %s intentions: %q for %q at %s", word, n.value, m.name, r.place(n.at)))
			}
		case n.word() == "sentinel": // Consul Enterprise
		default:
			return r.failed("unknown member %q of %s %q at %s", n.name, word, m.name, r.place(n.at))
		}
	}
	if hint := word + ` "" matches nothing; ` + word + `_prefix "" matches all`; m.name == "" && !to.prefix && !slices.Contains(r.hints, hint) {
		r.hints = append(r.hints, hint)
	}
	if strings.ContainsFunc(m.name, func(c rune) bool { return !strconv.IsPrint(c) && c > 0x7f }) {
		r.hints = append(r.hints, fmt.Sprintf("%s %+q has an invisible character", word, m.name))
	}
	return r.add(policy, word, to)
}

// add adds a rule with the level that m has.
func (r *reader) add(m member, word string, to rule) error {
	_, level, ok := Named(to.what.String(), m.value)
	if !ok {
		of := ""
		if to.what.named() {
			of = fmt.Sprintf(" for %q", to.name)
		}
		return berth.Rejected(fmt.Sprintf("Invalid %s policy: %q%s at %s", word, m.value, of, r.place(m.at)))
	}
	to.policy, to.level = r.policy, level
	if to.prefix || to.name != "" {
		r.policy.rules = append(r.policy.rules, to)
	}
	return nil
}
