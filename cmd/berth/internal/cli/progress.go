package cli

import (
	"fmt"
	"io"
	"time"
)

// Progress prints on a terminal how much has been read through it.
type Progress struct {
	io.Reader
	w    io.Writer // io.Discard without a terminal
	what string
	n    int64
	last time.Time // when it was printed
}

// Progress prints to standard error how much of r has been read, if that is a terminal.
func (e *Env) Progress(what string, r io.Reader) *Progress {
	p := &Progress{Reader: r, w: io.Discard, what: what, last: time.Now()}
	if terminalWidth(e.Stderr) > 0 {
		p.w = e.Stderr
	}
	return p
}

// Read implements io.Reader.
func (p *Progress) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	p.n += int64(n)
	if time.Since(p.last) > 200*time.Millisecond {
		p.last = time.Now()
		_, _ = fmt.Fprintf(p.w, "\r%s: %.1f MB", p.what, float64(p.n)/1e6)
	}
	return n, err
}

// Count prints how many items are finished, for work without a reader.
func (p *Progress) Count(finished, total int) {
	_, _ = fmt.Fprintf(p.w, "\r%s: %d of %d", p.what, finished, total)
}

// Done clears the line.
func (p *Progress) Done() {
	_, _ = fmt.Fprint(p.w, "\r\033[K")
}
