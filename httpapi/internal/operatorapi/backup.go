package operatorapi

import (
	"berth/httpapi/internal/web"
	"berth/internal/wire"
)

// Backup answers GET /v1/operator/backup.
func (h *Handlers) Backup(*web.Call) (any, error) {
	if h.cfg.Backup == nil {
		return wire.Backup{}, nil
	}
	return h.cfg.Backup(), nil
}
