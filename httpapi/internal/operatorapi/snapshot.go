package operatorapi

import (
	"context"
	"net/http"
	"time"

	"berth"
	"berth/httpapi/internal/web"
)

// restoreTime limits a restore. Its body may be large.
const restoreTime = 30 * time.Minute

// SnapshotSave answers GET /v1/snapshot with the archive.
func (h *Handlers) SnapshotSave(c *web.Call) (any, error) {
	_, meta, err := h.cfg.Store.Usage(c.Ctx, berth.QueryOptions{Consistency: c.Opts.Consistency})
	if err != nil {
		return nil, err
	}
	c.SetMeta(meta)
	w := c.Stream("application/x-gzip")
	if c.Request.Method == http.MethodHead {
		w.Start()
		return web.Answered, nil
	}
	if err := h.cfg.Store.SnapshotSave(c.Ctx, w); err != nil {
		if !w.Started {
			return nil, err
		}
		h.cfg.Logger.Error("sending a snapshot failed", "err", err)
		panic(http.ErrAbortHandler) // closes the connection, so that the client does not take the archive for complete
	}
	w.Start()
	return web.Answered, nil
}

// SnapshotRestore answers PUT /v1/snapshot.
func (h *Handlers) SnapshotRestore(c *web.Call) (any, error) {
	if c.Form.Has("stale") {
		return nil, berth.Rejected("stale not allowed for restore")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Ctx), restoreTime)
	defer cancel()
	return nil, h.cfg.Store.SnapshotRestore(ctx, c.Request.Body)
}
