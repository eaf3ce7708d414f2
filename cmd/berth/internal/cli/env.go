package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"berth/internal/client"
	"berth/internal/dropin/image"
	"berth/internal/join/jointoken"
	"berth/internal/text/plain"
)

// Env is the environment of a command.
type Env struct {
	Ctx            context.Context
	Vars           []string // KEY=value
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Flags          *FlagSet       // as parsed
	Agent          *client.Client // for commands whose flags have HTTP or Server
	Image          *image.Image   // nil outside berth's container images
	Container      image.Command  // the command line, in an image
	jsonResult     *any           // nil unless the format is JSON
}

// Getenv returns the value of the first variable among names that is set.
func (e *Env) Getenv(names ...string) string {
	for _, name := range names {
		for _, kv := range e.Vars {
			if v, ok := strings.CutPrefix(kv, name+"="); ok && v != "" {
				return v
			}
		}
	}
	return ""
}

// Printf prints a line. Names and tags may come from anywhere, so Printf, Text, Table and Errorf escape
// control characters, which a terminal would obey. Only Raw prints data unchanged.
func (e *Env) Printf(format string, args ...any) {
	for i, a := range args {
		switch a := a.(type) {
		case string:
			args[i] = plain.Line(a)
		case []byte:
			args[i] = plain.Line(string(a))
		}
	}
	e.Say(e.Stdout, fmt.Sprintf(format, args...), severityPrefix.FindString(format))
}

// Text prints text of several lines, such as JSON, and never wraps it.
func (e *Env) Text(s string) { _, _ = fmt.Fprintln(e.Stdout, plain.Text(s)) }

// Raw prints data unchanged.
func (e *Env) Raw(data []byte) { _, _ = fmt.Fprintf(e.Stdout, "%s\n", data) }

// Errorf prints an error and returns the exit status 1.
func (e *Env) Errorf(format string, args ...any) int {
	text := jointoken.Redact(fmt.Sprintf(format, args...))
	e.Say(e.Stderr, text, severityPrefix.FindString(text))
	return 1
}

// WrongUsage is Errorf for the commands that have the exit status ExitWrongUsage.
func (e *Env) WrongUsage(format string, args ...any) int {
	e.Errorf(format, args...)
	return ExitWrongUsage
}

// Nothing prints that there is nothing to show, and returns the exit status 0.
func (e *Env) Nothing(text string) int {
	if e.Agent != nil && e.Agent.Hidden.Load() {
		text += "\nThe request had no token, and access control hides what it may not read.\n" + client.TokenRemedy()
	}
	e.Errorf("%s", text)
	return 0
}

// HoldFilterWarning drops the warning that ACLs have filtered a response, and notes that one came.
func (e *Env) HoldFilterWarning() (came *bool) {
	came, warn := new(bool), e.Agent.Warn
	e.Agent.Warn = func(text string) {
		if text == client.WarningFiltered {
			*came = true
		} else if warn != nil {
			warn(text)
		}
	}
	return came
}

// indented returns v as JSON for people.
func indented(v any) string {
	text, err := json.MarshalIndent(v, "", "    ")
	if err != nil {
		return err.Error()
	}
	return string(text)
}
