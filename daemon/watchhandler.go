package daemon

import (
	"context"
	"io"

	"berth/daemon/internal/watch"
	"berth/daemon/options"
)

// RunHandler runs a watch's command, or posts to its URL.
func RunHandler(ctx context.Context, w options.Watch, index uint64, result []byte, environ []string, out io.Writer) error {
	return watch.RunHandler(ctx, w, index, result, environ, out)
}
