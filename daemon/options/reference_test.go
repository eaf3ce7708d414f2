package options

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/config"
)

// listedKeys returns the keys in the first column of a page's tables.
func listedKeys(page string) (keys []string) {
	key := regexp.MustCompile("`([\\w.]+)`")
	for _, cell := range regexp.MustCompile("(?m)^\\| `[^|]*").FindAllString(page, -1) {
		for _, m := range key.FindAllStringSubmatch(cell, -1) {
			keys = append(keys, m[1])
		}
	}
	return keys
}

// The page has a rule instead of each variable's name, and lists the keys that have none.
func TestReference_VariablesFollowTheRule(t *testing.T) {
	page, _, _ := strings.Cut(Reference(), "\n## Stanzas\n")
	exceptions := regexp.MustCompile("These keys have no variable: .*").FindString(page)
	keys := listedKeys(page)
	if len(keys) < 300 {
		t.Fatalf("only %d keys", len(keys))
	}
	for _, key := range keys {
		name := "BERTH_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
		given, err := table().Read(config.Sources{Environ: []string{name + "=1"}})
		// An error is about the value, so the variable is known.
		unknown := err == nil && strings.Contains(strings.Join(given.Warnings, "\n"), name+" is not known")
		if listed := strings.Contains(exceptions, "`"+key+"`"); unknown != listed {
			t.Errorf("%s: unknown is %v, listed as an exception is %v", name, unknown, listed)
		}
	}
}
