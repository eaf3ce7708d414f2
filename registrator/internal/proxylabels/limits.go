package proxylabels

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The limits of one container. Names and paths multiply, so they are counted before they are combined.
const (
	maxValue        = 8 << 10 // bytes of a label or variable
	maxNames        = 1 << 12 // in any domain, and once for each rule or address
	maxCombinations = 1 << 16
)

// budget counts one container's settings against the limits, and records those that are left out.
type budget struct {
	names, combinations int
	skipped             map[string][]string // labels and variables, by reason
}

// admit reports whether a setting fits within the limits, and counts it if so.
func (b *budget) admit(from string, names, combinations int) bool {
	switch {
	case b.combinations+combinations > maxCombinations:
		b.skip(from, fmt.Sprintf("a container's proxy labels may have %d combinations of names and paths", maxCombinations))
	case b.names+names > maxNames:
		b.skip(from, fmt.Sprintf("a container's proxy labels may mention %d names", maxNames))
	default:
		b.names += names
		b.combinations += combinations
		return true
	}
	return false
}

// withoutHuge returns the labels or variables, as kind calls them, that are short enough to be read.
func (b *budget) withoutHuge(kind string, values map[string]string) map[string]string {
	values = maps.Clone(values)
	for name, value := range values {
		if len(value) <= maxValue {
			continue
		}
		delete(values, name)
		if kind == "env" || isTraefikRule(name) || isCaddyRouting(name) {
			b.skip(kind+" "+name, fmt.Sprintf("longer than %d KiB", maxValue>>10))
		}
	}
	return values
}

func (b *budget) skip(from, reason string) { b.skipped[reason] = append(b.skipped[reason], from) }

// notes returns one sentence for each reason why settings were left out.
func (b *budget) notes() (notes []string) {
	for reason, settings := range b.skipped {
		subject := fmt.Sprintf("%.120s", slices.Min(settings))
		if len(settings) > 1 {
			subject += fmt.Sprintf(" and %d more", len(settings)-1)
		}
		notes = append(notes, subject+": not read, "+reason)
	}
	slices.Sort(notes)
	return notes
}

// product multiplies two counts. It stops above the limits, so that a 32-bit int cannot overflow.
func product(a, b int) int { return int(min(int64(a)*int64(b), maxCombinations+1)) }

func isTraefikRule(label string) bool {
	return strings.HasPrefix(label, "traefik.") && strings.HasSuffix(strings.ToLower(label), ".rule")
}

// isCaddyRouting reports whether a label can hold a site's names or paths.
func isCaddyRouting(label string) bool {
	m := caddyLabel.FindStringSubmatch(label)
	if m == nil {
		return false
	}
	directive, subdirective := m[2], m[3]
	isHandler := subdirective == "" && slices.Contains(caddyHandlers, directive)
	return directive == "" || directive[0] == '@' || isHandler
}
