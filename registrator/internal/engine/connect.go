package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"time"

	"berth/internal/dockerapi"
	"berth/registrator/labels"
)

// Connector makes one connection after another to the engine.
type Connector struct {
	Options Options
	Clock   *Clock // outlasts the connections
	Self    string // ID of the container in which this process runs; "": none
	Detail  bool   // inspects keep the engine's whole object, for templates

	failing *cache[time.Time] // of the last client, since a server error in the handshake ends its connection
}

// Connect finds the engine, negotiates the API version and asks who the engine is. The caller closes the client.
func (c *Connector) Connect(ctx context.Context) (*Client, Info, error) {
	eng, err := newClient(&c.Options)
	if err != nil {
		return nil, Info{}, err
	}
	eng.clock, eng.detail = c.Clock, c.Detail
	info, err := c.handshake(ctx, eng)
	if err != nil {
		eng.Close()
		return nil, Info{}, err
	}
	return eng, info, nil
}

func (c *Connector) handshake(ctx context.Context, eng *Client) (Info, error) {
	ep := eng.at
	hctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	ping, err := eng.cli.Ping(hctx)
	if err != nil {
		c.failing = nil
		err = fmt.Errorf("docker at %s (from %s): %w", ep.host, ep.from, c.dialError(ctx, ep, err))
		if ep.from == fromDefault {
			err = fmt.Errorf("%w: %w", ErrNoSocket, err)
		}
		return Info{}, err
	}
	eng.cli.NegotiateAPIVersionPing(ping)
	c.failing = cmp.Or(c.failing, eng.failing)
	eng.failing = c.failing
	info, err := eng.info(hctx)
	if err != nil {
		return info, fmt.Errorf("docker at %s (from %s): %w", ep.host, ep.from, err)
	}
	info.Self = eng.inspectSelf(ctx, c.Self)
	return info, nil
}

// dialError finds the reason behind the "Cannot connect" of Docker's library.
func (c *Connector) dialError(ctx context.Context, ep endpoint, err error) error {
	path, isUnix := strings.CutPrefix(ep.host, "unix://")
	if !isUnix || c.Options.Dial != nil || ctx.Err() != nil {
		return err
	}
	if derr := dialUnix(path); derr != nil {
		return derr
	}
	return err
}

// dialUnix returns why a Unix socket cannot be used.
func dialUnix(path string) error {
	// A file that has a path and no link is a bind mount whose source was deleted.
	var file syscall.Stat_t
	if syscall.Stat(path, &file) == nil && file.Nlink == 0 {
		return dockerapi.ErrStaleSocket
	}
	syscall.ForkLock.RLock() // macOS has no SOCK_CLOEXEC
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return err
	}
	defer func() { _ = syscall.Close(fd) }() // nothing was written
	if err := syscall.Connect(fd, &syscall.SockaddrUnix{Name: path}); err != nil {
		target, _ := os.Readlink(path) // podman-docker makes Docker's socket a link to Podman's
		return &os.PathError{Op: "connect", Path: cmp.Or(target, path), Err: err}
	}
	return nil
}

// Remedy says what the operator can do about err; "" when that is not known.
func Remedy(err error) string {
	text := err.Error()
	denied := errors.Is(err, fs.ErrPermission) || strings.Contains(text, "permission denied")
	switch {
	case denied && strings.Contains(text, podmanSocket):
		return "run the agent as root; or, for berth's service, run `systemctl enable --now berth-podman`"
	case denied:
		return "run the agent in the group that owns the socket (docker) or as root"
	case strings.Contains(text, podmanSocket) && (errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, os.ErrNotExist)):
		return "start podman.socket"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "start dockerd"
	case errors.Is(err, os.ErrNotExist) || strings.Contains(text, "Cannot connect") || strings.Contains(text, "no such file"):
		return "start dockerd, or name its endpoint by DOCKER_HOST; in a container, mount its folder: " +
			dockerapi.SocketMount
	case strings.Contains(text, "403") || strings.Contains(text, "Forbidden"):
		return "allow EVENTS, PING, VERSION, INFO, CONTAINERS and NETWORKS in the socket proxy"
	}
	return ""
}

// inspectSelf returns the networking of the container that this process runs in, or nil if the engine does not show it.
// A failure does not end the connection: a later inspect shows the container too.
func (e *Client) inspectSelf(ctx context.Context, id string) *labels.Networking {
	if id == "" {
		return nil
	}
	c, err := e.Inspect(ctx, id)
	if err != nil {
		return nil
	}
	return &c.Networking
}
