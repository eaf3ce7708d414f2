package config

import (
	"strings"
	"testing"
)

// Each text ends in a syntax error, which the parser would report if it read that far.
func TestParseYAML_RefusesAliasesBeforeItHasReadAll(t *testing.T) {
	for _, shape := range [][2]string{{"recursors: [&a 10.0.0.1", ", *a"}, {"a:\n- &a x\n", "- *a # *\n"}} {
		d := &decoder{name: "f"}
		d.parseYAML([]byte(shape[0] + strings.Repeat(shape[1], 2*maxAliasValues) + "\n@"))
		if len(d.problems) != 1 || !strings.Contains(d.problems[0], "the limit is 100000 values") {
			t.Errorf("%q: %q", shape, d.problems)
		}
	}
}

func TestParseYAML_TakesAsterisksThatAreNoAliases(t *testing.T) {
	many := strings.Repeat(", *a", maxAliasValues+2)
	for _, value := range []string{`"` + many + `"`, "'" + many + "'", "x # " + many, "|\n " + many, "x" + many} {
		if d := new(decoder); d.parseYAML([]byte("a: &a x\nb: "+value+"\nc: *a")) == nil {
			t.Errorf("%.20s: %q", value, d.problems)
		}
	}
}

const everyPlace = "a: &a x\nb: {c: [*a, '*', \"*\", {*a : *a}, # *\n *a]}\n*a : *a\nd: |\n *\ne:\n- *a\n---\n[*a]"

func TestParseBeginning_CompletesACutAtAnyAsterisk(t *testing.T) {
	for i, c := range everyPlace {
		if c == '*' && parseBeginning([]byte(everyPlace[:i])) == nil {
			t.Errorf("%q was not completed", everyPlace[:i])
		}
	}
}

// The beginning of an accepted text is never refused.
func FuzzParseBeginning(f *testing.F) {
	valid, _, _ := strings.Cut(everyPlace, "---")
	f.Add(valid)
	f.Fuzz(func(t *testing.T, text string) {
		d := new(decoder)
		if d.parseYAML([]byte(text)) == nil {
			return
		}
		for _, root := range parseBeginning([]byte(text[:max(0, strings.LastIndexByte(text, '*'))])) {
			if root != nil && !d.checkAliases(root) {
				t.Fatal(d.problems)
			}
		}
	})
}
