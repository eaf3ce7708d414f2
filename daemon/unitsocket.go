package daemon

import (
	"context"
	"net"
	"net/http"
	"os"

	"berth/internal/host/sdnotify"
)

// serveUnit reloads for the unit's ExecReload until ctx ends. Unlike a signal it has a result, and unlike the API it needs
// no token and no knowledge of the configuration.
func (d *daemon) serveUnit(ctx context.Context) error {
	path := sdnotify.ReloadSocket()
	_ = os.Remove(path) // of an earlier run; if it stays, Listen says so
	l, err := net.Listen("unix", path)
	if err != nil {
		d.log.Warn("`systemctl reload` will fail: use `berth reload`", "err", err)
		<-ctx.Done()
		return nil
	}
	return serveSocket(ctx, "unit socket", ownersOnly{l}, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if _, err := d.reload(); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
		}
	}))
}
