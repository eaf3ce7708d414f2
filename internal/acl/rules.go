package acl

import (
	"maps"
	"slices"
	"strings"
)

// Rules are the merged rules of some policies. They never change.
type Rules struct{ tables [resources]table }

// table has the rules of one resource, sorted by name. The first entry is "", which every name begins with.
type table []entry

type entry struct {
	name   string
	exact  *rule // for exactly this name; nil: there is none
	prefix *rule // for names that begin with this one: its own rule, or that of a shorter prefix, or the default
	parent int   // the longest other entry that this name begins with
}

// Compile merges policies. byDefault is the level of what no rule names; for resource ACL that is always Deny.
func Compile(policies []*Policy, byDefault Level) *Rules {
	var merged [resources]map[string]entry
	for _, p := range policies {
		for i := range p.rules {
			r := &p.rules[i]
			if merged[r.what] == nil {
				merged[r.what] = map[string]entry{"": {}}
			}
			e := merged[r.what][r.name]
			if r.prefix {
				e.prefix = stronger(e.prefix, r)
			} else {
				e.exact = stronger(e.exact, r)
			}
			merged[r.what][r.name] = e
		}
	}
	out, bare := &Rules{}, table{{prefix: &rule{level: byDefault}}} // many resources share the table without rules
	for what := range out.tables {
		out.tables[what] = bare
	}
	out.tables[ACL] = table{{prefix: &rule{level: Deny}}}
	for what, entries := range merged {
		if entries != nil {
			out.tables[what] = newTable(entries, out.tables[what][0].prefix)
		}
	}
	return out
}

// stronger returns the rule that counts when two are for the same names: deny before write, list and read.
func stronger(a, b *rule) *rule {
	if a == nil || a.level != Deny && (b.level == Deny || b.level > a.level) {
		return b
	}
	return a
}

func newTable(entries map[string]entry, otherwise *rule) table {
	t := make(table, 0, len(entries))
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		e := entries[name]
		e.name = name
		if name != "" {
			e.parent = t.parent(len(t)-1, name)
			otherwise = t[e.parent].prefix
		}
		if e.prefix == nil {
			e.prefix = otherwise
		}
		t = append(t, e)
	}
	return t
}

// parent returns the longest entry that name begins with. i is the last entry before name: every entry between the one we
// look for and name begins with the one we look for, so it is i or among the parents of i.
func (t table) parent(i int, name string) int {
	for !strings.HasPrefix(name, t[i].name) {
		i = t[i].parent
	}
	return i
}

// find returns the longest entry that name begins with, and whether that is name itself.
func (t table) find(name string) (e *entry, itself bool) {
	first, end := 0, len(t)
	for first < end {
		middle := (first + end) / 2
		switch c := strings.Compare(t[middle].name, name); {
		case c == 0:
			return &t[middle], true
		case c < 0:
			first = middle + 1
		default:
			end = middle
		}
	}
	return &t[t.parent(first-1, name)], false
}

// decide returns the rule that counts for name.
func (t table) decide(name string) *rule {
	e, itself := t.find(name)
	if itself && e.exact != nil {
		return e.exact
	}
	return e.prefix
}

// allows tells whether the rule gives a level. No rule gives less than Read, so a level that was not set is not allowed by Deny.
func (r *rule) allows(level Level) bool { return r.level >= max(level, Read) }

// Allows decides. It takes no lock and allocates nothing.
func (r *Rules) Allows(what Resource, level Level, name string) bool {
	return r.tables[what].decide(name).allows(level)
}

// AllowsBelow decides about a name and all names that begin with it: no rule below it may give less. A rule for exactly this name
// says nothing about the others.
func (r *Rules) AllowsBelow(what Resource, level Level, prefix string) bool {
	t := r.tables[what]
	if e, _ := t.find(prefix); !e.prefix.allows(level) {
		return false
	}
	first, _ := slices.BinarySearchFunc(t, prefix, func(e entry, name string) int { return strings.Compare(e.name, name) })
	for i := first; i < len(t) && strings.HasPrefix(t[i].name, prefix); i++ {
		if e := &t[i]; !e.prefix.allows(level) || e.exact != nil && !e.exact.allows(level) {
			return false
		}
	}
	return true
}

// AllowsAll tells whether every name of a resource is allowed, so that lists need not be looked at.
func (r *Rules) AllowsAll(what Resource, level Level) bool { return r.AllowsBelow(what, level, "") }

// AllowsAnyWrite reports whether there is something that the rules allow to write.
func (r *Rules) AllowsAnyWrite() bool {
	writes := func(e entry) bool { return e.prefix.allows(Write) || e.exact != nil && e.exact.allows(Write) }
	return slices.ContainsFunc(r.tables[:identity], func(t table) bool { return slices.ContainsFunc(t, writes) })
}

// Decision is the answer of Explain.
type Decision struct {
	Allowed bool
	Policy  string // whose rule decided; "" when no rule names the resource, and the default decided
	Rule    string // as it would be written: service_prefix "web-" { policy = "write" }
}

// Explain decides as Allows does, and names the rule that decided.
func (r *Rules) Explain(what Resource, level Level, name string) Decision {
	by := r.tables[what].decide(name)
	d := Decision{Allowed: by.allows(level)}
	if by.policy != nil {
		d.Policy, d.Rule = by.policy.Name, by.String()
	}
	return d
}
