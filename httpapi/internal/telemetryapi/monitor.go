package telemetryapi

import (
	"fmt"
	"net/http"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/logs"
)

// monitorFlush is how often collected lines are sent.
const monitorFlush = 200 * time.Millisecond

// Monitor answers GET /v1/agent/monitor with new log lines, until the client disconnects.
func (h *Handlers) Monitor(c *web.Call) (any, error) {
	level, err := logs.ParseLevel(c.Form.Get("loglevel"))
	if err != nil {
		return nil, berth.Invalid("Unknown log level: " + c.Form.Get("loglevel"))
	}
	asJSON, err := c.Form.Flag("logjson")
	if err != nil {
		return nil, berth.Invalid(fmt.Sprintf("Unable to parse logjson option: %v", err))
	}
	if h.cfg.Logs == nil {
		return nil, web.StatusError(http.StatusNotFound, "This agent does not offer its log")
	}
	w := c.Stream(web.TypeText)
	if c.Request.Method == http.MethodHead {
		w.Start()
		return web.Answered, nil
	}
	lines, stop := h.cfg.Logs.Watch(level, asJSON)
	defer stop()
	copyLines(c, w, lines)
	return web.Answered, nil
}

// copyLines sends lines until the client disconnects or loses its right, or the log ends.
func copyLines(c *web.Call, w *web.StreamWriter, lines <-chan []byte) {
	if w.Flush() != nil { // sends the header before the first line
		return
	}
	ticker := time.NewTicker(monitorFlush)
	defer ticker.Stop()
	pending := false
	for {
		select {
		case <-c.Ctx.Done():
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
			if c.Authorize() != nil || pending && w.Flush() != nil { // the token may have been deleted meanwhile
				return
			}
			pending = false
		}
	}
}
