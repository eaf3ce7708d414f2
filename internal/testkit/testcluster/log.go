package testcluster

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// printedBytes is how much of a simulation's log a failure prints.
const printedBytes = 2 << 20

// sharedLog has the lines of all nodes in one order, with the simulated seconds since the start.
type sharedLog struct {
	began time.Time

	mu   sync.Mutex // guards text
	text []byte
}

func (l *sharedLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = append(l.text, line...)
	return len(line), nil
}

func (l *sharedLog) logger() *slog.Logger {
	elapsed := func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey && a.Value.Kind() == slog.KindTime {
			return slog.String(a.Key, fmt.Sprintf("%.3f", a.Value.Time().Sub(l.began).Seconds()))
		}
		return a
	}
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: elapsed}))
}

func (l *sharedLog) linesWith(words []string) (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(string(l.text)) {
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(line, word) }) {
			lines = append(lines, line)
		}
	}
	return lines
}

func (l *sharedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return "the end of the log of the simulation:\n" + string(l.text[max(0, len(l.text)-printedBytes):])
}

func (l *sharedLog) printIfFailed(t *testing.T) {
	if t.Failed() {
		t.Log(l)
	}
}
