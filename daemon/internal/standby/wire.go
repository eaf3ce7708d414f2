package standby

import (
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"berth/dnsproxy"
)

// The messages between an agent and the standby, one in each packet. The two may be of different releases, so unknown
// messages are ignored.
const (
	msgTake    = "take"     // agent: stop reading, and send your sockets
	msgSockets = "sockets " // and an address; the descriptors are attached
	msgEnd     = "end"      // there are no further sockets
	msgAlive   = "alive"    // agent: I am reading
	msgYield   = "yield"    // agent: I have stopped, and no other is expected
)

const (
	network = "unixpacket"
	// maxSockets is more than an address has: one for TCP, and a few for UDP.
	maxSockets = 64
	// sendLimit keeps a frozen process from blocking the other.
	sendLimit = time.Second
)

type conn struct{ *net.UnixConn }

func (c conn) close() { _ = c.Close() } // nothing is buffered

// message is a packet. sockets has those that were sent before a msgEnd.
type message struct {
	text    string
	sockets socketSet
}

// socketSet has sockets by their address.
type socketSet map[string][]*os.File

func (set socketSet) close() {
	for _, files := range set {
		closeAll(files)
	}
}

// copyTo adds the sockets of one address to a store.
func (set socketSet) copyTo(store dnsproxy.SocketStore, addr string) error {
	var conns []syscall.Conn
	for _, f := range set[addr] {
		conns = append(conns, f)
	}
	return store.Add(addr, conns)
}

func closeAll(files []*os.File) {
	for _, f := range files {
		_ = f.Close() // a socket has nothing to flush
	}
}

func (c conn) send(text string, files ...*os.File) error {
	var fds []int
	for _, f := range files {
		fds = append(fds, int(f.Fd()))
	}
	var rights []byte
	if fds != nil {
		rights = unix.UnixRights(fds...)
	}
	_ = c.SetWriteDeadline(time.Now().Add(sendLimit)) // the write reports a closed connection
	_, _, err := c.WriteMsgUnix([]byte(text), rights, nil)
	return err
}

// sendSockets sends all that a store has.
func (c conn) sendSockets(store dnsproxy.SocketStore) error {
	for _, addr := range store.Names() {
		files := store.Open(addr)
		err := c.send(msgSockets+addr, files...)
		closeAll(files)
		if err != nil {
			return err
		}
	}
	return c.send(msgEnd)
}

// receive returns the next message other than msgSockets. The caller closes its sockets.
func (c conn) receive() (message, error) {
	set := socketSet{}
	for {
		text, files, err := c.receivePacket()
		if err != nil {
			set.close()
			return message{}, err
		}
		addr, more := strings.CutPrefix(text, msgSockets)
		if !more {
			closeAll(files)
			return message{text, set}, nil
		}
		if files != nil { // the sender has released the address meanwhile
			set[addr] = append(set[addr], files...)
		}
	}
}

func (c conn) receivePacket() (text string, files []*os.File, err error) {
	body, control := make([]byte, 256), make([]byte, unix.CmsgSpace(4*maxSockets))
	n, controlLen, _, _, err := c.ReadMsgUnix(body, control)
	if err != nil {
		return "", nil, err
	}
	if n == 0 {
		return "", nil, io.EOF
	}
	parts, err := unix.ParseSocketControlMessage(control[:controlLen])
	for _, part := range parts {
		fds, bad := unix.ParseUnixRights(&part)
		err = errors.Join(err, bad)
		for _, fd := range fds {
			files = append(files, os.NewFile(uintptr(fd), "dns socket"))
		}
	}
	if err != nil {
		closeAll(files)
		return "", nil, err
	}
	return string(body[:n]), files, nil
}
