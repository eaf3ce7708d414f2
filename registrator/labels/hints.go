package labels

import (
	"cmp"
	"slices"
	"strings"

	"berth/registrator/internal/secrets"
)

const maxHints = 16

// note adds text to the report, once.
func (s *settings) note(text string) {
	if !s.noted[text] && len(s.noted) < 2*maxKeys {
		s.noted[text] = true
		s.dropped = append(s.dropped, text)
	}
}

// hint adds text to the hints, once.
func (s *settings) hint(text string) {
	if len(s.hints) < maxHints && !slices.Contains(s.hints, text) {
		s.hints = append(s.hints, text)
	}
}

// unusable reports a setting that was meant for berth and has no effect. It is also a hint, so
// that the overview shows it: an instance that has lost its check looks healthy.
func (s *settings) unusable(text string) {
	if !s.noted[text] && len(s.ineffective) < maxHints {
		s.ineffective = append(s.ineffective, text)
	}
	s.note(text)
	s.hint(text)
}

// first reports whether st has not been reported yet. Each setting gets one report.
func (s *settings) first(st *setting) bool {
	from := st.from()
	seen := s.reported[from]
	s.reported[from] = true
	return !seen
}

// fail notes that st is a mistake, and reports whether it has not been reported yet.
func (s *settings) fail(st *setting, why string) (first bool) {
	s.faults[st.from()], _, _ = strings.Cut(why, "; did you mean ")
	return s.first(st)
}

// drop notes that st has no effect, which is no mistake.
func (s *settings) drop(st *setting, why string) {
	if s.first(st) {
		s.note(st.from() + ": " + why)
	}
}

// refuse reports that st, or a part of its value, has no effect.
func (s *settings) refuse(st *setting, why string) {
	s.fail(st, why)
	if text := cut(st.from(), maxHintedName) + ": " + why; st.forBerth() {
		s.unusable(text)
	} else {
		s.note(text)
	}
}

// correct reports that st was probably meant to be written otherwise. why may be empty.
func (s *settings) correct(st *setting, why string, meant suggestion) {
	if !s.fail(st, cmp.Or(why, "there is no such key")) || len(s.hints) == maxHints {
		return
	}
	text := st.from() + ": " + s.suggest(st, why, meant)
	s.hint(text)
	s.misspelt = append(s.misspelt, text)
	if _, field, _ := parseKey(meant.name); field == "name" {
		s.meantNames = append(s.meantNames, cut(meant.value, maxHintedName))
	}
}

// reject notes that the value of a key has no effect, with the label or variable that has it. Values that may be secrets
// are not shown.
func (s *settings) reject(field, value, why string) {
	list := s.byField[field]
	if len(list) == 0 {
		return
	}
	st := &list[max(0, slices.IndexFunc(list, func(st setting) bool { // else the value was expanded
		return strings.TrimSpace(st.value) == strings.TrimSpace(value)
	}))]
	hasQuery := strings.HasPrefix(field, "check") && strings.Contains(value, "?")
	if hasQuery || strings.HasSuffix(field, "header") || strings.HasSuffix(field, "body") || secrets.Likely(field, value) {
		value = "..."
	}
	s.fail(st, why)
	if text := st.from() + "=" + cut(value, 80) + ": " + why; st.label || plainlyForBerth(st.name) {
		s.unusable(text)
	} else {
		s.note(text)
	}
}
