package consensus

import (
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"github.com/hashicorp/raft"
)

// stream gives raft its connections on port 8300.
type stream struct {
	net.Listener
	net  Network
	addr net.Addr
	lost func() // called when another server's connection has ended
}

// Accept returns the next connection from another server.
func (s *stream) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &peerConn{Conn: c, lost: s.lost}, nil
}

// peerConn calls lost when the other side has ended the connection.
type peerConn struct {
	net.Conn
	lost func()
}

// Read calls lost only once, because raft closes the connection after the first error.
func (c *peerConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil && !errors.Is(err, net.ErrClosed) {
		c.lost()
	}
	return n, err
}

// Dial connects to another server.
func (s *stream) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return s.net.DialRaft(string(addr), timeout)
}

// Addr is the address at which others reach this server.
func (s *stream) Addr() net.Addr { return s.addr }

// redialing repeats a request that has met an ended connection, until raft's pool has none left. Raft would pause
// after each one, which takes from a leader's lease or costs a round of an election.
func redialing(send func() error) error {
	err := send()
	for tries := 0; tries < raftPool && connectionEnded(err); tries++ {
		err = send()
	}
	return err
}

func connectionEnded(err error) bool {
	if decoding, ok := err.(interface{ Cause() error }); ok { // msgpack's errors have no Unwrap
		err = decoding.Cause()
	}
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

type advertised string

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }

// addresses finds servers by their ID, whatever address raft's configuration has. When all servers have new addresses, there is
// no leader that could write them into the configuration.
type addresses func(id string) string

// ServerAddr returns the present address. After an error raft uses the address in its configuration.
func (f addresses) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if a := f(string(id)); a != "" {
		return raft.ServerAddress(a), nil
	}
	return "", errUnknownServer
}

var errUnknownServer = errors.New("the present address of the server is not known")
