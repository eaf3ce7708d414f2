package web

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
//   - a Reply: exactly that;
//   - an Encoded: 200 and its JSON;
//   - Answered: the handler has written the answer itself;
//   - anything else: 200 and the value as JSON.

// Reply is an answer with a status or body of its own.
type Reply struct {
	Status      int // 0 is 200
	ContentType string
	Body        []byte
	Value       any // when set, the body is its JSON
}

// Encoded is JSON that is sent to many clients, and compressed only once. It never changes.
type Encoded struct {
	JSON    []byte
	gzipped func() []byte
}

// NewEncoded returns the response with this JSON.
func NewEncoded(body []byte) Encoded {
	return Encoded{JSON: body, gzipped: sync.OnceValue(func() []byte {
		var buf bytes.Buffer
		compress(&buf, body)
		return buf.Bytes()
	})}
}

// Answered is the result of a handler that has written the response itself.
var Answered = &Reply{}

var jsonBool = map[bool][]byte{true: []byte("true"), false: []byte("false")}

// JSONNull is the JSON value null. A handler that returns nil answers with an empty body instead.
var JSONNull = json.RawMessage("null")

const (
	TypeJSON   = "application/json"
	TypeText   = "text/plain; charset=utf-8"
	typeBinary = "application/octet-stream"

	gzipMinBytes   = 512     // shorter bodies are not compressed
	maxPooledBytes = 1 << 20 // larger buffers do not return to the pool
)

// StatusError is an error with its HTTP status.
func StatusError(status int, text string) error {
	return &berth.InvalidError{Status: status, Text: text}
}

// StatusOf returns the HTTP status for an error. Only ErrorStatus changes it.
func StatusOf(err error) int {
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

// Respond writes the answer for the result of a handler.
func (c *Call) Respond(v any, err error) {
	c.Rest()
	if err != nil {
		c.Fail(err)
		return
	}
	switch v := v.(type) {
	case nil:
		contentType := TypeJSON
		if c.Endpoint.Binary && c.Request.Method == http.MethodPut {
			contentType = typeBinary
		}
		c.Writer.Reply(http.StatusOK, contentType, nil)
	case *Reply:
		if v == Answered {
			c.Writer.WriteDeadline(WriteTimeout) // for what net/http has buffered
			return
		}
		if v.Value != nil {
			c.writeJSON(v.Status, v.Value)
			return
		}
		c.Writer.Reply(v.Status, v.ContentType, v.Body)
	case *Encoded:
		if len(v.JSON) >= gzipMinBytes && AcceptsGzip(c.Request) {
			c.Writer.send(http.StatusOK, TypeJSON, v.gzipped(), true)
			return
		}
		c.Writer.send(http.StatusOK, TypeJSON, v.JSON, false)
	default:
		c.writeJSON(http.StatusOK, v)
	}
}

// Fail answers with the error as plain text, as Consul does.
func (c *Call) Fail(err error) {
	status := c.ErrorStatus(StatusOf(err))
	if status >= 500 && c.Ctx.Err() == nil {
		c.shared.cfg.Logger.Debug("request failed", "method", c.Request.Method, "path", c.Request.URL.Path, "status", status, "err", err)
	}
	c.Writer.Header().Del("X-Consul-Effective-Consistency")
	c.Writer.Reply(status, TypeText, []byte(err.Error()))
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

// AcceptsGzip reports whether Accept-Encoding has gzip with a weight above 0.
func AcceptsGzip(r *http.Request) bool {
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
