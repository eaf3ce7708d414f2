package main

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

var update = flag.Bool("update", false, "write docs/reference/commands.md")

// commandList returns the manual's page of all commands, in the sections of `berth help`.
func commandList() string {
	var b strings.Builder
	b.WriteString("# Commands\n\nThis list is generated from berth's help. `berth help COMMAND` has a command's arguments and flags, and\n" +
		"[the command line](cli.md) has what all commands share.\n")
	for _, section := range helpSections {
		fmt.Fprintf(&b, "\n## %s\n\n", section.title)
		for word := range strings.FieldsSeq(section.commands) {
			for _, s := range visibleSpecs() {
				if first, _, _ := strings.Cut(s.Name, " "); first == word {
					fmt.Fprintf(&b, "- `%s`: %s.\n", s.Name, s.Synopsis)
				}
			}
		}
	}
	return b.String()
}

func TestCommandList_IsCurrentAndComplete(t *testing.T) {
	page := commandList()
	testutil.Generated(t, "../../docs/reference/commands.md", page, *update)
	for _, s := range visibleSpecs() {
		if !strings.Contains(page, "- `"+s.Name+"`: ") {
			t.Errorf("docs/reference/commands.md lacks %s", s.Name)
		}
	}
}
