package dnsproxy

import (
	"io"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/host/sockets"

	"golang.org/x/sys/unix"
)

// streamBuffer is the least that a read asks for: a few dozen queries.
const streamBuffer = 2048

// stream reads and writes the messages of a TCP connection, each after its length (RFC 7766, 8).
// As with socket.Batch, the Go scheduler is not told about system calls, which never block.
// One goroutine may read while another one writes.
//
// A stream begins as a bare descriptor, for readNow and writeNow. After detach, it has read and write.
type stream struct {
	fd  int
	raw syscall.RawConn
	buf []byte
	in  []byte // what was read and not yet taken

	mu     sync.Mutex // held to change what follows, and by abort
	file   *os.File   // owns fd after detach
	closed bool
}

// readNow reads into buf, which the stream uses until detach. Without data, the error is EAGAIN.
func (s *stream) readNow(buf []byte) error {
	n, err := sockets.ReadNow(uintptr(s.fd), buf)
	if s.in = buf[:n]; n == 0 && err == nil {
		return io.EOF
	}
	return err
}

// writeNow returns how many bytes the socket has taken.
func (s *stream) writeNow(framed []byte) (n int) {
	if len(framed) > 0 {
		n, _ = sockets.WriteNow(uintptr(s.fd), framed)
	}
	return n
}

// detach hands the descriptor to Go's poller.
func (s *stream) detach() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.in = slices.Clone(s.in)
	s.file = os.NewFile(uintptr(s.fd), "tcp")
	s.raw, _ = s.file.SyscallConn() // fails only for nil
}

// abort ends the connection from any goroutine. A bare descriptor is only shut down: the accept loop
// may be about to use its number, which another file would get after a close.
func (s *stream) abort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil {
		s.file.Close()
	} else if !s.closed {
		_ = unix.Shutdown(s.fd, unix.SHUT_RDWR)
	}
}

// close releases the descriptor. The goroutine that reads calls it once.
func (s *stream) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed = true; s.file != nil {
		s.file.Close()
	} else {
		sockets.CloseNow(s.fd)
	}
}

// single reports whether exactly one message has arrived, and is long enough for a query.
func (s *stream) single() bool { return len(s.in) == s.needed() && len(s.in) >= 2+wire.HeaderLen }

// begun reports whether a part of the next message has arrived.
func (s *stream) begun() bool { return len(s.in) > 0 }

// needed is the size of the next message with its length, as far as that is known.
func (s *stream) needed() int {
	if len(s.in) < 2 {
		return 2
	}
	return 2 + int(wire.Get16(s.in, 0))
}

// complete reports whether next has a message.
func (s *stream) complete() bool { return len(s.in) >= s.needed() }

// next takes a complete message, which is valid until the next read.
func (s *stream) next() []byte {
	n := s.needed()
	msg := s.in[2:n:n]
	s.in = s.in[n:]
	return msg
}

// read waits for more bytes.
func (s *stream) read(deadline time.Time) error {
	if size := max(s.needed(), streamBuffer); len(s.buf) != size {
		s.buf = make([]byte, size)
	}
	have := copy(s.buf, s.in)
	_ = s.file.SetReadDeadline(deadline)
	var n int
	var errno error
	err := s.raw.Read(func(fd uintptr) bool {
		n, errno = sockets.ReadNow(fd, s.buf[have:])
		return errno != unix.EAGAIN
	})
	s.in = s.buf[:have+n]
	switch {
	case err != nil:
		return err
	case errno != nil:
		return errno
	case n == 0:
		return io.EOF
	}
	return nil
}

// write sends messages that appendMessage has framed. Only a client that is slow costs a timer.
func (s *stream) write(framed []byte, limit time.Duration) error {
	var n int
	_ = s.raw.Control(func(fd uintptr) { n, _ = sockets.WriteNow(fd, framed) })
	if n == len(framed) {
		return nil
	}
	_ = s.file.SetWriteDeadline(time.Now().Add(limit))
	_, err := s.file.Write(framed[n:])
	return err
}

// appendMessage appends a message after its length. nil is no message.
func appendMessage(framed, msg []byte) []byte {
	if msg == nil {
		return framed
	}
	return append(wire.Put16(slices.Grow(framed, 2+len(msg)), uint16(len(msg))), msg...)
}
