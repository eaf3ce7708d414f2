package web

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
)

// StreamWriter writes a body of unknown length. The header is sent with the first byte.
type StreamWriter struct {
	w           *ClientWriter
	status      int // 0 is 200
	contentType string
	Started     bool
}

// Stream returns a writer for a response of unknown length.
func (c *Call) Stream(contentType string) *StreamWriter {
	return &StreamWriter{w: &c.Writer, contentType: contentType}
}

// Start sends the header, unless it has been sent.
func (w *StreamWriter) Start() {
	if w.Started {
		return
	}
	w.Started = true
	w.w.Header().Set("Content-Type", w.contentType)
	w.w.WriteHeader(cmp.Or(w.status, http.StatusOK))
}

// Write implements io.Writer.
func (w *StreamWriter) Write(p []byte) (int, error) {
	w.Start()
	return w.w.Write(p)
}

// Flush sends what is buffered.
func (w *StreamWriter) Flush() error {
	w.Start()
	return w.w.FlushError()
}

// maxCompressing is how many long responses are compressed at the same time. A compressor takes
// more than 1 MB for as long as its client reads, so further responses are sent as they are.
const maxCompressing = 16

// longBody is a JSON body of unknown length, compressed when the client accepts that. Of the
// response to HEAD it sends only the length.
type longBody struct {
	c      *Call
	w      *StreamWriter
	length uint64
	z      *gzip.Writer  // nil: not compressed
	buf    *bufio.Writer // below z
}

func (c *Call) openLongBody(status int) *longBody {
	b := &longBody{c: c, w: &StreamWriter{w: &c.Writer, status: status, contentType: TypeJSON}}
	if !AcceptsGzip(c.Request) {
		return b
	}
	if c.shared.compressing.Add(1) > maxCompressing {
		c.shared.compressing.Add(-1)
		return b
	}
	c.Writer.Header()["Content-Encoding"] = valueGzip
	b.z, b.buf = gzipWriters.Get().(*gzip.Writer), bufio.NewWriterSize(writerFunc(b.send), pieceBytes)
	b.z.Reset(b.buf)
	return b
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// Write implements io.Writer.
func (b *longBody) Write(p []byte) (int, error) {
	if b.z != nil {
		return b.z.Write(p)
	}
	return b.send(p)
}

func (b *longBody) send(p []byte) (int, error) {
	if b.c.Request.Method == http.MethodHead {
		b.length += uint64(len(p))
		return len(p), nil
	}
	b.c.Rest() // the client may be slow
	n, err := b.w.Write(p)
	if err == nil && b.z != nil { // which goes on with its input
		err = b.c.Work()
	}
	return n, err
}

// finish sends the rest of the body.
func (b *longBody) finish() {
	if b.z != nil && b.z.Close() == nil {
		_ = b.buf.Flush() // fails when the client has disconnected
	}
	if b.c.Request.Method == http.MethodHead {
		b.c.Writer.Header()["Content-Length"] = numberValue(b.length)
		b.w.Start()
	}
}

// free returns the compressor to the pool.
func (b *longBody) free() {
	if b.z != nil {
		b.z.Reset(io.Discard)
		gzipWriters.Put(b.z)
		b.c.shared.compressing.Add(-1)
	}
}
