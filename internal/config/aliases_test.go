package config

import (
	"strings"
	"testing"
)

func TestCheckAliases(t *testing.T) {
	thousand := "a: &a [" + strings.Repeat("x,", 999) + "]\nb: ["
	mebibyte := "a: &a " + strings.Repeat("x", 1<<20) + "\nb: ["
	for text, want := range map[string]string{
		thousand + strings.Repeat("*a,", 100) + "]":            "",
		thousand + strings.Repeat("*a,", 101) + "]":            "f:2: aliases repeat too much: the limit is 100000 values",
		mebibyte + strings.Repeat("*a,", 16) + "]":             "",
		mebibyte + strings.Repeat("*a,", 17) + "]":             "and 16 MiB",
		"a: &a x\nb: [" + strings.Repeat("*a,", 100_001) + "]": "f:2: aliases repeat too much",
		"a: &a {b: *a}": "f:1: the alias *a is inside its own anchor",
	} {
		d := &decoder{name: "f"}
		if ok := d.parseYAML([]byte(text)) != nil; ok != (want == "") || !strings.Contains(strings.Join(d.problems, "\n"), want) {
			t.Errorf("%.40s: %v %q, want %q", text, ok, d.problems, want)
		}
	}
}
