package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/cli"

	"berth/internal/text/spelling"
)

// unknownCommand returns the command that c asks for if there is no such one, and the one that was probably meant, or "".
func unknownCommand(c *cli.CLI) (name, meant string) {
	name = c.Subcommand()
	args := c.SubcommandArgs()
	if _, group := groups[name]; group && len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		name += " " + args[0]
	}
	if _, known := c.Commands[name]; known || name == "" {
		return "", ""
	}
	parent := name[:strings.LastIndex(name, " ")+1]
	var beside []string
	for other := range c.Commands {
		if last, ok := strings.CutPrefix(other, parent); ok && !strings.Contains(last, " ") && !slices.Contains(hiddenCommands, other) {
			beside = append(beside, last)
		}
	}
	if meant = closest(name[len(parent):], beside); meant != "" {
		meant = parent + meant
	}
	return name, meant
}

// meantFlag adds to the error for an unknown flag the one that was probably meant.
func meantFlag(f *flagSet, err error) error {
	_, name, ok := strings.Cut(err.Error(), "flag provided but not defined: -")
	if !ok {
		return err
	}
	var known []string
	f.VisitAll(func(x *flag.Flag) { known = append(known, x.Name) })
	if meant := closest(name, known); meant != "" {
		return fmt.Errorf("%w, did you mean -%s?", err, meant)
	}
	return err
}

// closest returns the one of words that differs from word by a slip or two, "" if there is none.
func closest(word string, words []string) string {
	slices.Sort(words)
	best, limit := "", max(1, len(word)/3)+1
	for _, w := range words {
		if n := spelling.Distance(word, w); n < limit {
			best, limit = w, n
		}
	}
	return best
}
