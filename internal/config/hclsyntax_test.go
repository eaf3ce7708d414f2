package config

import (
	"slices"
	"strings"
	"testing"
)

// Left alone, the library's parser would quote these secrets, name another line, drop a key, or use up the stack.
func TestParseHCL_NamesLineAndRemedy(t *testing.T) {
	const noValue, noAssign = "a value must follow =; write text in double quotes", "= or { must follow a key"
	for text, want := range map[string]string{
		"encrypt = secret":                  "1: " + noValue,
		"encrypt = ,":                       "1: " + noValue,
		"a { b = # c\n} }":                  "1: " + noValue,
		"encrypt \"secret\"\n\n":            "1: " + noAssign,
		"a {\n token \"secret\"\n}":         "2: " + noAssign,
		"server\nui = true":                 "1: " + noAssign,
		"a = 1;\nb = 2;":                    "1: illegal char",
		"a = [{\n b = [\n secret]}]":        "3: expected an item of a list, got: IDENT; write text in double quotes",
		"a = [[\n1\n2]]":                    "3: expected a comma or the end of the list, got: NUMBER",
		"a = [\"b\"\nc = 1\n\n":             "2: expected a comma or the end of the list, got: IDENT",
		"a = [1,\n":                         "2: list expected closing RBRACK got: EOF",
		"a = 1\n2 = 3":                      "2: expected a key, got: NUMBER",
		"a = 1\n= 3":                        "2: expected a key, got: ASSIGN",
		"a = " + strings.Repeat("[", 1<<20): "1: this is nested too deeply: the limit is 64 levels",
		strings.Repeat("a {\n", maxDepth+1): "65: this is nested too deeply: the limit is 64 levels",
	} {
		d := &decoder{name: "f"}
		if list := d.parseHCL([]byte(text)); list != nil || !slices.Equal(d.problems, []string{"f:" + want}) {
			t.Errorf("%.40q: got %q, want %q", text, d.problems, want)
		}
	}
}

func TestParseHCL_TakesUnusualForms(t *testing.T) {
	for _, text := range []string{
		`a = 1, b "c" d { e = [true, 1.5,, ["x"] [] {f = -2},] }`,
		"a /* b */ = # c\n <<X\nd\nX\n\"e\" = \"f\" g {}",
		"a = " + strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth),
	} {
		if d := new(decoder); d.parseHCL([]byte(text)) == nil {
			t.Errorf("%q: %q", text, d.problems)
		}
	}
}
