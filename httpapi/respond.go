package httpapi

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"berth"
)

// A handler returns an error or one of these:
//   - nil: 200 and an empty body;
//   - a reply: exactly that;
//   - a healthAnswer: 200 and its JSON;
//   - answered: the handler has written the answer itself;
//   - anything else: 200 and the value as JSON.

// reply is an answer with a status or body of its own.
type reply struct {
	status      int // 0 is 200
	contentType string
	body        []byte
	value       any // when set, the body is its JSON
}

var answered = &reply{}

var jsonBool = map[bool][]byte{true: []byte("true"), false: []byte("false")}

// jsonNull is the JSON value null. A handler that returns nil answers with an empty body instead.
var jsonNull = json.RawMessage("null")

const (
	typeJSON   = "application/json"
	typeText   = "text/plain; charset=utf-8"
	typeBinary = "application/octet-stream"

	gzipMinBytes   = 512     // shorter bodies are not compressed
	maxPooledBytes = 1 << 20 // larger buffers do not return to the pool
)

// httpError is an error with its HTTP status.
func httpError(status int, text string) error {
	return &berth.InvalidError{Status: status, Text: text}
}

// statusOf returns the HTTP status for an error. Only errorStatus changes it.
func statusOf(err error) int {
	text := err.Error()
	var invalid *berth.InvalidError
	if errors.As(err, &invalid) && invalid.Status == http.StatusNotFound {
		return http.StatusNotFound
	}
	if errors.Is(err, berth.ErrPermissionDenied) || strings.Contains(text, "Permission denied") || strings.Contains(text, "ACL not found") {
		return http.StatusForbidden
	}
	if strings.Contains(text, "RPC rate limit exceeded") || strings.Contains(text, "Rate limit reached, try again later") {
		return http.StatusTooManyRequests
	}
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &invalid):
		if invalid.Status >= 400 && invalid.Status <= 599 {
			return invalid.Status
		}
		return http.StatusBadRequest
	case errors.As(err, &tooLarge):
		return http.StatusRequestEntityTooLarge
	case errors.Is(err, berth.ErrClosed), errors.Is(err, berth.ErrUnsynced), errors.Is(err, context.Canceled):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// respond writes the answer for the result of a handler.
func (c *call) respond(v any, err error) {
	c.rest()
	if err != nil {
		c.fail(err)
		return
	}
	switch v := v.(type) {
	case nil:
		contentType := typeJSON
		if c.endpoint.binary && c.r.Method == http.MethodPut {
			contentType = typeBinary
		}
		c.w.reply(http.StatusOK, contentType, nil)
	case *reply:
		if v == answered {
			c.w.writeDeadline(writeTimeout) // for what net/http has buffered
			return
		}
		if v.value != nil {
			c.writeJSON(v.status, v.value)
			return
		}
		c.w.reply(v.status, v.contentType, v.body)
	case *healthAnswer:
		if len(v.json) >= gzipMinBytes && acceptsGzip(c.r) {
			c.w.send(http.StatusOK, typeJSON, v.gzipped(), true)
			return
		}
		c.w.send(http.StatusOK, typeJSON, v.json, false)
	default:
		c.writeJSON(http.StatusOK, v)
	}
}

// fail answers with the error as plain text, as Consul does.
func (c *call) fail(err error) {
	status := c.errorStatus(statusOf(err))
	if status >= 500 && c.ctx.Err() == nil {
		c.s.log.Debug("request failed", "method", c.r.Method, "path", c.r.URL.Path, "status", status, "err", err)
	}
	c.w.Header().Del("X-Consul-Effective-Consistency")
	c.w.reply(status, typeText, []byte(err.Error()))
}

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func getBuffer() *bytes.Buffer { return buffers.Get().(*bytes.Buffer) }

func putBuffer(b *bytes.Buffer) {
	if b.Cap() <= maxPooledBytes {
		b.Reset()
		buffers.Put(b)
	}
}

var gzipWriters = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is a valid constant
	return w
}}

func compress(dst *bytes.Buffer, body []byte) {
	z := gzipWriters.Get().(*gzip.Writer)
	z.Reset(dst)
	_, _ = z.Write(body) // never fails: dst is in memory
	_ = z.Close()
	gzipWriters.Put(z)
}

// acceptsGzip tells whether Accept-Encoding has gzip with a weight above 0.
func acceptsGzip(r *http.Request) bool {
	for _, line := range r.Header["Accept-Encoding"] {
		for part := range strings.SplitSeq(line, ",") {
			name, params, _ := strings.Cut(strings.TrimSpace(part), ";")
			if !strings.EqualFold(strings.TrimSpace(name), "gzip") {
				continue
			}
			q, found := strings.CutPrefix(strings.ReplaceAll(params, " ", ""), "q=")
			weight, err := strconv.ParseFloat(q, 64)
			return !found || err != nil || weight > 0
		}
	}
	return false
}
