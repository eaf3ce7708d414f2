package flap

import (
	"log/slog"
	"sync"
	"time"
)

// Log logs changes at the level info. Of a key that flaps, it logs only the latest change of each period, with the number
// of changes. A period ends after Calm, or when the key settles. The level debug has all changes.
// A Log is safe for concurrent use.
type Log struct {
	Logger *slog.Logger

	mu       sync.Mutex
	detector Detector
	held     map[string]*line
}

// line is the latest change of a period.
type line struct {
	message string
	args    []any
	changes int
	began   time.Time
	due     *time.Timer
}

// Changed logs a change of key.
func (l *Log) Changed(key, message string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	flaps := l.detector.Changed(key)
	switch held := l.held[key]; {
	case held != nil:
		held.message, held.args = message, args
		held.changes++
		held.due.Reset(min(Calm-time.Since(held.began), time.Until(l.detector.Settles(key))))
		l.Logger.Debug(message, args...)
	case flaps:
		l.Logger.Info(message, append(args, "flapping", "further changes are summarized every "+Calm.String())...)
		l.hold(key)
	default:
		l.Logger.Info(message, args...)
	}
}

// hold begins a period. Another one follows, until one has no change.
func (l *Log) hold(key string) {
	if l.held == nil {
		l.held = map[string]*line{}
	}
	l.held[key] = &line{began: time.Now(), due: time.AfterFunc(Calm, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.summarize(key) {
			l.hold(key)
		}
	})}
}

func (l *Log) summarize(key string) (changed bool) {
	held := l.held[key]
	delete(l.held, key)
	if held == nil || held.changes == 0 {
		return false
	}
	l.Logger.Info(held.message, append(held.args, "last_of", held.changes)...)
	return true
}

// Flush ends all periods, and logs their latest changes.
func (l *Log) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, held := range l.held {
		held.due.Stop()
		l.summarize(key)
	}
}
