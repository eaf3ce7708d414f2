package labels

import (
	"maps"
	"slices"
	"strings"

	"berth/internal/text/spelling"
)

const (
	maxHints      = 16
	maxHintedName = 100  // bytes; no key is that long
	maxCompared   = 1000 // labels, and as many variables
)

// hint adds text to the hints, once.
func (s *settings) hint(text string) {
	if len(s.hints) < maxHints && !slices.Contains(s.hints, text) {
		s.hints = append(s.hints, text)
	}
}

// hintSpelling adds a hint for each label and variable of c that looks like a misspelt key.
func (s *settings) hintSpelling(c *Container) {
	names := slices.Sorted(maps.Keys(c.Labels))
	for _, name := range names[:min(len(names), maxCompared)] {
		s.hintName(setting{name: name, value: c.Labels[name], label: true})
	}
	for _, kv := range c.Env[:min(len(c.Env), maxCompared)] {
		name, value, _ := strings.Cut(kv, "=")
		s.hintName(setting{name: name, value: value})
	}
}

// hintName adds a hint if st is probably a misspelt key that would have an effect. The key may be set as well: then st is
// meant for another program.
func (s *settings) hintName(st setting) {
	meant := intended(st.name)
	if _, field, _ := parseKey(st.name); meant == "" && st.label &&
		strings.HasPrefix(field, "check_") && !isAnyCheckKey(field) {
		s.unusable(cut(st.from(), maxHintedName) + ": checks have no such key, see docs/labels.md")
	}
	if meant == "" || len(s.hints) == maxHints {
		return
	}
	st.scope, st.field, _ = parseKey(meant)
	set := slices.ContainsFunc(s.byField[st.field], func(o setting) bool { return st.scope.general() || o.scope == st.scope })
	// Programs have variables of their own. Without a port, only swapped letters tell that one was meant for berth.
	foreign := !st.label && st.scope.general() && (len(meant) != len(st.name) || !strings.HasPrefix(st.name, KeyPrefix))
	if !set && !foreign && s.applies(&st) {
		text := st.from() + ": did you mean " + meant + "?"
		s.hint(text)
		s.misspelt = append(s.misspelt, text)
	}
}

// intended returns the key that name was probably meant to be; "" when name is a key, or is not like one.
func intended(name string) string {
	prefix, rest, ok := strings.Cut(name, "_")
	if !ok || len(name) > maxHintedName || spelling.Distance(strings.ToUpper(prefix), "SERVICE") > 1 {
		return ""
	}
	port, tail, ok := strings.Cut(rest, "_")
	if ok && port != "" && port[0] >= '1' && port[0] <= '9' {
		port = strings.NewReplacer("O", "0", "o", "0", "I", "1", "l", "1").Replace(port)
		if _, _, isPort := parseRange(port); isPort {
			rest = port + "_" + tail
		}
	}
	key := KeyPrefix + strings.ToUpper(rest)
	_, field, _ := parseKey(key)
	near := nearestKey(field)
	switch {
	case near == "", near == field && key == KeyPrefix+strings.ToUpper(strings.TrimPrefix(name, KeyPrefix)):
		return ""
	case near != field && prefix != "SERVICE":
		return "" // two mistakes are none
	}
	return strings.TrimSuffix(key, strings.ToUpper(field)) + strings.ToUpper(near)
}

// nearestKey returns field if it is a key, or else the key that differs by one mistake. In a short word only a missing, added or
// swapped letter counts as one, since others make new words: game is not name.
func nearestKey(field string) string {
	if _, known := controlKeys[field]; known || isCheckKey(field) {
		return field
	}
	if field == "" || field == "interval" || field == "host" || strings.ContainsAny(field, "0123456789") {
		return "" // name2 is one of several names
	}
	for _, k := range allKeys {
		if longer := len(k) - len(field); longer < -1 || longer > 1 || len(k) < 4 || spelling.Distance(field, k) != 1 {
			continue
		}
		if sameLetters(field, k) || field[0] == k[0] && (len(field) != len(k) || len(k) >= 6) {
			return k
		}
	}
	return ""
}

var allKeys = slices.Concat(slices.Sorted(maps.Keys(controlKeys)), slices.Sorted(maps.Keys(checkKeys)))

func isCheckKey(field string) bool { _, ok := checkKeys[field]; return ok }

// isAnyCheckKey is isCheckKey that also knows the further checks, check_2_http to check_9_http.
func isAnyCheckKey(field string) bool {
	rest, ok := strings.CutPrefix(field, "check_")
	if len(rest) > 2 && rest[0] >= '2' && rest[0] <= '0'+lastCheckIndex && rest[1] == '_' {
		rest = rest[2:]
	}
	return ok && isCheckKey("check_"+rest)
}

func sameLetters(a, b string) bool {
	x, y := []byte(a), []byte(b)
	slices.Sort(x)
	slices.Sort(y)
	return string(x) == string(y)
}
