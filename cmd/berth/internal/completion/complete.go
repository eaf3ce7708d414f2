// Package completion completes command lines for bash, zsh and fish, and installs that in a user's shells.
package completion

import (
	"context"
	"flag"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
)

// completionTimeout is how long Tab may block the shell when the agent hangs.
const completionTimeout = 2 * time.Second

// completer finds the words that may follow on a command line. It only reads, and reports no error.
type completer struct {
	e        *cli.Env
	commands []cli.Spec
	command  cli.Spec
	flags    *cli.FlagSet
	given    map[string]string // the flags that have a value on the line
}

// Complete prints how the line in COMP_LINE can go on, one word on each line. commands are sorted by name. Of the
// shells, only bash passes arguments.
func Complete(e *cli.Env, commands []cli.Spec, bash bool) int {
	text := []rune(e.Getenv("COMP_LINE"))
	if point, err := strconv.Atoi(e.Getenv("COMP_POINT")); err == nil && point >= 0 && point < len(text) {
		text = text[:point]
	}
	line := parseTypedLine(string(text))
	program := slices.IndexFunc(line.words, func(word string) bool { return !strings.Contains(word, "=") })
	if program < 0 {
		return 0
	}
	ctx, cancel := context.WithTimeout(e.Ctx, completionTimeout)
	defer cancel()
	e.Ctx, e.Vars = ctx, slices.Concat(line.words[:program], e.Vars)
	c := &completer{e: e, commands: commands, given: map[string]string{}}
	candidates := c.next(line.words[program+1:], line.current)
	slices.Sort(candidates)
	for _, candidate := range slices.Compact(candidates) {
		if word, ok := line.insertion(candidate, bash); ok {
			e.Raw([]byte(word))
		}
	}
	return 0
}

// next returns the candidates for the word after words. They need not begin with current.
func (c *completer) next(words []string, current string) (candidates []string) {
	if len(words) > 0 && words[0] == "help" {
		words = words[1:]
	}
	if len(words) == 0 && strings.HasPrefix(current, "-") {
		return []string{"-help", "-version", "-autocomplete-install", "-autocomplete-uninstall"}
	}
	var args []string
	for _, s := range c.commands { // sorted, so the longest name wins
		switch name := strings.Fields(s.Name); {
		case len(name) > len(words) && slices.Equal(name[:len(words)], words):
			candidates = append(candidates, name[len(words)])
		case len(name) <= len(words) && slices.Equal(name, words[:len(name)]):
			c.command, args = s, words[len(name):]
		}
	}
	if c.command.New == nil {
		return candidates
	}
	c.flags = cli.NewFlagSet(c.command.Name, c.command.New())
	return append(candidates, c.afterCommand(args, current)...)
}

func (c *completer) afterCommand(args []string, current string) []string {
	operands, awaiting, flagsEnded := c.scan(args)
	c.connect()
	name, value, hasValue := strings.Cut(current, "=")
	switch {
	case awaiting != "":
		return c.flagValues(awaiting, current)
	case flagsEnded:
		return c.operand(operands, current)
	case !strings.HasPrefix(current, "-"):
		likeFlag := func(word string) bool { return strings.HasPrefix(word, "-") }
		return slices.DeleteFunc(c.operand(operands, current), likeFlag)
	case hasValue:
		return prefixEach(name+"=", c.flagValues(strings.TrimLeft(name, "-"), value))
	}
	names := []string{"help"}
	c.flags.VisitAll(func(f *flag.Flag) { names = append(names, f.Name) })
	if strings.HasPrefix(current, "--") {
		return prefixEach("--", names)
	}
	return prefixEach("-", names)
}

// scan notes the flags' values, and counts the operands. awaiting is a last flag that still needs its value. Unlike
// flag.Parse, scan goes on after a mistake, and calls no flag's Set, which may read a file.
func (c *completer) scan(args []string) (operands int, awaiting string, flagsEnded bool) {
	for _, word := range args {
		name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		switch {
		case awaiting != "":
			c.given[awaiting], awaiting = word, ""
		case flagsEnded || word == "-" || !strings.HasPrefix(word, "-"):
			flagsEnded = flagsEnded || c.operandKind(operands) == "COMMAND" // the rest is another program's
			operands++
		case word == "--":
			flagsEnded = true
		case hasValue:
			c.given[name] = value
		case c.needsValue(name):
			awaiting = name
		}
	}
	return operands, awaiting, flagsEnded
}

func (c *completer) needsValue(name string) bool {
	f := c.flags.Lookup(name)
	if f == nil {
		return false
	}
	boolean, ok := f.Value.(interface{ IsBoolFlag() bool })
	return !ok || !boolean.IsBoolFlag()
}

// connect makes the client that the command would have. The reader's socket is for every command here, because the
// shell completes `sudo berth drain` without root.
func (c *completer) connect() {
	if c.flags.Client == nil {
		return
	}
	for _, name := range c.flags.Shared {
		if value, ok := c.given[name]; ok {
			value = os.Expand(value, func(variable string) string { return c.e.Getenv(variable) })
			_ = c.flags.Set(name, c.expandHome(value)) // the command will report a wrong value
		}
	}
	c.flags.Client.Stale = true // do not wait for a leader
	c.flags.Client.Sockets = append(c.e.AgentSockets(), client.ReaderSocket)
	c.e.Agent = client.New(c.flags.Client, c.e.Getenv)
}

func (c *completer) expandHome(path string) string {
	if strings.HasPrefix(path, "~/") {
		return c.e.Getenv("HOME") + path[1:]
	}
	return path
}

func prefixEach(prefix string, words []string) (prefixed []string) {
	for _, word := range words {
		prefixed = append(prefixed, prefix+word)
	}
	return prefixed
}
