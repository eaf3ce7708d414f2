// Package localsocket serves HTTP on the agent's Unix sockets, where the client's user or group takes the place of an ACL token:
//
//   - the admin socket, for `berth init`, `berth recover` and `berth acl reset`
//   - the CLI socket, which is the HTTP API with this host's token, and its read-only twin for the group docker
//   - the health socket, for the HEALTHCHECK of berth's images
//   - the unit socket, for `systemctl reload`
//
// The package creates no files but these sockets. If one cannot be opened, it logs that, and the agent runs on.
package localsocket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"berth/internal/apitypes"
	"berth/internal/backoff"
	"berth/internal/datadir/disk"
)

// ServeHealth serves h at the health socket until ctx ends.
func ServeHealth(ctx context.Context, addr string, h http.Handler, log *slog.Logger) error {
	return serveOwners(ctx, "health socket", addr, h, log, "the health socket cannot be opened, `berth health` asks the HTTP API")
}

// HealthRoutes restricts api to the two routes that `berth health` reads. Neither needs a token.
func HealthRoutes(api http.Handler) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /v1/status/health", api)
	mux.Handle("GET /v1/status/leader", api)
	return mux
}

// ServeUnit calls reload for the unit's ExecReload until ctx ends. Unlike a signal, the request has a result, and unlike
// the API it needs no token and no knowledge of the configuration.
func ServeUnit(ctx context.Context, file string, reload func() (*apitypes.Reloaded, error), log *slog.Logger) error {
	_ = os.Remove(file) // of an earlier run; if it stays, Listen says so
	h := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if _, err := reload(); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	})
	return serveOwners(ctx, "unit socket", file, h, log, "`systemctl reload` will fail: use `berth reload`")
}

// serveOwners serves root and this process's user at addr, or logs the warning. Either way it waits until ctx ends.
func serveOwners(ctx context.Context, name, addr string, h http.Handler, log *slog.Logger, warning string) error {
	l, err := net.Listen("unix", addr)
	if err != nil {
		log.Warn(warning, "err", err)
		<-ctx.Done()
		return nil
	}
	return serveSocket(ctx, name, ownersOnly{l}, h)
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
func awaitSocket(ctx context.Context, file string, log *slog.Logger, warning string) net.Listener {
	l, err := listenForOwners(file)
	if err != nil {
		log.Warn(warning, "err", err)
	}
	for disk.Full(err) && backoff.Sleep(ctx, time.Second) == nil {
		l, err = listenForOwners(file)
	}
	if err != nil {
		<-ctx.Done()
	}
	return l
}

// listenForOwners opens a socket in the data directory for root and this process's user.
func listenForOwners(file string) (net.Listener, error) {
	// An existing file is of an earlier run: the data directory is locked, so that no other agent has it.
	if err := os.Remove(file); disk.Full(err) {
		return nil, err
	}
	l, err := net.Listen("unix", file)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(file, 0o600); err != nil {
		_ = l.Close()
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
		_ = c.Close()
	}
}

// peerUser returns the user of the process at the other end.
func peerUser(c *net.UnixConn) (uid uint32, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(fd uintptr) { uid, err = socketPeer(int(fd)) })
	return uid, cmp.Or(closed, err)
}
