// Package overload remembers that an agent has refused or delayed work at one of its limits, for
// the log and the list of problems.
package overload

import (
	"log/slog"
	"sync/atomic"
	"time"

	"berth/internal/logs"
)

// memory is how long an overload counts as present, and the pause between two log lines.
const memory = time.Minute

// Record holds the latest overload of one part. It is safe for concurrent use.
type Record struct {
	latest atomic.Pointer[event]
	warned logs.Every
}

type event struct {
	cause error
	at    time.Time
}

// Note records an overload. cause names the limit and how to raise it.
func (r *Record) Note(log *slog.Logger, cause error) {
	now := time.Now()
	r.latest.Store(&event{cause, now})
	if r.warned.Allow(now, memory) {
		log.Warn(cause.Error())
	}
}

// Recent returns the latest cause within the last minute, or nil.
func (r *Record) Recent() error {
	if e := r.latest.Load(); e != nil && time.Since(e.at) < memory {
		return e.cause
	}
	return nil
}
