package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestRead_StopsAtTooManyProblems(t *testing.T) {
	var text strings.Builder
	for i := range 3 * maxProblems {
		fmt.Fprintf(&text, "k%d: 1\n", i)
	}
	_, err := NewTable(struct{}{}, nil, nil).Read(Sources{Inline: []string{text.String()}})
	if all := err.(*Error).Problems; len(all) != maxProblems+1 || !strings.Contains(all[maxProblems], "left out") {
		t.Errorf("%d problems, the last is %q", len(all), all[len(all)-1])
	}
}

func TestRead_SuggestsAKeyOfASectionThatIgnoresUnknownOnes(t *testing.T) {
	type options struct {
		Strict bool `key:"consul.strict_env"`
		Port   int  `key:"ports.http"`
	}
	table := NewTable(options{}, nil, []Ignored{{Pattern: "consul.*", Why: "internal"}, {Pattern: "ports.https", Why: "unused"}})
	for text, want := range map[string]string{
		"consul: {strict_evn: true}":      "did you mean strict_env",
		`{"Consul": {"StrictEvn": true}}`: "did you mean strict_env",
		"consul.strict_env: true":         "did you mean strict_env in the section consul",
		"consul: {raft: {}}":              "is ignored: internal",
		"ports: {https: 1}":               "is ignored: unused",
	} {
		given, err := table.Read(Sources{Inline: []string{text}})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(given.Warnings, "\n"); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
