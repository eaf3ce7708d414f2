package cli

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

var negativeNumber = regexp.MustCompile(`^-\.?[0-9]`)

// Parse reads the flags of a command line, before and after the arguments, and returns the arguments.
func (s Spec) Parse(f *FlagSet, line []string) (args []string, err error) {
	if err := f.Parse(line); err != nil {
		return nil, err
	}
	rest := f.Args()
	switch {
	case len(rest) > 0 && s.Args == "" && strings.HasPrefix(s.Name, "acl "):
		// Without the flags behind a stray word, a token would get other permissions than intended.
		return nil, fmt.Errorf("unexpected argument %q", rest[0])
	case s.Args == "", s.Literal != nil && s.Literal(f, rest):
		return rest, nil
	}
	for len(rest) > 0 {
		if read := len(line) - len(rest); read > 0 && line[read-1] == "--" && !s.FlagsAfterDashes {
			break
		}
		args, rest = append(args, rest[0]), rest[1:]
		if len(rest) > 0 && negativeNumber.MatchString(rest[0]) && !s.FlagsAfterDashes {
			continue
		}
		if err := f.Parse(rest); err != nil {
			return nil, err
		}
		rest = f.Args()
	}
	return append(args, rest...), nil
}

// AlwaysLiteral is the Spec.Literal of a command that has no flags after its first argument.
func AlwaysLiteral(*FlagSet, []string) bool { return true }

// NameAndValue is the Spec.Literal of a command whose second argument may look like a flag.
func NameAndValue(_ *FlagSet, words []string) bool { return len(words) == 2 }

// warnOfMisplaced points out words that a command has probably not read as its user meant them.
func (s Spec) warnOfMisplaced(e *Env, line, args []string) {
	if s.Args == "" && len(args) > 0 {
		e.Errorf("Warning: %s takes no arguments, and has ignored %q and all that follows.", s.Name, args[0])
		return
	}
	if strings.Contains(s.Args, "COMMAND") || slices.Contains(line, "--") {
		return
	}
	for _, word := range args {
		if name := flagName(word); strings.HasPrefix(word, "-") && e.Flags.Lookup(name) != nil {
			e.Errorf("Warning: -%s was taken as an argument. As a flag, it goes directly after `berth %s`.",
				name, s.Name)
		}
	}
}

// flagName is a word such as --name=value without its dashes and its value.
func flagName(word string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	return name
}

// ReadArgument returns the text of an argument, the content of @FILE, or standard input for "-".
func (e *Env) ReadArgument(arg string) ([]byte, error) {
	if arg == "-" {
		return io.ReadAll(e.Stdin)
	}
	if name, ok := strings.CutPrefix(arg, "@"); ok {
		return os.ReadFile(name)
	}
	return []byte(arg), nil
}
