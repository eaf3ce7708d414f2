// Package gossiplog turns the log lines and error texts of memberlist and serf into typed events. The libraries report
// these events in no other way, and promise nothing about the wording, so only this package may depend on it. Its tests
// make the real libraries write every line that it knows. The caller decides what to log and how to react.
package gossiplog

import (
	"log/slog"
	"strings"
)

// Kind says what a line reports.
type Kind int

// These are the kinds of events.
const (
	Other                Kind = iota // The line has no known wording.
	KeyDiffers                       // None of this agent's keys decrypts a peer's message.
	KeyMissingLocally                // A peer encrypts, and this agent has no key.
	KeyMissingAtPeer                 // This agent has a key, and a peer sends clear text.
	KeyChangeRequested               // Serf is about to change the keyring at a member's request.
	UDPProbeFailed                   // The member named in Detail has answered a probe over TCP only.
	MemberSuspected                  // The member named in Detail has missed a probe, and is about to be suspected.
	NameConflict                     // Two living members have the same name.
	AddressConflict                  // Memberlist has found the conflict that serf then reports as NameConflict.
	MergeFailed                      // A peer's state was not merged. Detail begins with the error.
	RefutedAlive                     // This agent has corrected a peer's outdated record of it.
	RefutedFailure                   // This agent has refuted a claim that it is suspect or dead.
	ShutdownWithoutLeave             // Serf stops without having left the pool.
)

// Event is a parsed line.
type Event struct {
	Kind   Kind
	Level  slog.Level
	Text   string // Text is the line without its level.
	Detail string // Detail has a meaning only for the kinds that mention it.
}

// levels maps the libraries' errors to warnings, because they are about peers and most of them end by themselves.
var levels = map[string]slog.Level{
	"[ERR]": slog.LevelWarn, "[ERROR]": slog.LevelWarn, "[WARN]": slog.LevelWarn, "[INFO]": slog.LevelInfo, "[DEBUG]": slog.LevelDebug,
}

// A pattern matches a text that has its phrase, then a detail, and then its end, if it has one.
type pattern struct {
	kind             Kind
	phrase, end      string
	atStart, anyCase bool
}

// patterns are tried in order. Each needs a row in the tests' proofs.
var patterns = []pattern{
	{kind: KeyDiffers, phrase: "no installed keys could decrypt", anyCase: true},
	{kind: KeyMissingLocally, phrase: "is encrypted and encryption is not configured", anyCase: true},
	{kind: KeyMissingAtPeer, phrase: "encryption is configured but remote", anyCase: true},
	{kind: KeyChangeRequested, phrase: "serf: Received ", end: "-key query", atStart: true},
	{kind: UDPProbeFailed, phrase: "Was able to connect to ", end: " over TCP but UDP probes failed"},
	{kind: MemberSuspected, phrase: "memberlist: Suspect ", end: " has failed, no acks received"},
	{kind: NameConflict, phrase: "Name conflict for"},
	{kind: NameConflict, phrase: "Names must be unique"},
	{kind: AddressConflict, phrase: "Conflicting address for"},
	{kind: MergeFailed, phrase: "Failed push/pull merge: "},
	{kind: RefutedAlive, phrase: "memberlist: Refuting an alive message", atStart: true},
	{kind: RefutedFailure, phrase: "memberlist: Refuting", atStart: true},
	{kind: ShutdownWithoutLeave, phrase: "Shutdown without a Leave"},
}

func (p pattern) match(text string) (detail string, ok bool) {
	if p.anyCase {
		return "", strings.Contains(strings.ToLower(text), p.phrase)
	}
	before, detail, ok := strings.Cut(text, p.phrase)
	if ok && p.end != "" {
		detail, _, ok = strings.Cut(detail, p.end)
	}
	return detail, ok && (before == "" || !p.atStart)
}

// Parse reads a line of the form "[LEVEL] library: text", or the text of an error. The default level is Info.
func Parse(line string) Event {
	e := Event{Level: slog.LevelInfo, Text: strings.TrimSpace(line)}
	tag, text, hasText := strings.Cut(e.Text, " ")
	if level, ok := levels[tag]; ok && hasText {
		e.Level, e.Text = level, text
	}
	for _, p := range patterns {
		if detail, ok := p.match(e.Text); ok {
			e.Kind, e.Detail = p.kind, detail
			break
		}
	}
	return e
}

// Topic returns a key for rate limiting, which leaves out the line's sender, cause and numbers. Anybody who reaches the
// gossip port can cause any number of lines that differ in those parts.
func (e Event) Topic() string {
	msg, _, _ := strings.Cut(e.Text, "from=")
	library, text, _ := strings.Cut(msg, ": ")
	text, _, _ = strings.Cut(text, ": ")
	return library + strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, text)
}
