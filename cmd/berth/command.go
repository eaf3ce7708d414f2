package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/cli"

	"berth/internal/client"
)

// spec describes a command.
type spec struct {
	name     string // one word, or several as in "kv get"
	args     string // arguments in the usage line
	synopsis string
	help     string // more help, after the synopsis
	make     func() action

	// Flags may follow the arguments. These two keep the meaning that command lines have in the releases.
	literal          func(f *flagSet, words []string) bool // the words from the first argument on are no flags
	flagsAfterDashes bool                                  // "--" covers only the next word
}

// action runs a command. Its fields are the values of the command's flags.
type action interface {
	flags(f *flagSet)
	run(e *env, args []string) int // returns the exit status
}

// simpleAction is an action without flags of its own.
type simpleAction struct {
	shared func(*flagSet)
	do     func(*env, []string) int
}

func (a simpleAction) flags(f *flagSet)              { a.shared(f) }
func (a simpleAction) run(e *env, args []string) int { return a.do(e, args) }

func simple(shared func(*flagSet), do func(*env, []string) int) func() action {
	return func() action { return simpleAction{shared, do} }
}

func noFlags(*flagSet) {}

// command implements cli.Command for a spec.
type command struct {
	spec
	env *env
}

// Synopsis implements cli.Command.
func (c *command) Synopsis() string { return c.synopsis }

// Help implements cli.Command.
func (c *command) Help() string {
	a := c.make()
	fs := newFlagSet(c.name, a)
	var b strings.Builder
	fmt.Fprintf(&b, "Usage: berth %s\n\n", usageLine(c.spec))
	b.WriteString(block("  ", c.synopsis+"."))
	if c.help != "" {
		b.WriteString("\n" + block("  ", c.help))
	}
	writeFlags(&b, fs)
	return b.String()
}

// block wraps a paragraph so that it fits any terminal.
func block(indent, text string) string {
	var b strings.Builder
	for _, line := range wrap(strings.Join(strings.Fields(text), " "), 80-len(indent)) {
		b.WriteString(indent + line + "\n")
	}
	return b.String()
}

func usageLine(s spec) string {
	return strings.Join(strings.Fields(s.name+" [options] "+s.args), " ")
}

func writeFlags(b *strings.Builder, fs *flagSet) {
	var own, client []string
	fs.VisitAll(func(f *flag.Flag) {
		usage := f.Usage
		if d := f.DefValue; d != "" && d != "false" && d != "0" && d != "0s" {
			usage += fmt.Sprintf(" (default %s)", d)
		}
		line := "  -" + f.Name + "\n" + block("      ", usage)
		if slices.Contains(fs.shared, f.Name) {
			client = append(client, line)
		} else {
			own = append(own, line)
		}
	})
	if len(own) > 0 {
		fmt.Fprintf(b, "\nOptions:\n\n%s", strings.Join(own, ""))
	}
	if len(client) > 0 {
		fmt.Fprintf(b, "\nHTTP API options:\n\n%s", strings.Join(client, ""))
	}
}

func newFlagSet(name string, a action) *flagSet {
	fs := &flagSet{FlagSet: flag.NewFlagSet(name, flag.ContinueOnError)}
	fs.SetOutput(io.Discard)
	a.flags(fs)
	return fs
}

// Run implements cli.Command.
func (c *command) Run(args []string) int {
	a := c.make()
	fs := newFlagSet(c.name, a)
	words, err := c.parse(fs, args)
	if errors.Is(err, flag.ErrHelp) {
		c.env.text(c.Help())
		return 0
	}
	if err != nil {
		c.env.errorf("Error: %v\nRun `berth %s -help` for its options.", meantFlag(fs, err), c.name)
		if _, ok := a.(interface{ usageStatus() }); ok {
			return exitWrongUsage
		}
		return 1
	}
	e := *c.env
	e.flags = fs
	run := func() int {
		status := e.runAction(a, words)
		if status == 0 || c.args != "" { // else it may have refused the words itself
			c.warnOfMisplaced(&e, args, words)
		}
		return status
	}
	if fs.format.name == formatJSON {
		return e.runAsJSON(run)
	}
	return run()
}

// runAction runs a command whose flags are parsed, with a client if it asks an agent.
func (e *env) runAction(a action, words []string) int {
	fs := e.flags
	if fs.client != nil {
		fs.client.Sockets = e.cliSockets()
		if slices.Contains(readerCommands, strings.Fields(fs.Name())[0]) {
			fs.client.Sockets = append(fs.client.Sockets, client.ReaderSocket)
		}
		e.agent = client.New(fs.client, e.get)
		e.agent.Hidden = new(atomic.Bool)
		e.agent.Warn = func(text string) { e.errorf("Warning: %s", text) }
		return e.explainingRefusal(func() int { return a.run(e, words) })
	}
	return a.run(e, words)
}

// group implements cli.Command for a word that needs a further one, such as "kv".
type group struct{ synopsis string }

// Synopsis implements cli.Command.
func (g group) Synopsis() string { return g.synopsis }

// Help implements cli.Command.
func (g group) Help() string { return g.synopsis + ".\n\nIt needs a subcommand." }

// Run implements cli.Command.
func (g group) Run([]string) int { return cli.RunResultHelp }
