package httpapi

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"strconv"
	"strings"
	"syscall"
	"time"

	"berth/httpapi/internal/connlimit"
	"berth/internal/host/sockets"
)

const unixPrefix = "unix://"

// listenAll binds all addresses, or closes the server.
func (s *Server) listenAll() error {
	for _, addr := range s.cfg.Addrs {
		if err := s.listen(addr, false); err != nil {
			return errors.Join(err, s.Close())
		}
	}
	for _, addr := range s.cfg.TLSAddrs {
		if err := s.listen(addr, true); err != nil {
			return errors.Join(err, s.Close())
		}
	}
	return nil
}

func (s *Server) listen(addr string, secure bool) error {
	var l net.Listener
	var err error
	if path, ok := strings.CutPrefix(addr, unixPrefix); ok {
		l, err = listenUnix(path, s.cfg.UnixSocket)
	} else {
		l, err = listenTCP(addr)
	}
	if err != nil {
		return err
	}
	s.listeners = append(s.listeners, s.wrap(l, secure))
	return nil
}

// newLimiter returns the limits of connections for a process that may open so many files.
func (s *Server) newLimiter(openFiles int) *connlimit.Limiter {
	return connlimit.New(connlimit.Config{Logger: s.log, PerClient: s.cfg.Limits.MaxConnsPerClient,
		PerListener: s.cfg.Limits.MaxConns, OpenFiles: openFiles})
}

// wrap adds the limits, and TLS if secure.
func (s *Server) wrap(l net.Listener, secure bool) net.Listener {
	l = s.limiter.Listener(l, secure)
	if secure {
		l = tls.NewListener(l, s.cfg.TLS)
	}
	return l
}

func listenTCP(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		ip, port, _ := net.SplitHostPort(addr) // valid, since it is in use
		n, _ := strconv.Atoi(port)
		by := sockets.Holder("tcp", ip, n)
		if by != "" {
			by = " by " + by
		}
		return nil, fmt.Errorf("http: %s is in use%s: choose another ports.http, or stop that process", addr, by)
	}
	if err != nil {
		return nil, fmt.Errorf("http: %w", err)
	}
	return l, nil
}

// listenUnix binds a unix socket. It replaces the socket file of a process that has ended.
func listenUnix(path string, o UnixSocket) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil {
		if info.Mode()&fs.ModeSocket == 0 {
			return nil, fmt.Errorf("http: %s exists and is not a socket", path)
		}
		conn, err := net.DialTimeout("unix", path, time.Second)
		if err == nil {
			_ = conn.Close()
		}
		// A live socket also fails the dial when its backlog is full, or when it is not a stream socket.
		if err == nil || errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EPROTOTYPE) {
			return nil, fmt.Errorf("http: %s is in use by a running process: choose another path, or stop it", path)
		}
		if err := os.Remove(path); err != nil {
			return nil, fmt.Errorf("http: remove stale socket: %w", err)
		}
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("http: %w", err)
	}
	if err := permit(path, o); err != nil {
		_ = l.Close()
		return nil, fmt.Errorf("http: unix socket %s: %w", path, err)
	}
	return l, nil
}

// permit sets the owner and mode of a socket file.
func permit(path string, o UnixSocket) error {
	uid, err := id(o.User, func(name string) (string, error) {
		u, err := user.Lookup(name)
		if err != nil {
			return "", err
		}
		return u.Uid, nil
	})
	if err != nil {
		return err
	}
	gid, err := id(o.Group, func(name string) (string, error) {
		g, err := user.LookupGroup(name)
		if err != nil {
			return "", err
		}
		return g.Gid, nil
	})
	if err != nil {
		return err
	}
	if uid != -1 || gid != -1 {
		if err := os.Chown(path, uid, gid); err != nil {
			return err
		}
	}
	if o.Mode == "" {
		return nil
	}
	mode, err := strconv.ParseUint(o.Mode, 8, 32)
	if err != nil || mode > 0o777 {
		return fmt.Errorf("mode %q is not an octal number up to 777", o.Mode)
	}
	return os.Chmod(path, fs.FileMode(mode))
}

// id returns the number of a user or group, which s has as a name or number; -1 when s is empty.
func id(s string, lookup func(string) (string, error)) (int, error) {
	if s == "" {
		return -1, nil
	}
	if n, err := strconv.Atoi(s); err == nil {
		return n, nil
	}
	found, err := lookup(s)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(found)
}
