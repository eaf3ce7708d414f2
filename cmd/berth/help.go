package main

import (
	"fmt"
	"strings"

	"berth/cmd/berth/internal/cli"
)

// helpSections sorts the commands for a terminal. Those of an explained section have a line each, with their synopsis.
var helpSections = []struct {
	title     string
	commands  string
	explained bool
}{
	{"Every day", "status doctor instances explain wait drain ui", true},
	{"Set up", "init join-token host remove agent", true},
	{"Services", "catalog services resolve lookups history domain failover maint", false},
	{"Cluster", "members join leave force-leave operator snapshot recover rtt", false},
	{"Security", "acl keygen keyring", false},
	{"Keys, events", "kv lock event exec watch", false},
	{"This agent", "address health info monitor debug notify reload validate version", false},
	{"Other ways", "sidecar registrator migrate", false},
}

// programHelp lists the commands: in sections for a person, and else all in one list, which scripts read.
func programHelp(known map[string]string, width int, verbose bool) string {
	if width == 0 || verbose {
		return "Usage: berth [-version] [-help] [-autocomplete-(un)install] <command> [args]\n\nCommands:\n" +
			listCommands("", known, "  ")
	}
	var explained, named strings.Builder
	for _, s := range helpSections {
		commands := strings.Fields(s.commands)
		if !s.explained {
			label := fmt.Sprintf("  %-14s", s.title)
			named.WriteString(cli.HangingIndent(label, strings.Join(commands, ", "), width) + "\n")
			continue
		}
		explained.WriteString("\n" + s.title + ":\n")
		for _, name := range commands {
			_, _ = fmt.Fprintf(&explained, "  %-14s%s\n", name, known[name])
		}
	}
	return "Usage: berth <command> [args]\n" + explained.String() + "\nMore:\n" + named.String() +
		"\n`berth help COMMAND` describes a command, and `berth help -verbose` lists all.\n"
}
