package web

import (
	"net/http"
	"time"
)

const (
	pieceBytes   = 64 << 10         // a client has WriteTimeout to read this much
	WriteTimeout = 60 * time.Second // the reason for pieces: on a slow line a long answer takes longer
	drainTimeout = 3 * time.Second  // for the rest of a request's body that no handler reads
)

// ClientWriter writes answers, with deadlines for the client. Errors of the deadlines are ignored:
// only test recorders have none.
type ClientWriter struct {
	http.ResponseWriter
	r *http.Request
}

// Unwrap lets an http.ResponseController reach the connection.
func (w *ClientWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// readDeadline gives the client d to send its body; 0 is no limit.
func (w *ClientWriter) readDeadline(d time.Duration) {
	_ = http.NewResponseController(w.ResponseWriter).SetReadDeadline(after(d))
}

// WriteDeadline gives the client d to read what is written next; 0 is no limit.
func (w *ClientWriter) WriteDeadline(d time.Duration) {
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(after(d))
}

func after(d time.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return time.Now().Add(d)
}

// Write sends p in pieces, each with its own deadline. When p is empty it only sets the deadline for
// what net/http has buffered.
func (w *ClientWriter) Write(p []byte) (n int, err error) {
	for {
		w.WriteDeadline(WriteTimeout)
		m, err := w.ResponseWriter.Write(p[n:min(n+pieceBytes, len(p))])
		if n += m; err != nil || n == len(p) {
			return n, err
		}
	}
}

// FlushError sends what is buffered, and then removes the deadline: the next piece may come much
// later, and HTTP/2 ends a stream whose deadline has passed even if nothing is being written.
func (w *ClientWriter) FlushError() error {
	w.WriteDeadline(WriteTimeout)
	defer w.WriteDeadline(0)
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Reply sends body, compressed if the client accepts that and it is long enough.
func (w *ClientWriter) Reply(status int, contentType string, body []byte) {
	if len(body) < gzipMinBytes || !AcceptsGzip(w.r) {
		w.send(status, contentType, body, false)
		return
	}
	buf := getBuffer()
	defer putBuffer(buf)
	compress(buf, body)
	w.send(status, contentType, buf.Bytes(), true)
}

// send writes status, headers and a body, which is compressed already when gzipped is set.
func (w *ClientWriter) send(status int, contentType string, body []byte, gzipped bool) {
	if status == 0 {
		status = http.StatusOK
	}
	h := w.Header()
	setContentType(h, contentType)
	if w.r.ContentLength != 0 {
		w.readDeadline(drainTimeout) // net/http first reads the rest of the body; the next request has its own deadline
	}
	if gzipped {
		h["Content-Encoding"] = valueGzip
	}
	if gzipped || len(body) > lengthKnown || w.r.Method == http.MethodHead {
		h["Content-Length"] = numberValue(uint64(len(body)))
	}
	w.WriteHeader(status)
	if w.r.Method == http.MethodHead {
		body = nil
	}
	_, _ = w.Write(body) // fails when the client has disconnected
}
