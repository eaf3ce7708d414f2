package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"berth/store/internal/portshare"
)

var errForeign = errors.New("not a connection of this port's protocols")

// classify finds the protocol of a new connection by its first byte or its TLS handshake, within Config.Handshake.
func (t *Transport) classify(c net.Conn) (proto string, conn net.Conn, err error) {
	if err := c.SetDeadline(time.Now().Add(t.cfg.Handshake)); err != nil {
		return "", nil, err
	}
	var first [1]byte
	if _, err := io.ReadFull(c, first[:]); err != nil {
		return "", nil, err
	}
	if t.cfg.TLS != nil && (first[0] == portshare.TLSRecord || !t.cfg.TakeClear) {
		proto, conn, err = t.secure(c, first[0])
	} else {
		proto, conn, err = t.plain(c, first[0])
	}
	if err == nil {
		err = c.SetDeadline(time.Time{})
	}
	return proto, conn, err
}

func (t *Transport) plain(c net.Conn, first byte) (string, net.Conn, error) {
	switch first {
	case raftByte:
		return protoRaft, c, nil
	case expressByte:
		return protoExpress, c, nil
	case 'P':
		return protoHTTP, portshare.Unread(c, first), nil
	case portshare.TLSRecord:
		t.hints.warn(c.RemoteAddr(), "a peer speaks TLS to this agent's server port, which is plain: set the same encrypt key here")
	}
	return "", nil, errForeign
}

// handshakeWatcher is a TLS that wants the result of each incoming handshake.
type handshakeWatcher interface {
	Handshaken(from net.Addr, s tls.ConnectionState, err error)
}

func (t *Transport) secure(c net.Conn, first byte) (string, net.Conn, error) {
	if first != portshare.TLSRecord {
		t.hints.warn(c.RemoteAddr(), "a peer speaks plain text to this agent's server port, which requires TLS: "+
			cmp.Or(t.plainPeer(), "set the encrypt key there"))
		return "", nil, errForeign
	}
	cfg := t.cfg.TLS.Server()
	cfg.NextProtos = []string{protoRaft, protoExpress, protoHTTP}
	isGuest := t.offerGuests(cfg)
	tc := tls.Server(portshare.Unread(c, first), cfg)
	err := tc.Handshake()
	if *isGuest {
		if err != nil && !interrupted(err) {
			t.hints.warn(c.RemoteAddr(), "a host was refused: its join token is unknown, revoked or expired")
		}
		return protoGuest, tc, err
	}
	if w, ok := t.cfg.TLS.(handshakeWatcher); ok {
		w.Handshaken(c.RemoteAddr(), tc.ConnectionState(), err)
	}
	if why := t.mismatch(err); why != "" {
		t.hints.warn(c.RemoteAddr(), why, "err", err)
		return "", nil, err
	}
	if err != nil {
		t.hints.server(c.RemoteAddr(), t.derived(), err)
		return "", nil, err
	}
	switch p := tc.ConnectionState().NegotiatedProtocol; p {
	case protoRaft, protoExpress, protoHTTP:
		return p, tc, nil
	}
	return "", nil, errForeign
}

// hints logs problems with peers, once a minute per host.
type hints struct {
	log *slog.Logger

	mu   sync.Mutex // guards last
	last map[string]time.Time
}

func (h *hints) warn(peer net.Addr, msg string, args ...any) {
	host := hostOf(peer)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil || len(h.last) > 1000 {
		h.last = map[string]time.Time{}
	}
	if time.Since(h.last[host]) < time.Minute {
		return
	}
	h.last[host] = time.Now()
	h.log.Warn(msg, append([]any{"peer", host}, args...)...)
}

// keyMismatch is whether a handshake failed because of a certificate.
func keyMismatch(err error) bool {
	var unknown *tls.CertificateVerificationError
	var op *net.OpError
	return errors.As(err, &unknown) || (errors.As(err, &op) && op.Op == "remote error")
}

// interrupted reports whether a handshake has ended by a timeout or a broken connection, which proves nothing about credentials.
func interrupted(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "read" || op.Op == "write"
	}
	return os.IsTimeout(err) || errors.Is(err, context.Canceled) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// derived is whether berth makes the certificates itself.
func (t *Transport) derived() bool {
	switch t.cfg.TLS.(type) {
	case *KeyTLS, hostTLS:
		return true
	}
	return false
}

func (h *hints) server(peer net.Addr, derived bool, err error) {
	if keyMismatch(err) && derived {
		h.warn(peer, "a peer's certificate was not made from this cluster's key: compare its encrypt key with this agent's", "err", err)
		return
	}
	if !derived && !interrupted(err) {
		h.warn(peer, "a peer's TLS handshake failed: compare its tls.internal_rpc settings with this agent's", "err", err)
		return
	}
	h.log.Debug("tls handshake failed", "peer", peer.String(), "err", err)
}

func (h *hints) client(addr string, derived bool, err error) error {
	if !derived && !interrupted(err) {
		h.warn(hostAddr(addr), "no TLS connection to a server: compare the tls.internal_rpc settings", "err", err)
		return fmt.Errorf("connect to %s: tls: %w", addr, err)
	}
	if keyMismatch(err) {
		h.warn(hostAddr(addr), "a server's certificate was not made from this agent's key: compare the encrypt keys", "err", err)
		return fmt.Errorf("connect to %s: its encrypt key differs from this agent's: %w", addr, err)
	}
	if derived && errors.Is(err, io.EOF) {
		h.warn(hostAddr(addr), "a server closed the TLS handshake: it may lack the encrypt key that this agent has")
	}
	return fmt.Errorf("connect to %s: tls: %w", addr, err)
}

type hostAddr string

func (hostAddr) Network() string  { return "tcp" }
func (a hostAddr) String() string { return string(a) }
