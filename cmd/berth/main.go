// Command berth has the agent, and the commands that ask an agent.
package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/completion"
	"berth/cmd/berth/internal/proctree"
	"berth/internal/dropin/image"
	"berth/internal/host/sdnotify"
	"berth/internal/signal"
)

func main() {
	if status, asked := proctree.SuperviseIfAsked(); asked {
		os.Exit(status)
	}
	os.Exit(run(os.Args, os.Environ(), os.Stdin, os.Stdout, os.Stderr))
}

// run runs a command line and returns the exit status.
func run(args, environ []string, stdin io.Reader, stdout, stderr io.Writer) int {
	e := &cli.Env{Ctx: context.Background(), Vars: environ, Stdin: stdin, Stdout: stdout, Stderr: stderr}
	e.Image = image.Detect(environ)
	if e.Getenv("COMP_LINE") != "" {
		return completion.Complete(e, visibleSpecs(), len(args) > 1)
	}
	if e.Image != nil && len(args) > 0 {
		return runInImage(e, args)
	}
	return runAsUnit(e, invocation(args))
}

// runAsUnit runs a command. If that is the agent, its supervisor hears of every failure, also of a wrong flag.
func runAsUnit(e *cli.Env, words []string) int {
	if len(words) == 0 || words[0] != "agent" {
		return runCommand(e, words)
	}
	e.Ctx = sdnotify.Claim(e.Ctx)
	defer signal.Start(e.Ctx, sdnotify.KeepAlive)()
	status := runCommand(e, words)
	if status != 0 {
		sdnotify.StoreFromContext(e.Ctx).Fail()
	}
	return status
}

// runCommand runs the command that words name.
func runCommand(e *cli.Env, words []string) int {
	if len(words) == 1 && (words[0] == "-autocomplete-install" || words[0] == "-autocomplete-uninstall") {
		return completion.Install(e, words[0] == "-autocomplete-install")
	}
	known := synopses()
	line := parseCommandLine(words, known)
	if status := refuseUnknown(e, line, known); status != 0 {
		return status
	}
	status, err := dispatch(e, line, known)
	if line.name == "services" {
		e.Errorf("\n`berth instances` lists the services and their health.")
	}
	if err != nil {
		e.Errorf("%v", err)
		return 1
	}
	return status
}

// noCommand is the exit status for a missing or unknown command.
const noCommand = 127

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
