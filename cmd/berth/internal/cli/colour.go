package cli

import (
	"fmt"
	"io"
	"regexp"
	"strings"

	"berth/internal/text/plain"
)

const (
	red         = "\x1b[31m"
	green       = "\x1b[32m"
	yellow      = "\x1b[33m"
	resetColour = "\x1b[0m"
)

// colours has the words for a severity or a state of health. Callers apply it by a word's place, never to a whole
// text, since a service may be called "critical".
var colours = map[string]string{
	"passing": green, "alive": green, "healthy": green, "ok": green, "valid": green, "same": green, "true": green,
	"no problems": green,

	"warning": yellow, "warn": yellow, "maintenance": yellow, "leaving": yellow, "unknown": yellow,
	"not compared": yellow, "no data": yellow,

	"critical": red, "failed": red, "fail": red, "unhealthy": red, "error": red, "revoked": red, "false": red,
	"refused": red, "timeout": red, "no route": red, "no such host": red, "closed at once": red,
	"not found": red, "no healthy instance": red, "server failure": red, "not responding": red, "none": red,
}

// severityPrefix matches the beginning of a message that states its severity.
var severityPrefix = regexp.MustCompile(`^(?:Error|[Ww]arning|(?:un)?healthy|No problems)\b`)

// hasColour follows no-color.org.
func (e *Env) hasColour(w io.Writer) bool {
	return terminalWidth(w) > 0 && e.Getenv("NO_COLOR") == "" && e.Getenv("TERM") != "dumb"
}

func paint(word string) string {
	if colour := colours[strings.ToLower(word)]; colour != "" {
		return colour + word + resetColour
	}
	return word
}

// Say prints a message. On a terminal it is wrapped, and the first occurrence of each of states has its colour.
func (e *Env) Say(w io.Writer, text string, states ...string) {
	text = FitText(plain.Text(text), terminalWidth(w))
	if e.hasColour(w) {
		for _, state := range states {
			text = strings.Replace(text, state, paint(state), 1)
		}
	}
	_, _ = fmt.Fprintln(w, text) // there is nowhere to report a failure
}

// findingLevel matches the beginning of a line of `berth host doctor`.
var findingLevel = regexp.MustCompile(`^\[\w+`)

// SayLines prints a text for people line by line, such as what another package has written.
func (e *Env) SayLines(w io.Writer, text string) {
	for line := range strings.Lines(text) {
		e.Say(w, strings.TrimSuffix(line, "\n"), strings.TrimPrefix(findingLevel.FindString(line), "["))
	}
}
