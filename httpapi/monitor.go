package httpapi

import (
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"berth"
	"berth/internal/logs"
)

// Logs is the agent's log.
type Logs interface {
	// Watch returns new lines at and above a level, as text or JSON, each with its line break. The log
	// does not wait for readers: a slow one loses lines. stop closes lines.
	Watch(level slog.Level, asJSON bool) (lines <-chan []byte, stop func())
}

// monitorFlush is how often collected lines are sent.
const monitorFlush = 200 * time.Millisecond

// agentMonitor answers GET /v1/agent/monitor with new log lines, until the client disconnects.
func agentMonitor(c *call) (any, error) {
	level, err := logs.ParseLevel(c.form.get("loglevel"))
	if err != nil {
		return nil, berth.Invalid("Unknown log level: " + c.form.get("loglevel"))
	}
	asJSON, err := c.form.flag("logjson")
	if err != nil {
		return nil, berth.Invalid(fmt.Sprintf("Unable to parse logjson option: %v", err))
	}
	if c.s.cfg.Logs == nil {
		return nil, httpError(http.StatusNotFound, "This agent does not offer its log")
	}
	w := &streamWriter{w: &c.w, contentType: typeText}
	if c.r.Method == http.MethodHead {
		w.start()
		return answered, nil
	}
	lines, stop := c.s.cfg.Logs.Watch(level, asJSON)
	defer stop()
	copyLines(c, w, lines)
	return answered, nil
}

// copyLines sends lines until the client disconnects or loses its right, or the log ends.
func copyLines(c *call, w *streamWriter, lines <-chan []byte) {
	if w.Flush() != nil { // sends the header before the first line
		return
	}
	ticker := time.NewTicker(monitorFlush)
	defer ticker.Stop()
	pending := false
	for {
		select {
		case <-c.ctx.Done():
			return
		case line, ok := <-lines:
			if !ok {
				return
			}
			if _, err := w.Write(line); err != nil {
				return
			}
			pending = true
		case <-ticker.C:
			if c.judge() != nil || pending && w.Flush() != nil { // the token may have been deleted meanwhile
				return
			}
			pending = false
		}
	}
}
