package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

var negativeNumber = regexp.MustCompile(`^-\.?[0-9]`)

// parse reads the flags of a command line, before and after the arguments, and returns the arguments.
func (s spec) parse(f *flagSet, line []string) (args []string, err error) {
	if err := f.Parse(line); err != nil {
		return nil, err
	}
	rest := f.Args()
	switch {
	case len(rest) > 0 && s.args == "" && strings.HasPrefix(s.name, "acl "):
		// Without the flags behind a stray word, a token would get other permissions than intended.
		return nil, fmt.Errorf("unexpected argument %q", rest[0])
	case s.args == "", s.literal != nil && s.literal(f, rest):
		return rest, nil
	}
	for len(rest) > 0 {
		if read := len(line) - len(rest); read > 0 && line[read-1] == "--" && !s.flagsAfterDashes {
			break
		}
		args, rest = append(args, rest[0]), rest[1:]
		if len(rest) > 0 && negativeNumber.MatchString(rest[0]) && !s.flagsAfterDashes {
			continue
		}
		if err := f.Parse(rest); err != nil {
			return nil, err
		}
		rest = f.Args()
	}
	return append(args, rest...), nil
}

// The values of spec.literal.

func always(*flagSet, []string) bool { return true }

func nameAndValue(_ *flagSet, words []string) bool { return len(words) == 2 }

func permissionAndName(_ *flagSet, words []string) bool {
	_, err := aclRight(words)
	return err == nil
}

func twoNodes(f *flagSet, words []string) bool { return len(words) == 2 && f.closest(words[1]) == "" }

func existingFiles(_ *flagSet, words []string) bool {
	return !slices.ContainsFunc(words, func(name string) bool {
		_, err := os.Stat(name)
		return err != nil
	})
}

// warnOfMisplaced points out words that a command has probably not read as its user meant them.
func (s spec) warnOfMisplaced(e *env, line, args []string) {
	if s.args == "" && len(args) > 0 {
		e.errorf("Warning: %s takes no arguments, and has ignored %q and all that follows.", s.name, args[0])
		return
	}
	if strings.Contains(s.args, "COMMAND") || slices.Contains(line, "--") {
		return
	}
	for _, word := range args {
		if name := flagName(word); strings.HasPrefix(word, "-") && e.flags.Lookup(name) != nil {
			e.errorf("Warning: -%s was taken as an argument. As a flag, it goes directly after `berth %s`.",
				name, s.name)
		}
	}
}

// flagName is a word such as --name=value without its dashes and its value.
func flagName(word string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	return name
}
