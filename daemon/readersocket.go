package daemon

import (
	"context"
	"errors"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"berth/internal/client"
	"berth/internal/host/sdnotify"
)

// readerGroup may read with root's token. Its members can become root through the engine anyway.
const readerGroup = "docker"

// listenForReaders opens the socket for the members of readerGroup, or returns nil. They cannot enter the data
// directory, so it is in the unit's RuntimeDirectory.
func (d *daemon) listenForReaders() net.Listener {
	path := sdnotify.RuntimeFile(filepath.Base(client.ReaderSocket))
	if path == "" {
		return nil
	}
	l, err := listenForGroup(path, readerGroup)
	if err != nil {
		d.log.Info("commands of the group docker need a token; is the agent's user in that group?", "err", err)
	}
	return l
}

// serveReaders serves the members of readerGroup until ctx ends.
func (d *daemon) serveReaders(ctx context.Context) {
	l := d.cliSockets.readers
	if l == nil {
		return
	}
	if err := serveSocket(ctx, "socket for readers", l, d.api.HostHandler(d.cli.forRequest, true)); err != nil {
		d.log.Info("commands of the group docker need a token", "err", err)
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
