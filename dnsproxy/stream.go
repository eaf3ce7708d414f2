package dnsproxy

import (
	"io"
	"net"
	"slices"
	"syscall"
	"time"
	"unsafe"

	"berth/dnsproxy/wire"

	"golang.org/x/sys/unix"
)

// streamBuffer is the least that a read asks for: a few dozen queries.
const streamBuffer = 2048

// stream reads and writes the messages of a TCP connection, each after its length (RFC 7766, 8).
// As with socket.Batch, the Go scheduler is not told about system calls, which never block.
// One goroutine may read while another one writes.
type stream struct {
	conn *net.TCPConn
	raw  syscall.RawConn
	buf  []byte
	in   []byte // the part of buf that was read and not yet taken
}

func newStream(conn *net.TCPConn) (*stream, error) {
	raw, err := conn.SyscallConn()
	return &stream{conn: conn, raw: raw}, err
}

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
	_ = s.conn.SetReadDeadline(deadline)
	var n int
	var errno error
	err := s.raw.Read(func(fd uintptr) bool {
		n, errno = transfer(unix.SYS_READ, fd, s.buf[have:])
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
	_ = s.raw.Control(func(fd uintptr) { n, _ = transfer(unix.SYS_WRITE, fd, framed) })
	if n == len(framed) {
		return nil
	}
	_ = s.conn.SetWriteDeadline(time.Now().Add(limit))
	_, err := s.conn.Write(framed[n:])
	return err
}

// transfer reads into or writes from b, which is not empty.
func transfer(call, fd uintptr, b []byte) (int, error) {
	for {
		n, _, errno := unix.RawSyscall(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
		if errno == 0 {
			return int(n), nil
		}
		if errno != unix.EINTR {
			return 0, errno
		}
	}
}

// appendMessage appends a message after its length. nil is no message.
func appendMessage(framed, msg []byte) []byte {
	if msg == nil {
		return framed
	}
	return append(wire.Put16(slices.Grow(framed, 2+len(msg)), uint16(len(msg))), msg...)
}
