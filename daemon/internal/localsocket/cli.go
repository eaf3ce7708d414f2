package localsocket

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"berth/internal/client"
	"berth/internal/host/sdnotify"
	"berth/internal/join/enroll"
)

// API makes handlers of the HTTP API that inject a token into requests.
type API interface {
	HostHandler(token func(*http.Request) string, readOnly bool) http.Handler
}

// Token is the ACL token of root's commands.
type Token interface {
	Keep(ctx context.Context)
	ForRequest(r *http.Request) string
	Ready(aclsOff bool) bool
}

// CLI has the sockets at which commands act with the host's token. The zero value has none.
type CLI struct {
	log           *slog.Logger
	file          string       // of root's socket
	root, readers net.Listener // nil if it could not be opened
}

// OpenCLI must be called before the HTTP port opens: a command that finds no socket goes there, and has no token.
func OpenCLI(dataDir string, log *slog.Logger) CLI {
	c := CLI{log: log, file: filepath.Join(dataDir, enroll.CLISocket)}
	c.root, _ = listenForOwners(c.file) // Serve tries again, and reports
	c.readers = listenForReaders(log)
	return c
}

// Close closes the sockets after a failed start.
func (c CLI) Close() {
	for _, l := range []net.Listener{c.root, c.readers} {
		if l != nil {
			_ = l.Close()
		}
	}
}

// Serve serves the HTTP API with the token, and keeps the token current, until ctx ends.
func (c CLI) Serve(ctx context.Context, api API, token Token) error {
	if c.file == "" {
		<-ctx.Done()
		return nil
	}
	var keeper sync.WaitGroup
	defer keeper.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keeper.Go(func() { token.Keep(ctx) })
	keeper.Go(func() { c.serveReaders(ctx, api, token) })
	l := c.root
	if l == nil {
		l = awaitSocket(ctx, c.file, c.log, "the socket for root's commands cannot be opened, so they need a token")
	}
	if l == nil {
		return nil
	}
	s := &http.Server{Handler: api.HostHandler(token.ForRequest, false), ReadHeaderTimeout: 5 * time.Second}
	keeper.Go(func() {
		<-ctx.Done()
		// The API has stopped, and responses such as that to `berth leave` are on their way.
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = s.Shutdown(last)
		_ = s.Close()
	})
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("socket for root's commands: %w", err)
	}
	return nil
}

// readerGroup may read with root's token. Its members can become root through the engine anyway.
const readerGroup = "docker"

// listenForReaders opens the socket for the members of readerGroup, or returns nil. They cannot enter the data
// directory, so it is in the unit's RuntimeDirectory.
func listenForReaders(log *slog.Logger) net.Listener {
	path := sdnotify.RuntimeFile(filepath.Base(client.ReaderSocket))
	if path == "" {
		return nil
	}
	l, err := listenForGroup(path, readerGroup)
	if err != nil {
		log.Info("commands of the group docker need a token; is the agent's user in that group?", "err", err)
	}
	return l
}

// serveReaders serves the members of readerGroup until ctx ends.
func (c CLI) serveReaders(ctx context.Context, api API, token Token) {
	if c.readers == nil {
		return
	}
	if err := serveSocket(ctx, "socket for readers", c.readers, api.HostHandler(token.ForRequest, true)); err != nil {
		c.log.Info("commands of the group docker need a token", "err", err)
	}
}

func listenForGroup(file, name string) (net.Listener, error) {
	group, err := user.LookupGroup(name)
	if err != nil {
		return nil, err
	}
	gid, err := strconv.Atoi(group.Gid)
	if err != nil {
		return nil, err
	}
	_ = os.Remove(file) // of an earlier run; if it stays, Listen says so
	l, err := net.Listen("unix", file)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.Chown(file, -1, gid), os.Chmod(file, 0o660)); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}
