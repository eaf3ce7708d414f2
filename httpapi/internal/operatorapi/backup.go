package operatorapi

import (
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
)

// Backup answers GET /v1/operator/backup.
func (h *Handlers) Backup(*web.Call) (any, error) {
	if h.cfg.Backup == nil {
		return apitypes.Backup{}, nil
	}
	return h.cfg.Backup(), nil
}
