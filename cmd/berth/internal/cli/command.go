// Package cli is what all commands share: how one is declared and run, its flags, its environment, and its output
// to a terminal or a pipe.
package cli

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync/atomic"

	"berth/internal/client"
)

// Spec describes a command.
type Spec struct {
	Name     string // one word, or several as in "kv get"
	Args     string // arguments in the usage line
	Synopsis string
	Help     string // more help, after the synopsis
	New      func() Action

	UsageStatus int // the exit status after a wrong flag; 0 stands for 1

	Refusal string // if set, the command fails with this sentence, because it cannot run on this system

	// Flags may follow the arguments. These two keep the meaning that command lines have in the releases.
	Literal          func(f *FlagSet, words []string) bool // the words from the first argument on are no flags
	FlagsAfterDashes bool                                  // "--" covers only the next word
}

// Action runs a command. Its fields are the values of the command's flags.
type Action interface {
	Flags(f *FlagSet)
	Run(e *Env, args []string) int // returns the exit status
}

// simpleAction is an action without flags of its own.
type simpleAction struct {
	shared func(*FlagSet)
	do     func(*Env, []string) int
}

func (a simpleAction) Flags(f *FlagSet)              { a.shared(f) }
func (a simpleAction) Run(e *Env, args []string) int { return a.do(e, args) }

// Simple returns the Spec.New of a command that has only shared flags.
func Simple(shared func(*FlagSet), do func(*Env, []string) int) func() Action {
	return func() Action { return simpleAction{shared, do} }
}

// NoFlags adds no flag.
func NoFlags(*FlagSet) {}

// HelpText returns the usage line, the description and the options. A brief text omits those for the connection.
func (s Spec) HelpText(brief bool) string {
	a := s.New()
	fs := NewFlagSet(s.Name, a)
	var b strings.Builder
	fmt.Fprintf(&b, "Usage: berth %s\n\n", UsageLine(s))
	b.WriteString(block("  ", s.Synopsis+"."))
	for text, example := range s.Paragraphs() {
		if example {
			b.WriteString("\n  " + strings.ReplaceAll(text, "\n", "\n  ") + "\n")
		} else {
			b.WriteString("\n" + block("  ", text))
		}
	}
	writeFlags(&b, fs, brief)
	return b.String()
}

// Paragraphs yields those of Help. An indented one is an example, whose lines must stay as they are.
func (s Spec) Paragraphs() iter.Seq2[string, bool] {
	return func(yield func(text string, example bool) bool) {
		for text := range strings.SplitSeq(s.Help, "\n\n") {
			if text != "" && !yield(text, text[0] == ' ') {
				return
			}
		}
	}
}

// block wraps a paragraph so that it fits any terminal.
func block(indent, text string) string {
	var b strings.Builder
	for _, line := range wrap(strings.Join(strings.Fields(text), " "), 80-len(indent)) {
		b.WriteString(indent + line + "\n")
	}
	return b.String()
}

// UsageLine returns how a command is written, without the program's name.
func UsageLine(s Spec) string {
	return strings.Join(strings.Fields(s.Name+" [options] "+s.Args), " ")
}

func writeFlags(b *strings.Builder, fs *FlagSet, brief bool) {
	var own, client []string
	fs.VisitAll(func(f *flag.Flag) {
		usage := f.Usage
		if d := f.DefValue; d != "" && d != "false" && d != "0" && d != "0s" {
			usage += fmt.Sprintf(" (default %s)", d)
		}
		line := "  -" + f.Name + "\n" + block("      ", usage)
		if !slices.Contains(fs.Shared, f.Name) {
			own = append(own, line)
		} else if !brief || f.Name == "datacenter" || f.Name == "stale" {
			client = append(client, line)
		}
	})
	if brief && fs.Client != nil {
		client = append(client, "  Add -verbose to see -http-addr and the options for tokens and TLS.\n")
	}
	if len(own) > 0 {
		fmt.Fprintf(b, "\nOptions:\n\n%s", strings.Join(own, ""))
	}
	if len(client) > 0 {
		fmt.Fprintf(b, "\nHTTP API options:\n\n%s", strings.Join(client, ""))
	}
}

// NewFlagSet returns the flags of an action, which has its defaults afterwards.
func NewFlagSet(name string, a Action) *FlagSet {
	fs := &FlagSet{FlagSet: flag.NewFlagSet(name, flag.ContinueOnError)}
	fs.SetOutput(io.Discard)
	a.Flags(fs)
	return fs
}

// Run runs the command with the words that follow its name, and returns the exit status.
func (s Spec) Run(outer *Env, args []string) int {
	a := s.New()
	fs := NewFlagSet(s.Name, a)
	words, err := s.Parse(fs, args)
	if errors.Is(err, flag.ErrHelp) {
		outer.Text(s.HelpText(false))
		return 0
	}
	if err != nil {
		outer.Errorf("Error: %v\nRun `berth %s -help` for its options.", meantFlag(fs, err), s.Name)
		return cmp.Or(s.UsageStatus, ExitFailed)
	}
	if s.Refusal != "" {
		a = simpleAction{do: func(e *Env, _ []string) int { return e.Refuse(s.Refusal) }}
	}
	e := *outer
	e.Flags = fs
	run := func() int {
		status := e.runAction(a, words)
		if status == 0 || s.Args != "" { // else it may have refused the words itself
			s.warnOfMisplaced(&e, args, words)
		}
		return status
	}
	if fs.Format.Name == formatJSON {
		return e.runAsJSON(run)
	}
	return run()
}

// Refuse says why a command cannot run on this system, and returns the exit status.
func (e *Env) Refuse(why string) int {
	e.Errorf("Error: %s.", why)
	return ExitFailed
}

// runAction runs a command whose flags are parsed, with a client if it asks an agent.
func (e *Env) runAction(a Action, words []string) int {
	fs := e.Flags
	if fs.Client != nil {
		fs.Client.Sockets = e.AgentSockets()
		if slices.Contains(readerCommands, strings.Fields(fs.Name())[0]) {
			fs.Client.Sockets = append(fs.Client.Sockets, client.ReaderSocket)
		}
		e.Agent = e.NewClient(fs.Client, e.Getenv)
		e.Agent.Hidden = new(atomic.Bool)
		e.Agent.Warn = func(text string) { e.Errorf("Warning: %s", text) }
		return e.explainingRefusal(func() int { return a.Run(e, words) })
	}
	return a.Run(e, words)
}
