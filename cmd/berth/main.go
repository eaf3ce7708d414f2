// Command berth has the agent, and the commands that ask an agent.
package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/cli"

	"berth/internal/dropin/image"
	"berth/internal/host/sdnotify"
)

func main() {
	os.Exit(run(os.Args, os.Environ(), os.Stdin, os.Stdout, os.Stderr))
}

// run runs a command line and returns the exit status.
func run(args, environ []string, stdin io.Reader, stdout, stderr io.Writer) int {
	e := &env{ctx: context.Background(), vars: environ, stdin: stdin, stdout: stdout, stderr: stderr}
	e.image = image.Detect(environ)
	if e.get("COMP_LINE") != "" {
		return completeLine(e, len(args) > 1)
	}
	if e.image != nil && len(args) > 0 {
		return runInImage(e, args)
	}
	words := invocation(args)
	if len(words) > 0 && words[0] == "agent" {
		return runAsUnit(e, words)
	}
	return runCommand(e, words)
}

// runAsUnit runs the agent so that systemd hears of every failure, also of a wrong flag.
func runAsUnit(e *env, words []string) int {
	e.ctx = sdnotify.Claim(e.ctx)
	status := runCommand(e, words)
	if status != 0 {
		sdnotify.StoreFromContext(e.ctx).Fail()
	}
	return status
}

// runCommand runs the command that words name.
func runCommand(e *env, words []string) int {
	if len(words) == 1 && (words[0] == "-autocomplete-install" || words[0] == "-autocomplete-uninstall") {
		return autocomplete(e, words[0] == "-autocomplete-install")
	}
	c := newCLI(e, words)
	if status := refuseUnknown(e, c); status != 0 {
		return status
	}
	var help, usage strings.Builder
	c.HelpWriter, c.ErrorWriter = &help, &usage
	status, err := c.Run()
	e.sayLines(e.stdout, &help)
	e.sayLines(e.stderr, &usage)
	if c.Subcommand() == "services" {
		e.errorf("\n`berth instances` lists the services and their health.")
	}
	if err != nil {
		e.errorf("%v", err)
		return 1
	}
	return status
}

// noCommand is the exit status for a missing or unknown command.
const noCommand = 127

func newCLI(e *env, args []string) *cli.CLI {
	c := cli.NewCLI("berth", "")
	c.Args = args
	c.Commands = commands(e)
	c.HiddenCommands = hiddenCommands
	c.HelpFunc = helpFunc
	return c
}

// invocation removes the program's name from a command line. If that name is registrator, the command is
// registrator. The flags -version and -v become the command version, and the word help the flag -help.
func invocation(args []string) []string {
	if len(args) == 0 {
		return nil
	}
	rest := args[1:]
	if filepath.Base(args[0]) == "registrator" {
		return append([]string{"registrator"}, rest...)
	}
	if len(rest) > 0 {
		switch rest[0] {
		case "-v", "-version", "--version":
			return append([]string{"version"}, rest[1:]...)
		case "help":
			return append(slices.Clone(rest[1:]), "-help")
		}
	}
	return rest
}

func commands(e *env) map[string]cli.CommandFactory {
	m := map[string]cli.CommandFactory{}
	for _, s := range specs() {
		m[s.name] = func() (cli.Command, error) { return &command{spec: s, env: e}, nil }
	}
	for name, g := range groups {
		m[name] = func() (cli.Command, error) { return g, nil }
	}
	return m
}

// helpFunc lists the commands.
func helpFunc(all map[string]cli.CommandFactory) string {
	var b strings.Builder
	b.WriteString("Usage: berth [-version] [-help] [-autocomplete-(un)install] <command> [args]\n\nCommands:\n")
	names := slices.Sorted(maps.Keys(all))
	width := 0
	for _, n := range names {
		width = max(width, len(n))
	}
	for _, n := range names {
		if c, err := all[n](); err == nil {
			fmt.Fprintf(&b, "    %-*s  %s\n", width, n, c.Synopsis())
		}
	}
	return strings.TrimRight(b.String(), "\n")
}
