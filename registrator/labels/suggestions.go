package labels

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"berth/internal/text/plain"
)

// maxTrials bounds the work of tryOut. A setting's name, port and value may each need a trial.
const maxTrials = 5

// suggestion is a label or variable to write in place of a mistaken one.
type suggestion struct {
	name, value string // no name: there is no suggestion
	label       bool
	replaces    string // the name of the mistaken one
	fault       string // why it would not work either
}

// rewritten suggests another name and value for s.
func (s *setting) rewritten(name, value string) suggestion {
	return suggestion{name: name, value: value, label: s.label, replaces: s.name}
}

// renamed suggests another key for the value of s.
func (s *setting) renamed(sc scope, field string) suggestion {
	return s.rewritten(keyName(sc, field), s.value)
}

func (s suggestion) from() string { return (&setting{name: s.name, label: s.label}).from() }

// suggest completes why, which may be empty, with what was probably meant in place of st. Every suggestion goes
// through here, so that tryOut can correct or withdraw it.
func (s *settings) suggest(st *setting, why string, meant suggestion) string {
	if meant.name == "" {
		return why
	}
	if _, seen := s.suggestions[st.from()]; !seen {
		s.suggestions[st.from()] = meant
	}
	meant = s.suggestions[st.from()]
	if meant.value != st.value && !plain.Is(meant.value) { // it could not be printed as it is
		meant.fault = "its value holds control characters"
	}
	switch {
	case meant.fault != "" && why == "":
		return "there is no such key, and " + meant.name + " would not work either: " + meant.fault
	case meant.fault != "":
		return why
	case meant.value != st.value:
		meant.name += "=" + meant.value
	}
	return strings.TrimPrefix(why+"; did you mean ", "; ") + meant.name + "?"
}

// tryOut reads c as if its owner had followed all suggestions. One that leads to a further suggestion is replaced by
// that, and one that is still reported gets a fault.
func tryOut(c *Container, suggestions map[string]suggestion, read func(*Container) *settings) map[string]suggestion {
	tried := maps.Clone(suggestions)
	for range maxTrials {
		keys := read(c.following(tried))
		corrected, faulty := map[string]suggestion{}, map[string]suggestion{}
		for from, s := range tried {
			switch next, ok := keys.suggestions[s.from()]; {
			case s.fault != "":
			case ok:
				s.name, s.value = next.name, next.value
				corrected[from] = s
			case keys.faults[s.from()] != "":
				s.fault = keys.faults[s.from()]
				faulty[from] = s
			}
		}
		switch {
		case len(corrected) > 0: // that may also mend the faulty ones
			maps.Copy(tried, corrected)
		case len(faulty) > 0: // the others must work without them
			maps.Copy(tried, faulty)
		default:
			return tried
		}
	}
	for from, s := range tried {
		s.fault = cmp.Or(s.fault, "there are further mistakes")
		tried[from] = s
	}
	return tried
}

// following returns c with the suggestions in place of their settings. Those that cannot be followed get a fault.
func (c *Container) following(suggestions map[string]suggestion) *Container {
	changed := *c
	changed.Labels, changed.Env = maps.Clone(c.Labels), slices.Clone(c.Env)
	for _, from := range slices.Sorted(maps.Keys(suggestions)) {
		s := suggestions[from]
		switch {
		case s.fault != "":
		case s.name != s.replaces && changed.ownerSets(s.name, s.label):
			s.fault = "it is set already"
		case s.label:
			delete(changed.Labels, s.replaces)
			changed.Labels[s.name] = s.value
		default:
			replaced := func(variable string) bool { return strings.HasPrefix(variable, s.replaces+"=") }
			changed.Env = append(slices.DeleteFunc(changed.Env, replaced), s.name+"="+s.value)
		}
		suggestions[from] = s
	}
	return &changed
}
