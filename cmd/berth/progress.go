package main

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// progress prints on a terminal how much has been read through it.
type progress struct {
	io.Reader
	w    io.Writer // io.Discard without a terminal
	what string
	n    int64
	last time.Time // when it was printed
}

// progress prints to standard error how much of r has been read, if that is a terminal.
func (e *env) progress(what string, r io.Reader) *progress {
	p := &progress{Reader: r, w: io.Discard, what: what, last: time.Now()}
	if isTerminal(e.stderr) {
		p.w = e.stderr
	}
	return p
}

// Read implements io.Reader.
func (p *progress) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	p.n += int64(n)
	if time.Since(p.last) > 200*time.Millisecond {
		p.last = time.Now()
		fmt.Fprintf(p.w, "\r%s: %.1f MB", p.what, float64(p.n)/1e6)
	}
	return n, err
}

// count prints how many items are finished, for work without a reader.
func (p *progress) count(finished, total int) {
	fmt.Fprintf(p.w, "\r%s: %d of %d", p.what, finished, total)
}

// done clears the line.
func (p *progress) done() {
	fmt.Fprint(p.w, "\r\033[K")
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetTermios(int(f.Fd()), unix.TCGETS)
	return err == nil
}
