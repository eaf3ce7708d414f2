package main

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

// env is the environment of a command.
type env struct {
	ctx            context.Context
	vars           []string // KEY=value
	stdin          io.Reader
	stdout, stderr io.Writer
	flags          *flagSet       // as parsed
	agent          *client.Client // for commands whose flags have http or server
	image          *image.Image   // nil outside berth's container images
	container      image.Command  // the command line, in an image
	jsonResult     *any           // nil unless the format is JSON
}

// get returns the value of the first variable among names that is set.
func (e *env) get(names ...string) string {
	for _, name := range names {
		for _, kv := range e.vars {
			if v, ok := strings.CutPrefix(kv, name+"="); ok && v != "" {
				return v
			}
		}
	}
	return ""
}

// printf prints a line. Names and tags may come from anywhere, so printf, text, table and errorf escape
// control characters, which a terminal would obey. Only write prints data unchanged.
func (e *env) printf(format string, args ...any) {
	for i, a := range args {
		switch a := a.(type) {
		case string:
			args[i] = plain.Line(a)
		case []byte:
			args[i] = plain.Line(string(a))
		}
	}
	e.say(e.stdout, fmt.Sprintf(format, args...), severityPrefix.FindString(format))
}

// text prints text of several lines, such as JSON, and never wraps it.
func (e *env) text(s string) { fmt.Fprintln(e.stdout, plain.Text(s)) }

// write prints data unchanged.
func (e *env) write(data []byte) { fmt.Fprintf(e.stdout, "%s\n", data) }

// errorf prints an error and returns the exit status 1.
func (e *env) errorf(format string, args ...any) int {
	text := jointoken.Redact(fmt.Sprintf(format, args...))
	e.say(e.stderr, text, severityPrefix.FindString(text))
	return 1
}

// wrongUsage is errorf for the commands that have the exit status exitWrongUsage.
func (e *env) wrongUsage(format string, args ...any) int {
	e.errorf(format, args...)
	return exitWrongUsage
}

// nothing prints that there is nothing to show, and returns the exit status 0.
func (e *env) nothing(text string) int {
	if e.agent != nil && e.agent.Hidden.Load() {
		text += "\nThe request had no token, and access control hides what it may not read.\n" + client.TokenRemedy()
	}
	e.errorf("%s", text)
	return 0
}

// holdFilterWarning drops the warning that ACLs have filtered a response, and notes that one came.
func (e *env) holdFilterWarning() (came *bool) {
	came, warn := new(bool), e.agent.Warn
	e.agent.Warn = func(text string) {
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

// selfResponse is what the commands read of /v1/agent/self.
type selfResponse struct {
	Config      struct{ Datacenter, NodeName, Version string }
	Member      struct{ Addr string }
	DebugConfig struct {
		DNSAddrs, DNSRecursors  []string
		DNSDomain, DNSAltDomain string
		DNSOnlyPassing          bool
	}
	Stats map[string]map[string]string
}

func (e *env) self(ctx context.Context) (self selfResponse, err error) {
	err = e.agent.Get(ctx, "/v1/agent/self", nil, &self)
	return self, err
}
