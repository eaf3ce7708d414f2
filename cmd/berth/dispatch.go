package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/posener/complete/cmd/install"

	"berth/cmd/berth/internal/cli"
)

// commandLine is a command line without the program's name, split at the end of the command's name.
type commandLine struct {
	name string   // of a command or a group, or else the first word; "" if there is none
	args []string // what follows the name

	help, verbose      bool
	flagsFirst         bool // flags precede the name
	install, uninstall bool // -autocomplete-install and -autocomplete-uninstall
}

// parseCommandLine finds the command's name, and the flags that count anywhere before "--".
func parseCommandLine(words []string, known map[string]string) (l commandLine) {
	for i, word := range words {
		switch word {
		case "--":
			return l
		case "-h", "-help", "--help":
			l.help = true
		case "-autocomplete-install", "--autocomplete-install":
			l.install = true
		case "-autocomplete-uninstall", "--autocomplete-uninstall":
			l.uninstall = true
		case "", "-v", "-version", "--version": // as the first word, invocation has made the command version of these
		default:
			l.verbose = l.verbose || word == "-verbose" || word == "--verbose"
			switch {
			case l.name != "":
			case strings.HasPrefix(word, "-"):
				l.flagsFirst = true
			case strings.Contains(word, " "):
				return l
			default:
				l.name = commandName(words[i:], known)
				l.args = words[i+strings.Count(l.name, " ")+1:]
			}
		}
	}
	return l
}

// commandName returns the longest known name with which words begin. If that ends within a word, or there is none,
// it returns the first word.
func commandName(words []string, known map[string]string) string {
	end := slices.IndexFunc(words, func(w string) bool { return w == "" || w[0] == '-' || strings.Contains(w, " ") })
	if end < 0 {
		end = len(words)
	}
	typed, longest := strings.Join(words[:end], " "), ""
	for name := range known {
		if strings.HasPrefix(typed, name) && len(name) > len(longest) {
			longest = name
		}
	}
	if !strings.HasPrefix(typed+" ", longest+" ") {
		return words[0]
	}
	return longest
}

// synopses returns those of all commands and groups, by name.
func synopses() map[string]string {
	all := maps.Clone(groups)
	for _, s := range specs() {
		all[s.Name] = s.Synopsis
	}
	return all
}

// dispatch runs the command of a line whose name is known or empty, or prints help, and returns the exit status.
func dispatch(e *cli.Env, l commandLine, known map[string]string) (int, error) {
	switch {
	case l.help && l.name == "":
		e.SayLines(e.Stdout, programHelp(known, e.Width(), l.verbose))
		return 0, nil
	case l.install && l.uninstall:
		return 1, errBothCompletionFlags
	case l.install:
		return 0, install.Install("berth")
	case l.uninstall:
		return 0, install.Uninstall("berth")
	case l.name == "":
		width, _ := cli.TerminalSize(e.Stderr)
		e.SayLines(e.Stderr, programHelp(known, width, l.verbose))
		return noCommand, nil
	}
	s, isCommand := findSpec(l.name)
	help := func() string {
		if isCommand {
			return s.HelpText(l.help && !l.verbose && e.Width() > 0) + "\n"
		}
		return groupHelp(l.name, known)
	}
	switch {
	case l.help:
		e.SayLines(e.Stdout, help())
		return 0, nil
	case l.flagsFirst:
		e.SayLines(e.Stderr, "Error: flags follow the command's name\n\n"+help())
		return 1, nil
	case !isCommand:
		e.SayLines(e.Stderr, help())
		return 1, nil
	}
	return s.Run(e, l.args), nil
}

var errBothCompletionFlags = errors.New("give only one of -autocomplete-install and -autocomplete-uninstall")

func groupHelp(name string, known map[string]string) string {
	text := known[name] + ".\n\nIt needs a subcommand.\n"
	if list := listCommands(name+" ", known, "    "); list != "" {
		text += "\nSubcommands:\n" + list
	}
	return text
}

// listCommands returns a line for each word that may follow prefix, with gap before its synopsis.
func listCommands(prefix string, known map[string]string, gap string) string {
	words, width := wordsAfter(prefix, visibleCommands(known)), 0
	for _, word := range words {
		width = max(width, len(word))
	}
	var b strings.Builder
	for _, word := range words {
		fmt.Fprintf(&b, "    %-*s%s%s\n", width, word, gap, known[prefix+word])
	}
	return b.String()
}

// visibleCommands returns the sorted names of the commands and groups that are not hidden.
func visibleCommands(known map[string]string) []string {
	hidden := func(name string) bool { return slices.Contains(hiddenCommands, name) }
	return slices.DeleteFunc(slices.Sorted(maps.Keys(known)), hidden)
}

// wordsAfter returns the last words of the names that consist of prefix and one more word.
func wordsAfter(prefix string, names []string) (words []string) {
	for _, name := range names {
		if last, ok := strings.CutPrefix(name, prefix); ok && !strings.Contains(last, " ") {
			words = append(words, last)
		}
	}
	return words
}
