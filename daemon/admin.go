package daemon

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir/disk"
	"berth/internal/join/enroll"

	"golang.org/x/sys/unix"
)

// adminSocket is the file in the data directory where the owner of this host can ask for a management token.
const adminSocket = enroll.AdminSocket

// serveAdmin answers at the admin socket until ctx ends. Without the socket the agent runs on.
func (d *daemon) serveAdmin(ctx context.Context) error {
	l := d.awaitSocket(ctx, adminSocket, "the admin socket cannot be opened, `berth acl reset` does not work on this host")
	if l == nil {
		return nil
	}
	return serveSocket(ctx, "admin socket", l, d.adminHandler())
}

// serveSocket serves HTTP until ctx ends, and then closes all connections.
func serveSocket(ctx context.Context, name string, l net.Listener, h http.Handler) error {
	s := &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = s.Close() })()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// awaitSocket opens a socket as soon as the disk can be written. It warns once, and returns nil when ctx has ended.
func (d *daemon) awaitSocket(ctx context.Context, name, warning string) net.Listener {
	l, err := d.listenForOwners(name)
	if err != nil {
		d.log.Warn(warning, "err", err)
	}
	for disk.Full(err) && backoff.Sleep(ctx, time.Second) == nil {
		l, err = d.listenForOwners(name)
	}
	if err != nil {
		<-ctx.Done()
	}
	return l
}

// listenForOwners opens a socket in the data directory for root and this process's user.
func (d *daemon) listenForOwners(name string) (net.Listener, error) {
	file := filepath.Join(d.cfg.Node.DataDir, name)
	// It is of an earlier run: the data directory is locked, so that no other agent has it.
	if err := os.Remove(file); disk.Full(err) {
		return nil, err
	}
	l, err := net.Listen("unix", file)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(file, 0o600); err != nil {
		l.Close()
		return nil, err
	}
	return ownersOnly{l}, nil
}

// ownersOnly accepts connections of root and of this process's user.
type ownersOnly struct{ net.Listener }

// Accept implements net.Listener.
func (l ownersOnly) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if uid, err := peerUser(c.(*net.UnixConn)); err == nil && (uid == 0 || int(uid) == os.Getuid()) {
			return c, nil
		}
		c.Close()
	}
}

// peerUser returns the user of the process at the other end.
func peerUser(c *net.UnixConn) (uid uint32, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	var who *unix.Ucred
	if e := raw.Control(func(fd uintptr) { who, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }); e != nil {
		return 0, e
	}
	if err != nil {
		return 0, err
	}
	return who.Uid, nil
}
